# Runs the README's commands on the platforms that .ci/run does not cover. Releases do not depend on this workflow.
name: Platforms

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  readme:
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: Windows, os: windows-latest, java: "25", mvnw: .\mvnw }
          - { name: macOS, os: macos-latest, java: "25", mvnw: ./mvnw }
          - { name: Newest JDK, os: ubuntu-24.04, java: ">=27", mvnw: ./mvnw }
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          check-latest: true
          cache: maven
      # On Windows, this step runs in PowerShell.
      - name: Run the tests
        run: ${{ matrix.mvnw }} -B -ntp verify
      # The runner stops the demo's processes at the end of the job.
      - name: Start the demo and wait for a leader
        if: ${{ !cancelled() }}
        shell: bash
        run: |
          log=$RUNNER_TEMP/demo.log
          trap 'cat "$log"' EXIT
          ./mvnw -B -q -Ddemo >"$log" 2>&1 &
          while kill -0 $! && ((SECONDS < 600)); do
            sleep 5
            states=$(grep -ao 'http://localhost:[0-9]*' "$log" | xargs -I URL curl -s --max-time 10 URL/demo || true)
            if [[ $states == *'"leader":true'* ]]; then exit 0; fi
          done
          echo "The demo did not elect a leader"
          exit 1
