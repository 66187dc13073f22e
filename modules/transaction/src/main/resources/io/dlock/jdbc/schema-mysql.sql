-- dlock's tables for MySQL and MariaDB. This script is idempotent.
-- The application's user needs SELECT, INSERT, UPDATE and DELETE on both tables.
-- All times are in UTC, regardless of the time zone of the server or session.

-- One row for each recently used lock. Not needed if the locks are stored in Redis.
CREATE TABLE IF NOT EXISTS dlock_locks (
    id           VARCHAR(64) NOT NULL,           -- SHA-256 hash of the name, in hexadecimal
    name         MEDIUMTEXT NOT NULL,            -- Key of the lock
    holder       MEDIUMTEXT,                     -- Instance and grant number of the holder; NULL after a release
    token        BIGINT,                         -- Fencing token of the latest grant
    acquired_at  DATETIME(6),                    -- Start of the latest grant
    expires_at   DATETIME(6),                    -- End of the lease unless the holder renews it
    revoked      BOOLEAN DEFAULT FALSE NOT NULL, -- Whether the holder must give up the lock
    wait_queue   MEDIUMTEXT,                     -- Opaque: the waiters and shared holders
    job_state    MEDIUMTEXT,                     -- Opaque: the state of jobs and workers
    delete_after DATETIME(6),                    -- Time after which dlock deletes the row
    version      BIGINT NOT NULL,                -- For optimistic locking; every update must increase it
    PRIMARY KEY (id),
    -- Without this index, a manual update by name would lock every row.
    INDEX (name(100))
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4;

-- One row for each lock under which a transaction has committed.
CREATE TABLE IF NOT EXISTS dlock_fence (
    id           VARCHAR(64) NOT NULL, -- SHA-256 hash of the key of the lock, in hexadecimal
    token        BIGINT NOT NULL,      -- Fencing token of the latest commit
    version      BIGINT NOT NULL,      -- Increases with every commit
    PRIMARY KEY (id)
) ENGINE = InnoDB DEFAULT CHARSET = utf8mb4;
