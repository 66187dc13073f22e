version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      build-plugins:
        patterns: ["*maven*plugin*"]
    ignore:
      # Spring Boot is upgraded manually, because the starters must declare the oldest supported version.
      # See docs/internals/releasing.md.
      - dependency-name: "org.springframework.boot:*"
  - package-ecosystem: npm
    directory: /docs
    schedule:
      interval: monthly
    groups:
      site:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
