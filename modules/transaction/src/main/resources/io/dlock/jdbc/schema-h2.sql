-- dlock's tables for H2. This script is idempotent.
-- The application's user needs SELECT, INSERT, UPDATE and DELETE on both tables.

-- One row for each recently used lock. Not needed if the locks are stored in Redis.
CREATE TABLE IF NOT EXISTS dlock_locks (
    id           VARCHAR(64) NOT NULL,           -- SHA-256 hash of the name, in hexadecimal
    name         VARCHAR NOT NULL,               -- Key of the lock
    holder       VARCHAR,                        -- Instance and grant number of the holder; NULL after a release
    token        BIGINT,                         -- Fencing token of the latest grant
    acquired_at  TIMESTAMP(6) WITH TIME ZONE,    -- Start of the latest grant
    expires_at   TIMESTAMP(6) WITH TIME ZONE,    -- End of the lease unless the holder renews it
    revoked      BOOLEAN DEFAULT FALSE NOT NULL, -- Whether the holder must give up the lock
    wait_queue   VARCHAR,                        -- Opaque: the waiters and shared holders
    job_state    VARCHAR,                        -- Opaque: the state of jobs and workers
    delete_after TIMESTAMP(6) WITH TIME ZONE,    -- Time after which dlock deletes the row
    version      BIGINT NOT NULL,                -- For optimistic locking; every update must increase it
    PRIMARY KEY (id)
);

-- One row for each lock under which a transaction has committed.
CREATE TABLE IF NOT EXISTS dlock_fence (
    id           VARCHAR(64) NOT NULL, -- SHA-256 hash of the key of the lock, in hexadecimal
    token        BIGINT NOT NULL,      -- Fencing token of the latest commit
    version      BIGINT NOT NULL,      -- Increases with every commit
    PRIMARY KEY (id)
);
