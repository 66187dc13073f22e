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
-- server, its limit, and its secret or ''. Each request of the waiter resets the TTL, so an expired entry belongs to a
-- waiter that has crashed.
local function read_entry(id)
  local entry = redis.call('HGET', WAITING, id) or '0 0'
  local expires_at, visible, limit, secret = string.match(entry, '^(%d+) (%d) ?(%d*) ?(%x*)')
  return expires_at - NOW_MILLIS, visible == '1', tonumber(limit) or 0, secret
end

-- Sends a message to the instance of a grant. Returns the number of subscribers that this server has counted, or an
-- error if publishing is not permitted.
local function publish(id, message)
  return redis.pcall('PUBLISH', string.match(LOCK, '^[^{]*') .. 'grants:' .. string.match(id, '^(.*):'), message)
end

-- Prompts an instance to check the state of its grant, unless the prefix delivers the grant itself.
local function notify(id, prefix)
  publish(id, (prefix or '') .. string.match(id, '%d+$') .. ' ' .. LOCK)
end

-- Returns whether the instance of a waiter has disconnected, by sending it a message that it ignores. The notification
-- cannot serve as this test: a replica delivers messages that its master does not count, so a grant that has been
-- published must never be taken back.
local function has_departed(id, subscription_visible)
  return subscription_visible and publish(id, 'probe') == 0
end

-- Grants the lock to the live waiters in order, until one has no room. A grant lasts for the remaining TTL of the queue
-- entry, until the waiter renews it or claims it with its next request. The notification comes last, because Redis does
-- not roll back a script that fails.
local function hand_over()
  local id = redis.call('ZRANGE', QUEUE, 0, 0)[1]
  while id do
    local ttl, subscription_visible, limit, secret = read_entry(id)
    if ttl > 0 and not has_room(limit) then
      return
    end
    dequeue(id) -- before the grant, in case Redis is out of memory
    if ttl > 0 and (id == GRANT_ID or not has_departed(id, subscription_visible)) then
      local token = limit == 0 and grant(id, ttl) or grant_shared(id, ttl)
      if id ~= GRANT_ID then
        notify(id, secret ~= '' and string.format('granted %s %.0f %.0f ', secret, token, ttl))
      end
      if limit == 0 then
        return
      end
    end
    id = redis.call('ZRANGE', QUEUE, 0, 0)[1]
  end
end
