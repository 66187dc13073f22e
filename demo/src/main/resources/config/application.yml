# Spring Boot applies this file on top of the sample's application.yml, because it is in the config directory.
spring:
  main:
    banner-mode: "off"
    log-startup-info: false
  task:
    scheduling:
      pool:
        size: 4               # one more than the sample, for DlockSwitch
  sql:
    init:
      schema-locations: classpath:schema.sql, classpath:demo-schema.sql # for tests, which have no launcher

server:
  address: localhost          # the demo page can kill the application without authentication

dlock:
  store: redis                # needed because the demo has both starters
  instance-id: instance-1     # the launcher numbers the instances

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
    # The page already shows executions, invoices and orders.
    io.dlock.internal.job.execution.ExecutionLogger: warn
    io.dlock.sample.InvoiceJob: warn
    io.dlock.sample.OrderImporter: warn
    # Some JDKs for Windows do not support the extended TCP keep-alive options, so Netty would warn on every connection.
    io.netty.bootstrap.Bootstrap: error
  pattern:
    console: "%d{HH:mm:ss} ${dlock.instance-id}: %m%n%wEx"

---
# Without Redis, stores the locks in the application's database.
spring.config.activate.on-profile: "!sentinel"
dlock:
  store: jdbc
  ttl: 5s                     # a faster takeover after a crash, but too short to outlast a Redis failover
