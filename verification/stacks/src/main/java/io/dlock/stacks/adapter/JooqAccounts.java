package io.dlock.stacks.adapter;

import io.dlock.stacks.application.Accounts;
import org.jooq.DSLContext;
import org.jooq.Field;
import org.jooq.Table;
import org.jooq.impl.DSL;

/**
 * Accesses the accounts with jOOQ.
 */
public class JooqAccounts implements Accounts {

	private static final Table<?> ACCOUNT = DSL.table("account");

	private static final Field<Long> ID = DSL.field("id", Long.class);

	private static final Field<Long> BALANCE = DSL.field("balance", Long.class);

	private final DSLContext sql;

	JooqAccounts(DSLContext sql) {
		this.sql = sql;
	}

	@Override
	public long balance(long id) {
		return this.sql.select(BALANCE).from(ACCOUNT).where(ID.eq(id)).fetchSingle().value1();
	}

	@Override
	public void setBalance(long id, long balance) {
		this.sql.update(ACCOUNT).set(BALANCE, balance).where(ID.eq(id)).execute();
	}

	@Override
	public void add(long id, long amount) {
		this.sql.update(ACCOUNT).set(BALANCE, BALANCE.plus(amount)).where(ID.eq(id)).execute();
	}

}
