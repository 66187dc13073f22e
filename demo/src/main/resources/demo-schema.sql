-- The state of the switch, and the stale writes that fencing rejected.
CREATE TABLE demo_switch (enabled BOOLEAN NOT NULL);
INSERT INTO demo_switch VALUES (TRUE);
CREATE TABLE demo_rejected (invoice BIGINT NOT NULL, sender VARCHAR(40) NOT NULL);

-- The accounts that the instances charge when they are paused.
INSERT INTO account VALUES ('Cafe', 0), ('Dentist', 0), ('Tailor', 0);
