name: Bug report
description: Report behaviour that differs from the documentation
labels: [bug]
body:
  - type: markdown
    attributes:
      value: Please report security vulnerabilities privately, as described in `SECURITY.md`.
  - type: textarea
    id: description
    attributes:
      label: What happened, and what did you expect?
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: Steps to reproduce
      description: A minimal sample or a failing test helps most. Mention any failover, restart or deployment at the time.
  - type: input
    id: versions
    attributes:
      label: Versions of dlock, Spring Boot and Java
      placeholder: dlock 0.1.0, Spring Boot 4.2.1, Java 25
    validations:
      required: true
  - type: input
    id: store
    attributes:
      label: Store
      description: The product, version and topology, including any managed service or proxy.
      placeholder: Redis 8.2 with Sentinel, or PostgreSQL 17 behind PgBouncer
    validations:
      required: true
  - type: textarea
    id: configuration
    attributes:
      label: Configuration
      description: Your `dlock.*` properties and the annotations involved. Remove any credentials.
      render: text
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: The output of the `io.dlock` loggers, with timestamps, from every instance involved.
      render: text
