package io.dlock.internal.sql;

/**
 * The dialect of any other database, which supports the fence but not the lock store.
 */
final class StandardSqlDialect implements Dialect {

}
