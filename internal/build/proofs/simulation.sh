#!/usr/bin/env bash
# The seeded simulation of registry, store and agents, with 1,000 seeds; `make test` runs a few.
set -euo pipefail
go test ./internal/test/simulation -run='TestSimulation$' -count=1 -timeout=3h -simulation.seeds=1000
