name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # This job reports common mistakes early. The job "run" repeats its checks, since it runs all of CI.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - run: make check
      # With CI=true, a skipped test would fail. This job lacks root and the tools that some tests need, so the job "run" covers those.
      - run: env -u CI make test
        if: ${{ !cancelled() }} # also if the linter has failed

  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          # The newest patch has the security fixes. With go-version-file, setup-go would install the exact version in go.mod, and without
          # check-latest, whichever patch the runner has.
          go-version: 1.27.x
          check-latest: true
      # Tests make namespaces, disks and Docker engines, which takes root.
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run
