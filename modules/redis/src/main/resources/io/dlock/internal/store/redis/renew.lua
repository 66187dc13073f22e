-- Renews a grant, and restores it if a restart or failover has lost it. Renewals are not batched, because services that
-- shard behind one address reject a script with the keys of two locks.
--
-- KEYS[1]  the lock, see keys.lua
-- KEYS[2]  its fence
-- KEYS[3]  its members, only for a shared grant
-- ARGV[1]  the expected lock value: "<grant id> <first token>"
-- ARGV[2]  the TTL in ms
-- ARGV[3]  NONE, RECONNECT or FAILOVER, see RenewCommand.Recovery
-- Only for a shared grant, whose expected lock value is that of its group:
-- ARGV[4]  its id
-- ARGV[5]  its limit
--
-- Returns  {}                  if the grant was renewed
--          {lock value or ''}  if the grant is lost

local LOCK, FENCE, MEMBERS = KEYS[1], KEYS[2], KEYS[3]
local EXPECTED, TTL, RECOVERY = ARGV[1], tonumber(ARGV[2]), ARGV[3]

local value = redis.call('GET', LOCK)
if value ~= EXPECTED then
  local last_token = string.match(EXPECTED, '%d+$') + 63
  local fence = tonumber(redis.call('GET', FENCE) or 0)

  -- Granting the lock raised the fence to the last of the grant's 64 tokens. A smaller fence proves that this server
  -- has seen neither the grant nor a later one, so any value in the lock is outdated.
  local grant_unknown = fence < last_token

  -- A held lock expires on a server that missed its renewals: one that has loaded a snapshot, or a promoted replica.
  -- The unchanged fence proves that this server knows of no later grant.
  local renewals_missed = RECOVERY ~= 'NONE' and not value and fence == last_token

  if not (grant_unknown or renewals_missed) then
    return { value or '' }
  end
  redis.call('DEL', LOCK) -- the first write, in case Redis is out of memory
  -- Both keys expire even if a later command fails. As in grant.lua, the lock is written last.
  redis.call('SET', FENCE, string.format('%.0f', last_token), 'PX', 60000 + 20 * TTL)
  redis.call('SET', LOCK, EXPECTED, 'PX', TTL)
  if MEMBERS then
    redis.call('DEL', MEMBERS)
  end
end

if MEMBERS then
  local GRANT_ID, LIMIT = ARGV[4], tonumber(ARGV[5])
  local time = redis.call('TIME')
  local NOW_MILLIS = math.floor(time[1] * 1000 + time[2] / 1000)

--#include group.lua

  -- A member that this server has missed rejoins its group if there is room. After a Sentinel failover it always does,
  -- because the server still counts the members that were released on the former master.
  if not (is_member(GRANT_ID) or RECOVERY == 'FAILOVER' or count_members() < LIMIT) then
    return { value }
  end
  join(GRANT_ID, TTL)
  return {}
end

redis.call('PEXPIRE', LOCK, TTL)
redis.call('PEXPIRE', FENCE, math.max(60000 + 20 * TTL, redis.call('PTTL', FENCE))) -- as in grant.lua
return {}
