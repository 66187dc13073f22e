-- Revokes a grant: it can no longer be renewed, and its instance is notified. To preserve mutual exclusion, the lock
-- remains held until that instance releases it or the TTL expires. Idempotent.
--
-- KEYS     see keys.lua
-- ARGV[1]  the grant id, or the id of a group to revoke all its members
-- Optionally, metadata to write if the grant holds the lock:
-- ARGV[2]  its name
-- ARGV[3]  a token of the grant
-- ARGV[4]  its value
-- ARGV[5]  its minimum TTL in ms
--
-- Returns {1} if the grant held the lock, otherwise {0}

local GRANT_ID, METADATA_NAME = ARGV[1], ARGV[2]

--#include keys.lua
--#include grant.lua
--#include queue.lua
--#include write_metadata.lua

local value = redis.call('GET', LOCK)
local holder_id, token = string.match(value or '', '^(%S+) (%d+)')
if holder_id ~= GRANT_ID then
  return { 0 }
end

dequeue(GRANT_ID) -- the first write, in case Redis is out of memory

-- A denied command must not separate the revocation from its metadata. A job that is only revoked would be retried, so
-- HSET is first tested with a write that has no effect. A job that is only recorded as cancelled could not be cancelled
-- again, so the revocation precedes the actual write.
local stored = METADATA_NAME and redis.call('HGET', METADATA, METADATA_NAME)
if stored then
  redis.call('HSET', METADATA, METADATA_NAME, stored)
end
local is_retained = string.find(GRANT_ID, ':0$')
if not is_retained then
  redis.call('SET', LOCK, GRANT_ID .. ' ' .. token .. ' revoked', 'KEEPTTL')
end
if METADATA_NAME then
  write_metadata(METADATA_NAME, ARGV[3], ARGV[4], ARGV[5])
end

if is_retained then
  -- A retained lock has no running holder to wait for.
  redis.call('DEL', LOCK)
  hand_over()
else
  local holders = is_group(value) and redis.call('ZRANGE', MEMBERS, 0, -1) or { GRANT_ID }
  for _, id in ipairs(holders) do
    notify(id)
  end
end
return { 1 }
