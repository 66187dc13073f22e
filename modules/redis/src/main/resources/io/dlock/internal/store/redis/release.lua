-- Releases a grant. If it holds the lock, the lock is retained, handed over to the first live waiter, or freed. If it
-- is queued, it leaves the queue. Idempotent, and never releases another grant.
--
-- KEYS     see keys.lua
-- ARGV[1]  the grant id
-- ARGV[2]  how long to retain the lock in ms, or 0
-- ARGV[3]  1 if the lock may be handed over, or 0 while holders may still be restoring their locks
-- Optionally, metadata to write even if the grant no longer holds the lock:
-- ARGV[4]  its name
-- ARGV[5]  a token of the grant
-- ARGV[6]  its value
-- ARGV[7]  its minimum TTL in ms
--
-- Returns nothing

--#include keys.lua

local GRANT_ID, RETENTION, MAY_HAND_OVER, METADATA_NAME = ARGV[1], ARGV[2], ARGV[3] == '1', ARGV[4]
local RETAINS = RETENTION ~= '0'

if METADATA_NAME then
--#include write_metadata.lua

  redis.call('ZREM', QUEUE, GRANT_ID) -- the first write, in case Redis is out of memory
  if not has_newer_metadata(METADATA_NAME, ARGV[5]) then
    write_metadata(METADATA_NAME, ARGV[5], ARGV[6], ARGV[7])
  end
end

local value = redis.call('GET', LOCK)
local is_holder = value and string.find(value, GRANT_ID .. ' ', 1, true) == 1

-- The common case: the grant holds the lock, which has no waiters.
if is_holder and not RETAINS and redis.call('EXISTS', QUEUE) == 0 then
  redis.call('DEL', LOCK)
  return
end

--#include group_lock.lua

-- The same for a member of a group.
if is_group(value) and not RETAINS and redis.call('EXISTS', QUEUE) == 0 then
  redis.call('ZREM', MEMBERS, GRANT_ID)
  expire_with_last_member()
  return
end

--#include grant.lua
--#include queue.lua

dequeue(GRANT_ID)

if is_holder and RETAINS then
  -- No grant has the counter 0, so a delayed release or renewal cannot affect the retained lock.
  local retained_value = string.gsub(value, ':%d+ ', ':0 ')
  local waiters = redis.call('ZRANGE', QUEUE, 0, -1) -- read first, because a retry skips this branch
  redis.call('SET', LOCK, retained_value, 'PX', RETENTION)
  -- No notification is sent when a key expires, so the waiters must learn the new TTL now and poll when it ends.
  for _, id in ipairs(waiters) do
    notify(id)
  end
  return
end

if is_holder then
  redis.call('DEL', LOCK)
elseif is_group(value) then
  -- A member leaves its group. A waiter that leaves can also make room, for the shared requests behind it.
  if RETAINS then -- only during the grace period after a failover
    redis.call('ZADD', MEMBERS, 'XX', NOW_MILLIS + RETENTION, GRANT_ID)
  else
    redis.call('ZREM', MEMBERS, GRANT_ID)
  end
  expire_with_last_member()
elseif value then
  return -- another grant holds the lock
end

if value and MAY_HAND_OVER and not RETAINS then
  hand_over()
  return
end

-- After a restart or failover, or if the lock was already missing, a handover could displace a holder that is still
-- restoring its lock. The next request of the first live waiter performs the handover instead. That request is delayed
-- if the waiter's instance has also reconnected.
for _, id in ipairs(redis.call('ZRANGE', QUEUE, 0, -1)) do
  local ttl, subscription_visible = read_entry(id)
  if ttl > 0 and not has_departed(id, subscription_visible) then
    notify(id)
    return
  end
end
