-- Writes to the replication stream, and leaves nothing behind. KEYS[1] is an unused key.
redis.call('DEL', KEYS[1]) -- the first write, in case Redis is out of memory
redis.call('SET', KEYS[1], '', 'PX', 1000)
redis.call('DEL', KEYS[1])
return {}
