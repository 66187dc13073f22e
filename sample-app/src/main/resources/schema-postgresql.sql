-- Every instance runs this script at startup, so it must be idempotent.
BEGIN;

-- IF NOT EXISTS fails if another instance is creating the same table, so the instances take turns.
SELECT pg_advisory_xact_lock(1);

CREATE TABLE IF NOT EXISTS account (customer VARCHAR(40) PRIMARY KEY, balance INT NOT NULL);
INSERT INTO account VALUES ('Bakery', 0), ('Bookshop', 0), ('Florist', 0), ('Garage', 0), ('Hotel', 0), ('School', 0)
	ON CONFLICT DO NOTHING;

CREATE TABLE IF NOT EXISTS invoice (
	id BIGINT GENERATED ALWAYS AS IDENTITY (START WITH 1001) PRIMARY KEY,
	customer VARCHAR(40) NOT NULL REFERENCES account,
	amount INT NOT NULL,
	created_at TIMESTAMP WITH TIME ZONE DEFAULT CURRENT_TIMESTAMP NOT NULL
);

-- The fencing token is null if the invoice was sent without a lock.
CREATE TABLE IF NOT EXISTS outbox (
	id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	invoice BIGINT NOT NULL REFERENCES invoice,
	sender VARCHAR(40) NOT NULL,
	token BIGINT,
	sent_at TIMESTAMP WITH TIME ZONE DEFAULT CURRENT_TIMESTAMP NOT NULL
);
CREATE INDEX IF NOT EXISTS outbox_invoice ON outbox (invoice);

COMMIT;
