-- The state of the switch, and the stale writes that fencing rejected.
CREATE TABLE demo_switch (enabled BOOLEAN NOT NULL);
INSERT INTO demo_switch VALUES (TRUE);
CREATE TABLE demo_rejected (invoice BIGINT NOT NULL, sender VARCHAR(40) NOT NULL);
CREATE INDEX ON demo_rejected (invoice);

-- The instances that have been killed or asked to pause, until they are back.
CREATE TABLE demo_fault (
	instance VARCHAR(40) PRIMARY KEY,
	kind VARCHAR(5) NOT NULL,
	began_at TIMESTAMP WITH TIME ZONE DEFAULT CURRENT_TIMESTAMP NOT NULL
);

-- The invoices that have not been sent, and each delivery after an invoice's first.
CREATE TABLE demo_waiting (invoice BIGINT PRIMARY KEY REFERENCES invoice ON DELETE CASCADE);
CREATE TABLE demo_duplicate (invoice BIGINT NOT NULL REFERENCES invoice ON DELETE CASCADE, locked BOOLEAN NOT NULL);
CREATE INDEX ON demo_duplicate (locked);
CREATE TRIGGER demo_created AFTER INSERT ON invoice FOR EACH ROW CALL 'io.dlock.sample.demo.InvoiceTriggers$Created';
CREATE TRIGGER demo_sent AFTER INSERT ON outbox FOR EACH ROW CALL 'io.dlock.sample.demo.InvoiceTriggers$Sent';

-- The accounts that the instances charge when they are paused.
INSERT INTO account VALUES ('Cafe', 0), ('Dentist', 0), ('Tailor', 0);
