# Every job is one stage of .ci/run, so a failure can be repeated on any machine with the same command.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call: # before a release

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        # The parts of the stage nightly run at night, or when the workflow is started by hand.
        stage: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
          && '["long", "disk", "race-real", "fuzz", "seeds", "newest-go"]' || '["lint", "unit", "race", "compat"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 360 || 40 }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          fetch-depth: 0 # a long test builds the last release
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false # it would not hold what root builds
      - uses: actions/setup-java@v5
        if: matrix.stage == 'compat' || matrix.stage == 'long'
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v6
        if: matrix.stage == 'compat' || matrix.stage == 'long'
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        if: matrix.stage == 'compat' || matrix.stage == 'long'
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.stage == 'compat' || matrix.stage == 'long'
        with:
          init-shell: none
      # The tests install packages and mount file systems, which needs root.
      - run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" GITHUB_ACTIONS=true .ci/run ${{ matrix.stage }}
