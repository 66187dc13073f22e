-- The part of group.lua that does not depend on the time, so that release.lua can use it without reading the clock.

local function is_group(value)
  return value and string.find(value, '^shared:%d+ ')
end

-- Makes the group expire with its last member, or frees the lock if it has none.
local function expire_with_last_member()
  local expires_at = redis.call('ZRANGE', MEMBERS, '-1', '-1', 'WITHSCORES')[2]
  if expires_at then
    redis.call('PEXPIREAT', LOCK, expires_at)
    redis.call('PEXPIREAT', MEMBERS, expires_at)
  else
    redis.call('DEL', LOCK)
  end
end
