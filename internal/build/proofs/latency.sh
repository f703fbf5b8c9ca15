#!/usr/bin/env bash
# The limits in seconds, on an idle machine: load balancers follow a change of health within 2 s, and a revoked key
# loses its streams within 1 s. `.ci/full` allows ten times as long.
set -euo pipefail
go test ./internal/test/e2e -run='^(TestFront|TestHosts.*)$' -count=1 -v -timeout=20m -idle
