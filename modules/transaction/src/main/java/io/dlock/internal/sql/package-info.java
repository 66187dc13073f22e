/**
 * SQL support that the JDBC store and the fence share: dialects, error codes, row IDs,
 * the schema scripts, the {@link io.dlock.internal.sql.TableCreator} and the
 * {@link io.dlock.internal.sql.TableValidator}.
 */
@NullMarked
package io.dlock.internal.sql;

import org.jspecify.annotations.NullMarked;
