name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  ci:
    name: CI
    uses: ./.github/workflows/ci.yml

  release:
    name: Publish to Maven Central
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # Holds the secrets. See docs/internals/releasing.md.
    environment: maven-central
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Without a cache, so that nothing from another build ends up in the release.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          # Writes a settings.xml that reads the user token from these environment variables.
          server-id: central
          server-username: CENTRAL_USERNAME
          server-password: CENTRAL_PASSWORD
      - name: Check the bundle
        run: .ci/check-release "$GITHUB_REF_NAME"
        env:
          MAVEN_GPG_KEY: ${{ secrets.MAVEN_GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}
      - name: Publish
        run: ./mvnw -B -ntp -T1 -Prelease clean deploy -DskipTests
        env:
          MAVEN_GPG_KEY: ${{ secrets.MAVEN_GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}
          CENTRAL_USERNAME: ${{ secrets.CENTRAL_USERNAME }}
          CENTRAL_PASSWORD: ${{ secrets.CENTRAL_PASSWORD }}
