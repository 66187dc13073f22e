-- Returns the state of a lock. Read-only.
--
-- KEYS     see keys.lua
--
-- Returns {lock value or '', its PTTL, the ids of the waiting instances in order, the server time in ms,
--          the metadata as alternating names and values, the ids of the members if a group holds the lock}

--#include keys.lua

local time = redis.call('TIME')
local NOW_MILLIS = math.floor(time[1] * 1000 + time[2] / 1000)

--#include group.lua

-- The queue may still contain the expired entries of waiters that have crashed.
local instances = {}
for _, id in ipairs(redis.call('ZRANGE', QUEUE, 0, -1)) do
  local expires_at = string.match(redis.call('HGET', WAITING, id) or '0', '^%d+')
  if tonumber(expires_at) > NOW_MILLIS then
    instances[#instances + 1] = string.match(id, '^(.*):')
  end
end

local value = redis.call('GET', LOCK) or ''
local members = is_group(value) and redis.call('ZRANGE', MEMBERS, first_member_rank(), -1) or {}
return { value, redis.call('PTTL', LOCK), instances, NOW_MILLIS, redis.call('HGETALL', METADATA), members }
