-- Shared grants (permits and read locks) hold a lock together, as the members of a group. The group is an ordinary
-- holder with the id "shared:<token>", and expires with its last member. MEMBERS has no meaning while the lock has
-- another value. The including script defines LOCK, FENCE, MEMBERS and NOW_MILLIS.

--#include group_lock.lua

local function is_member(id)
  return tonumber(redis.call('ZSCORE', MEMBERS, id) or 0) >= NOW_MILLIS
end

local function count_members()
  return redis.call('ZCOUNT', MEMBERS, NOW_MILLIS, '+inf')
end

-- Returns the rank of the first member that has not expired. ZRANGE BYSCORE would require Redis 6.2.
local function first_member_rank()
  return redis.call('ZCOUNT', MEMBERS, 0, NOW_MILLIS - 1)
end

-- Adds a member or extends it. It is never shortened, because a stale queue entry can name a member that has restored
-- itself after a failover.
local function join(id, ttl)
  redis.call('ZREMRANGEBYSCORE', MEMBERS, 0, NOW_MILLIS - 1) -- the first write, in case Redis is out of memory
  local expires_at = tonumber(redis.call('ZSCORE', MEMBERS, id) or 0) -- ZADD GT would require Redis 6.2
  redis.call('ZADD', MEMBERS, math.max(expires_at, NOW_MILLIS + ttl), id)
  expire_with_last_member()
  redis.call('PEXPIRE', FENCE, math.max(60000 + 20 * ttl, redis.call('PTTL', FENCE))) -- as in grant.lua
end
