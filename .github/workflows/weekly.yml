name: Weekly tests

on:
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:
  workflow_call: # by the release workflow

permissions:
  contents: read

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run test-all

  random:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      # A scheduled run tries new seeds. Any other run, such as that of a release, starts at the first seed.
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run test-random "FIRST=$FIRST"
        env:
          FIRST: ${{ github.event_name == 'schedule' && format('{0}00', github.run_number) || '1' }}
