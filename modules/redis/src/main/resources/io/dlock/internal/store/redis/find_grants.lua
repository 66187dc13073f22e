-- Finds the grants of one instance in a batch of locks. Read-only. Unlike the other scripts, it receives the keys of
-- several locks, which is possible because it runs only on a Sentinel master.
--
-- KEYS     for each lock, its lock key followed by its members key, see keys.lua
-- ARGV[1]  the instance id
--
-- Returns  {the index of its lock, starting at 0, the grant id} for each grant

--#include group_lock.lua

local INSTANCE_ID = ARGV[1]
local grants = {}

-- A retained lock has the counter 0, and is not a grant.
local function add_if_own(index, id)
  if string.match(id, '^(.*):[1-9]%d*$') == INSTANCE_ID then
    grants[#grants + 1] = { index, id }
  end
end

-- For a key of the wrong type, pcall returns a table without elements, so that lock is skipped.
for index = 0, #KEYS / 2 - 1 do
  local value = redis.pcall('GET', KEYS[2 * index + 1])
  if type(value) == 'string' and is_group(value) then
    for _, id in ipairs(redis.pcall('ZRANGE', KEYS[2 * index + 2], 0, -1)) do
      add_if_own(index, id)
    end
  elseif type(value) == 'string' then
    add_if_own(index, string.match(value, '^%S*'))
  end
end
return grants
