spring:
  application:
    name: invoices
  task:
    scheduling:
      pool:
        size: 3               # one thread for each job and one for the importer

# Uses Redis at localhost:6379 unless you set dlock.host and dlock.port, or activate the sentinel profile.
dlock:
  leader-election:
    keys: [imports]           # see LeaderListener
  fence:
    table: dlock_fence        # rejects the transactions of a holder whose lease has expired

carrier:
  max-calls: 2                # concurrent requests for /parcels/{id}, across all instances

---
# Redis Sentinel, at the addresses of dlock's docker-compose.yml.
spring.config.activate.on-profile: sentinel
dlock:
  sentinel:
    master: mymaster
    nodes: [127.0.0.1:26379, 127.0.0.1:26380, 127.0.0.1:26381]
