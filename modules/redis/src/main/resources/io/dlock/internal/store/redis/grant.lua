-- Grants a lock. Included after keys.lua, which describes the data.

local time = redis.call('TIME')
local NOW_MICROS = time[1] * 1000000 + time[2]
local fence = redis.call('GET', FENCE)
local last_token = tonumber(fence or 0)

-- Grants the lock and returns the first of the grant's 64 tokens. Without an id, it starts a group (group.lua).
--
-- Tokens follow the clock, so they increase even if the fence is lost, and they exceed the fence, so they increase even
-- if the clock is set back. The fence must outlive every earlier grant, which may have had a longer TTL, so its own TTL
-- is never shortened.
--
-- The lock is written last. Redis does not roll back a script that fails, and a retry that finds its own lock does not
-- write the fence.
local function grant(id, ttl)
  local token = math.max(last_token + 1, NOW_MICROS)
  local holder = id or string.format('shared:%.0f', token)
  local fence_ttl = math.max(60000 + 20 * ttl, fence and redis.call('PTTL', FENCE) or 0)
  redis.call('SET', FENCE, string.format('%.0f', token + 63), 'PX', fence_ttl)
  redis.call('SET', LOCK, string.format('%s %.0f', holder, token), 'PX', ttl)
  return token
end

-- Grants the lock to a new group with one member, and returns the group's token.
local function start_group(id, ttl)
  local token = grant(nil, ttl)
  local expires_at = string.format('%.0f', math.floor(NOW_MICROS / 1000) + ttl)
  redis.call('DEL', MEMBERS)
  redis.call('ZADD', MEMBERS, expires_at, id)
  redis.call('PEXPIREAT', LOCK, expires_at)
  redis.call('PEXPIREAT', MEMBERS, expires_at)
  return token
end
