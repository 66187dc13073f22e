-- Tests whether scripts can notify an instance. Some managed services forbid PUBLISH in scripts, or allow it only for
-- channels in the slot of the script's keys, so this script declares a lock key as the other scripts do.
--
-- KEYS[1]  the key of any lock
-- ARGV[1]  the channel of the instance
--
-- Returns {the number of subscribers that this server has counted, or the error message}

local reply = redis.pcall('PUBLISH', ARGV[1], 'test')
if type(reply) == 'table' and reply.err then
  return { reply.err }
end
return { reply }
