package io.dlock.starter;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

import jakarta.persistence.Entity;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ListFactoryBean;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.data.annotation.Id;
import org.springframework.data.relational.core.mapping.Table;

/**
 * An application with a repository, which is implemented by whichever Spring Data module
 * is on the classpath.
 */
@SpringBootApplication
@EnableCaching
public class ShopApplication {

	/**
	 * Starts the application and returns the names and types of its beans, and the
	 * post-processors that were registered when {@link Users} was created.
	 */
	public static Map<String, String> describeBeans(String argument) {
		try (ConfigurableApplicationContext context = new SpringApplicationBuilder(ShopApplication.class)
			.properties("spring.datasource.url=jdbc:h2:mem:shop", "spring.main.banner-mode=off")
			.run(argument)) {
			Map<String, String> beans = new TreeMap<>();
			for (String name : context.getBeanDefinitionNames()) {
				String type = String.valueOf(context.getType(name));
				beans.put(name, type.replaceAll("(jdk.proxy|Lambda).*", "..."));
			}
			beans.put("post-processors", context.getBean(Users.class).postProcessors().toString());
			return beans;
		}
	}

	@Bean
	static Users users(DefaultListableBeanFactory beanFactory) {
		return new Users(beanFactory.getBeanPostProcessors()
			.stream()
			.map((postProcessor) -> postProcessor.getClass().getName())
			.filter((name) -> !name.startsWith("io.dlock"))
			.toList());
	}

	/** Spring has to create this factory, and its dependency, for any lookup by type. */
	@Bean
	static FactoryBean<?> untypedFactory(Users users) {
		ListFactoryBean factory = new ListFactoryBean();
		factory.setSourceList(List.of(users));
		return factory;
	}

	record Users(List<String> postProcessors) {
	}

	/** The annotations of libraries that are not on the classpath are ignored. */
	@Entity
	@Table
	static class Customer {

		@Id
		@jakarta.persistence.Id
		@Nullable Long id;

	}

}
