#!/usr/bin/env bash
# Long connections that pause for 150 s, and peers that die, with the usual time-outs; `.ci/full` has shorter ones.
set -euo pipefail
go test ./internal/test/e2e -run='TestConnections$' -count=1 -v -timeout=20m -connections.pause=150s
