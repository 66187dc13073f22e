# Runs the stages that are too slow for every push.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    name: List the stages
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          names=$(.ci/run --list-weekly | jq -Rnc '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: stages
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          cache: maven
      # Provides MySQL and the latest Redis.
      - uses: mamba-org/setup-micromamba@v2
      - name: Install servers and tools
        run: sudo .ci/install
      # The partition and packet-loss tests need user namespaces, which Ubuntu restricts. A stage fails if it skips them.
      - name: Allow user namespaces
        run: |
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          unshare --map-root-user --net true
      - name: Run the stage
        run: .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
      # A random failure may not recur, so keep its seed and its journal.
      - name: Keep the reports
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.stage }}
          path: target/ci
