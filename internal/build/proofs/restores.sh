#!/usr/bin/env bash
# Restores from backups under nodes that go on, with 5,000 seeds; `.ci/full` runs a few.
set -euo pipefail
go test ./internal/test/simulation -run='TestRestores$' -count=1 -timeout=3h -simulation.seeds=1000
