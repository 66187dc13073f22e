-- The metadata that holders leave for later holders, such as the state of a job. Included after keys.lua.

-- Returns whether the entry is stored with a greater token, for example because a later holder has written it.
local function has_newer_metadata(name, token)
  local stored_token = string.match(redis.call('HGET', METADATA, name) or '', '^%d+')
  return stored_token and tonumber(stored_token) > tonumber(token)
end

-- All entries of a lock share one TTL, which is never shortened.
local function extend_metadata(ttl)
  redis.call('PEXPIRE', METADATA, math.max(ttl, redis.call('PTTL', METADATA)))
end

local function write_metadata(name, token, value, ttl)
  redis.call('HSET', METADATA, name, string.format('%.0f ', token) .. value)
  extend_metadata(ttl)
end
