--liquibase formatted sql

--changeset dlock:1
--preconditions onFail:HALT
--precondition-sql-check expectedResult:0 SELECT COUNT(*) FROM information_schema.tables WHERE table_name LIKE 'DLOCK%'
CREATE TABLE orders (id BIGINT PRIMARY KEY);
