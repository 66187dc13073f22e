package io.dlock.internal.diagnostics;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.NoUniqueBeanDefinitionException;
import org.springframework.data.annotation.TypeAlias;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.redis.core.RedisHash;
import org.springframework.data.repository.CrudRepository;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * Tests for {@link MissingRepositoryFailureAnalyzer}, which need Spring Data JPA.
 */
class MissingRepositoryFailureAnalyzerTests {

	private final MissingRepositoryFailureAnalyzer analyzer = new MissingRepositoryFailureAnalyzer();

	@Test
	void repositoryWithoutStoreIsAnalyzed() {
		assertThat(this.analyzer.analyze(new NoSuchBeanDefinitionException(Unassigned.class)).getAction())
			.contains("@Table for JDBC");
	}

	@ParameterizedTest
	@ValueSource(classes = { AssignedByInterface.class, AssignedByEntity.class, AssignedByHash.class })
	void repositoryThatStrictModeAcceptsIsLeftToSpringBoot(Class<?> repository) {
		assertThat(this.analyzer.analyze(new NoSuchBeanDefinitionException(repository))).isNull();
	}

	@Test
	void ambiguousRepositoryIsLeftToSpringBoot() {
		assertThat(this.analyzer.analyze(new NoUniqueBeanDefinitionException(Unassigned.class, "a", "b"))).isNull();
	}

	interface Unassigned extends CrudRepository<Plain, Long> {

	}

	interface AssignedByInterface extends JpaRepository<Plain, Long> {

	}

	interface AssignedByEntity extends CrudRepository<Mapped, Long> {

	}

	interface AssignedByHash extends CrudRepository<Hash, Long> {

	}

	@TypeAlias("plain")
	static class Plain {

	}

	@Entity
	static class Mapped {

		@Id
		long id;

	}

	@RedisHash
	static class Hash {

	}

}
