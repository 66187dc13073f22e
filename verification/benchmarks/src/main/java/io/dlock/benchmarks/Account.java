package io.dlock.benchmarks;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** The row that a measured transaction reads and updates. */
@Entity
class Account {

	@Id
	int id;

	long balance;

}
