package io.dlock.sample;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/**
 * An application without components or scheduling, for tests that import the beans that
 * they need.
 */
@EnableAutoConfiguration
class EmptyApplication {

}
