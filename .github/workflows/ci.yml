name: CI

# The tests boot containers as root, so they need a whole Debian machine, and never run for the pull request of a fork.
on:
  push:
    branches: ['**']
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: [self-hosted, linux] # see "Workflows" in CONTRIBUTING.md
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests of upgrades build earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.5
          cache: false # the machine keeps it
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: internal/build/pid1.sh --verify
      - run: .ci/run
