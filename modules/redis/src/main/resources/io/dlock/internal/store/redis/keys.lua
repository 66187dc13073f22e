-- The keys of one lock. Included first by the scripts that receive all of them.
--
-- A grant id has the form <instance id>:<counter>. Each grant owns 64 consecutive fencing tokens
-- (LockStore.TOKENS_PER_GRANT), so that an instance can pass a lock between its threads without a command.
--
-- KEYS[1]  lock      STRING  "<grant id> <first token>", followed by " revoked" if the grant can no longer be renewed.
--                            The counter 0 marks a retained lock: released, but unavailable until the key expires.
-- KEYS[2]  queue     ZSET    the ids of the waiting grants, scored by when they started to wait (microseconds)
-- KEYS[3]  waiting   HASH    grant id -> "<expiry of the queue entry (ms)> <1 if its subscription is visible, else 0>
--                            <limit>", followed by the secret of the latest request if it has one
-- KEYS[4]  fence     STRING  the greatest token issued for this lock (unrelated to the fence table of a database)
-- KEYS[5]  metadata  HASH    name -> "<token of the writer> <value>"
-- KEYS[6]  members   ZSET    the ids of the shared grants, scored by their expiry (ms); see group.lua
--
-- When Redis is out of memory, it rejects a script only at its first write, and only if that command can allocate
-- memory. Scripts that must succeed in that state therefore make ZREM or DEL their first write.

local LOCK, QUEUE, WAITING, FENCE, METADATA, MEMBERS = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5], KEYS[6]
