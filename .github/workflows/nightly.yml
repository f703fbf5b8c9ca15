name: Nightly

# Like ci.yml, it boots containers as root.
on:
  schedule:
    - cron: '43 2 * * *'
  workflow_dispatch:
    inputs:
      stages:
        description: The stages of .ci/full, separated by spaces. Empty means all.

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  full:
    runs-on: [self-hosted, linux] # see "Workflows" in CONTRIBUTING.md
    timeout-minutes: 240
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
      - run: echo "$STAGES" | xargs .ci/full
        env:
          STAGES: ${{ inputs.stages }}
