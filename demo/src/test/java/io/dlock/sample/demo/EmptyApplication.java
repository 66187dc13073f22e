package io.dlock.sample.demo;

import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.scheduling.annotation.EnableScheduling;

/**
 * An application without components, for tests that import the beans that they need.
 */
@EnableAutoConfiguration
@EnableScheduling
class EmptyApplication {

}
