package io.grpc.stub;

/**
 * Stands in for gRPC's interface, which dlock recognizes by name.
 *
 * @param <V> the message type
 */
public interface StreamObserver<V> {

	void onNext(V value);

}
