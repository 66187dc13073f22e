-- Acquires a lock or joins its queue. Idempotent: a grant that holds the lock keeps its tokens, and a grant that is
-- queued keeps its position.
--
-- KEYS     see keys.lua
-- ARGV[1]  the grant id
-- ARGV[2]  the TTL in ms
-- ARGV[3]  the greatest token that the instance has seen for any lock
-- ARGV[4]  how long the waiter has waited in microseconds, or -1 if it does not want to wait
-- ARGV[5]  1 if the subscription of the instance is visible to this server, otherwise 0
-- ARGV[6]  0 if the request is exclusive. Otherwise it is shared, and a group with fewer members than this admits it
-- ARGV[7]  the secret that the notification of a handover echoes, or '' if the notification must not carry the grant
-- Optionally, metadata to write with an exclusive grant:
-- ARGV[8]  its name
-- ARGV[9]  the token with which the instance last read it, or 0
-- ARGV[10] its value
-- ARGV[11] its minimum TTL in ms
--
-- Returns  the first token                                     if the lock is granted
--          {lock value}                                        if it is held and the request does not wait
--          {lock value, its TTL in ms, position in the queue}  if it is held and the request is queued
--                                                              (for a group, the TTL of its first member to expire)
--          {}                                                  if the metadata has changed since it was read

--#include keys.lua
--#include grant.lua

local GRANT_ID, IS_EXCLUSIVE, METADATA_NAME = ARGV[1], ARGV[6] == '0', ARGV[8]
last_token = math.max(last_token, ARGV[3])

-- The common case: a plain exclusive request finds the lock free and without waiters. It comes first, because every run
-- pays for the functions that it defines and the numbers that it converts. With the same order in release.lua, an
-- uncontended lock costs Redis about a tenth fewer instructions.
local existing_keys = redis.call('EXISTS', LOCK, QUEUE)
if existing_keys == 0 and IS_EXCLUSIVE and not METADATA_NAME then
  return grant(GRANT_ID, ARGV[2])
end

--#include write_metadata.lua

local TTL, WAITED_MICROS, LIMIT = tonumber(ARGV[2]), tonumber(ARGV[4]), tonumber(ARGV[6])
local WAITS = WAITED_MICROS >= 0

local function grant_to_requester()
  -- Another instance has run the job since the requester found it to be due.
  if METADATA_NAME and has_newer_metadata(METADATA_NAME, ARGV[9]) then
    return {}
  end
  local token = grant(GRANT_ID, TTL)
  if METADATA_NAME then
    write_metadata(METADATA_NAME, token, ARGV[10], ARGV[11])
  end
  return token
end

-- Any other request that finds the lock free and without waiters.
if existing_keys == 0 then
  return LIMIT > 0 and start_group(GRANT_ID, TTL) or grant_to_requester()
end

--#include queue.lua

local value = redis.call('GET', LOCK)

-- The common case for a semaphore that is in use: its group has no waiters, is not revoked, and has room.
local group_token = existing_keys == 1 and value and string.match(value, '^shared:%d+ (%d+)$')
if group_token and LIMIT > 0 and count_members() < LIMIT then
  join(GRANT_ID, TTL)
  return tonumber(group_token)
end

local function enqueue()
  redis.call('ZADD', QUEUE, NOW_MICROS - WAITED_MICROS, GRANT_ID)
  local entry = string.format('%.0f %s %s', NOW_MILLIS + TTL, ARGV[5], ARGV[6])
  redis.call('HSET', WAITING, GRANT_ID, ARGV[7] ~= '' and entry .. ' ' .. ARGV[7] or entry)
  local queue_ttl = math.max(TTL, redis.call('PTTL', QUEUE))
  redis.call('PEXPIRE', QUEUE, queue_ttl)
  redis.call('PEXPIRE', WAITING, queue_ttl)

  -- A leader may hold the lock for months without a handover that would remove crashed waiters. Each request therefore
  -- checks one entry at random.
  local index = NOW_MICROS % redis.call('ZCARD', QUEUE)
  local sampled = redis.call('ZRANGE', QUEUE, index, index)[1]
  if read_entry(sampled) <= 0 then
    dequeue(sampled)
  end
end

-- The lock or one of its members may have expired while there were waiters. They go first, and may include the requester.
if not value or (is_group(value) and not is_member(GRANT_ID)) then
  if redis.call('EXISTS', QUEUE) == 1 then
    if WAITS then
      enqueue()
    end
    hand_over()
  end
  if redis.call('EXISTS', QUEUE) == 0 and has_room(LIMIT) then
    return LIMIT > 0 and grant_shared(GRANT_ID, TTL) or grant_to_requester()
  end
  value = redis.call('GET', LOCK)
end

-- The requester already holds the lock, after a handover or because this request is a retry.
if is_group(value) and is_member(GRANT_ID) then
  return grant_shared(GRANT_ID, TTL)
end
if string.find(value, GRANT_ID .. ' ', 1, true) == 1 then
  local token = tonumber(string.match(value, ' (%d+)'))
  -- Redis does not roll back, so the earlier attempt may have failed after the grant, for example on a denied command.
  if METADATA_NAME then
    if not has_newer_metadata(METADATA_NAME, ARGV[9]) then
      write_metadata(METADATA_NAME, token, ARGV[10], ARGV[11])
    elseif has_newer_metadata(METADATA_NAME, token - 1) and not has_newer_metadata(METADATA_NAME, token + 63) then
      extend_metadata(ARGV[11]) -- the entry has one of this grant's tokens, so the earlier attempt wrote it
    else
      return {} -- the requester releases the lock, as it does after any failed attempt
    end
  end
  redis.call('PEXPIRE', LOCK, TTL)
  return token
end

if not WAITS then
  return { value }
end
enqueue()
local rank = is_group(value) and first_member_rank()
local first_expiry = rank and redis.call('ZRANGE', MEMBERS, rank, rank, 'WITHSCORES')[2]
local remaining = first_expiry and first_expiry - NOW_MILLIS or redis.call('PTTL', LOCK)
return { value, remaining, redis.call('ZRANK', QUEUE, GRANT_ID) + 1 }
