spring:
  application:
    name: invoices
  main:
    banner-mode: "off"
    log-startup-info: false
  task:
    scheduling:
      pool:
        size: 3               # one thread for each job and one for the importer

server:
  address: localhost          # the demo page can kill the application without authentication

dlock:
  leader-election:
    keys: [imports]
  ttl: 5s                     # after a crash, another instance takes over within this time
  instance-id: instance-1
  store: jdbc                 # the demo launcher selects redis if it is available
  fence:
    table: dlock_fence        # rejects the transactions of a holder whose lease has expired

carrier:
  max-calls: 2                # concurrent requests for /parcels/{id}, across all instances

management:
  endpoint:
    dlock:
      access: unrestricted    # enables the actions of the dashboard at /actuator/dlock
  endpoints:
    web:
      exposure:
        include: [health, dlock]

logging:
  level:
    root: warn
    io.dlock: info
    io.dlock.internal.job.execution.ExecutionLogger: warn # otherwise every execution of the invoice job is logged
  pattern:
    console: "%d{HH:mm:ss} ${dlock.instance-id}: %m%n%wEx"
