package kotlinx.coroutines.flow;

/**
 * Stands in for Kotlin's interface, which dlock recognizes by name.
 *
 * @param <T> the element type
 */
public interface Flow<T> {

}
