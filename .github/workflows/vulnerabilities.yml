# A vulnerability can become known long after the last commit, so main is scanned every day.
name: Vulnerabilities

on:
  schedule:
    - cron: "43 5 * * *"
  workflow_dispatch:
  workflow_call: # before a release
    outputs:
      go-version:
        description: The version of Go whose standard library was scanned
        value: ${{ jobs.scan.outputs.go-version }}

permissions:
  contents: read

jobs:
  scan:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    outputs:
      go-version: ${{ steps.go.outputs.go-version }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # go.mod names the oldest Go that works. A release needs the fixes in the newest patch of the standard library.
      - uses: actions/setup-go@v7
        id: go
        with:
          go-version: "1.27"
          check-latest: true
      - run: make vulncheck
