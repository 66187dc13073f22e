-- Releases a grant. If it holds the lock, the lock is retained, handed over to the first live waiter, or freed. If it
-- is queued, it leaves the queue. Idempotent, and never releases another grant.
--
-- KEYS     see keys.lua
-- ARGV[1]  the grant id
-- ARGV[2]  how long to retain the lock in ms, or 0
-- Optionally, metadata to write even if the grant no longer holds the lock:
-- ARGV[3]  its name
-- ARGV[4]  a token of the grant
-- ARGV[5]  its value
-- ARGV[6]  its minimum TTL in ms
--
-- Returns nothing

--#include keys.lua

local GRANT_ID, RETENTION, METADATA_NAME = ARGV[1], ARGV[2], ARGV[3]
local RETAINS = RETENTION ~= '0'

if METADATA_NAME then
--#include write_metadata.lua

  redis.call('ZREM', QUEUE, GRANT_ID) -- the first write, in case Redis is out of memory
  if not has_newer_metadata(METADATA_NAME, ARGV[4]) then
    write_metadata(METADATA_NAME, ARGV[4], ARGV[5], ARGV[6])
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

-- A member leaves its group. A waiter that leaves can also make room, for the shared requests behind it.
if is_group(value) then
  if RETAINS then
    -- Only the grace period after a failover retains a member. The next request of the first waiter hands it over.
    redis.call('ZADD', MEMBERS, 'XX', NOW_MILLIS + RETENTION, GRANT_ID)
    expire_with_last_member()
    local first_waiter = redis.call('ZRANGE', QUEUE, 0, 0)[1]
    if first_waiter then
      notify(first_waiter)
    end
  else
    redis.call('ZREM', MEMBERS, GRANT_ID)
    expire_with_last_member()
    hand_over()
  end
  return
end

if not is_holder then
  return
end

if RETAINS then
  -- No grant has the counter 0, so a delayed release or renewal cannot affect the retained lock.
  local retained_value = string.gsub(value, ':%d+ ', ':0 ')
  redis.call('SET', LOCK, retained_value, 'PX', RETENTION)
  -- No notification is sent when a key expires, so the waiters must learn the new TTL now and poll when it ends.
  for _, id in ipairs(redis.call('ZRANGE', QUEUE, 0, -1)) do
    notify(id)
  end
else
  redis.call('DEL', LOCK)
  hand_over()
end
