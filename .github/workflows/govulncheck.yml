name: govulncheck

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 5 * * 1'
  workflow_call:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-latest
    container: golang:1.27.5-bookworm # as for releases
    timeout-minutes: 20
    env:
      GOFLAGS: -buildvcs=false
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: go install golang.org/x/vuln/cmd/govulncheck@latest
      - run: govulncheck ./cmd/muster ./agent/internal/pid1/init ./agent/internal/shim/supervisor
      - run: GOOS=darwin govulncheck ./cmd/muster
      # `go install` embeds the committed binaries. They are stripped, so their source is checked under their own Go.
      - run: |
          GOTOOLCHAIN=$(go version agent/internal/pid1/program/muster-init.amd64 | cut -d ' ' -f 2) \
            govulncheck ./agent/internal/pid1/init ./agent/internal/shim/supervisor
