-- Acquires a lock that a former master had granted, even if Redis is out of memory. The keys, arguments and result are
-- those of acquire.lua.

redis.call('ZREM', KEYS[2], '') -- a first write without effect, see keys.lua

--#include acquire.lua
