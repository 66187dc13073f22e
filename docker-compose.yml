# Redis for development, with the settings from docs/operations/redis.md and docs/operations/sentinel.md (read them before
# changing an existing server):
#
#   docker compose up -d           a master, two replicas and three sentinels
#   docker compose up -d single    a standalone server
#
# All containers share the network namespace of sentinel-1, so the addresses that Sentinel announces are also valid on
# the host: 127.0.0.1:6379-6381 for Redis and 127.0.0.1:26379-26381 for Sentinel. The master is named "mymaster".
#
# To run the demo against this setup and trigger a failover:
#
#   ./mvnw -q -Ddemo -Dspring-boot.run.profiles=sentinel
#   docker compose kill master
x-redis: &redis
  image: redis:8-alpine
  healthcheck:
    test: redis-cli -p $$PORT ping
    interval: 2s
    timeout: 2s
    retries: 15

services:
  master:
    <<: *redis
    network_mode: service:sentinel-1
    environment:
      PORT: 6379
    command: >-
      redis-server --port 6379 --appendonly yes --maxmemory-policy noeviction
      --repl-diskless-sync-delay 0

  replica-1:
    <<: *redis
    network_mode: service:sentinel-1
    environment:
      PORT: 6380
    command: >-
      redis-server --port 6380 --appendonly yes --maxmemory-policy noeviction
      --repl-diskless-sync-delay 0 --replicaof 127.0.0.1 6379

  replica-2:
    <<: *redis
    network_mode: service:sentinel-1
    environment:
      PORT: 6381
    command: >-
      redis-server --port 6381 --appendonly yes --maxmemory-policy noeviction
      --repl-diskless-sync-delay 0 --replicaof 127.0.0.1 6379

  sentinel-1:
    <<: *redis
    ports:
      - "127.0.0.1:6379-6381:6379-6381"
      - "127.0.0.1:26379-26381:26379-26381"
    environment:
      PORT: 26379
    command: &sentinel
      - sh
      - -c
      - |
        cat > sentinel.conf <<END
        port $$PORT
        sentinel monitor mymaster 127.0.0.1 6379 2
        sentinel down-after-milliseconds mymaster 2000
        sentinel failover-timeout mymaster 3000
        sentinel parallel-syncs mymaster 1
        END
        exec redis-sentinel sentinel.conf

  sentinel-2:
    <<: *redis
    network_mode: service:sentinel-1
    environment:
      PORT: 26380
    command: *sentinel

  sentinel-3:
    <<: *redis
    network_mode: service:sentinel-1
    environment:
      PORT: 26381
    command: *sentinel

  single:
    <<: *redis
    profiles: [single]
    ports:
      - "127.0.0.1:6379:6379"
    environment:
      PORT: 6379
    command: redis-server --appendonly yes --maxmemory-policy noeviction
