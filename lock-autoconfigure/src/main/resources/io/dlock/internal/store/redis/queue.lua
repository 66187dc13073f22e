-- The queue of the grants that wait for a lock. Included after grant.lua. The including script defines GRANT_ID.

local NOW_MILLIS = math.floor(NOW_MICROS / 1000)

--#include group.lua

-- Returns whether the holders, if any, admit a request with the given limit.
local function has_room(limit)
  local value = redis.call('GET', LOCK)
  return not value or (is_group(value) and not string.find(value, ' revoked') and count_members() < limit)
end

-- Grants a share of the lock, starting a group if the lock is free, and returns the group's token.
local function grant_shared(id, ttl)
  local token = tonumber(string.match(redis.call('GET', LOCK) or '', ' (%d+)') or '')
  if not token then
    return start_group(id, ttl)
  end
  join(id, ttl)
  return token
end

local function dequeue(id)
  redis.call('ZREM', QUEUE, id)
  redis.call('HDEL', WAITING, id)
end

-- Returns the remaining TTL of a queue entry in ms, whether the subscription of its instance is visible to this
-- server, and its limit. Each request of the waiter resets the TTL, so an expired entry belongs to a waiter that has
-- crashed.
local function read_entry(id)
  local expires_at, visible, limit = string.match(redis.call('HGET', WAITING, id) or '0 0', '^(%d+) (%d) ?(%d*)')
  return expires_at - NOW_MILLIS, visible == '1', tonumber(limit) or 0
end

-- Prompts an instance to check the state of its grant. Returns the number of subscribers that received the message, or
-- an error if publishing is not permitted.
local function notify(id)
  local instance, counter = string.match(id, '^(.*):(%d+)$')
  local key_prefix = string.match(LOCK, '^[^{]*')
  return redis.pcall('PUBLISH', key_prefix .. 'grants:' .. instance, counter .. ' ' .. LOCK)
end

-- Notifies a waiter, and returns false if that proves that its instance has disconnected.
local function notify_if_connected(id, subscription_visible)
  local receivers = notify(id)
  return receivers ~= 0 or not subscription_visible
end

-- Grants the lock to the live waiters in order, until one has no room. A grant lasts for the remaining TTL of the queue
-- entry, until the waiter claims it with its next request.
local function hand_over()
  local id = redis.call('ZRANGE', QUEUE, 0, 0)[1]
  while id do
    local ttl, subscription_visible, limit = read_entry(id)
    if ttl > 0 and not has_room(limit) then
      return
    end
    dequeue(id) -- before the grant, in case Redis is out of memory
    if ttl > 0 and (id == GRANT_ID or notify_if_connected(id, subscription_visible)) then
      if limit == 0 then
        grant(id, ttl)
        return
      end
      grant_shared(id, ttl)
    end
    id = redis.call('ZRANGE', QUEUE, 0, 0)[1]
  end
end
