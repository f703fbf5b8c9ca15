#!/usr/bin/env bash
# 100 and 1,000 HTTP checks of external services every 10 s, of which a tenth hang: the server's CPU and memory, its
# commits while nothing changes, and the time until each failure is reported. Takes three minutes.
set -euo pipefail
go test ./internal/test/e2e -run='^TestExternal_ManyChecks$' -count=1 -v -timeout=10m
