#!/usr/bin/env bash
# The console in Chromium, held to its limits in seconds: ten problems within 5 s, and a kill within 1 s. Then ten
# minutes on 500 simulated machines with 5,000 replicas and 50 changes a second: interactions, memory and events.
set -euo pipefail
PATH=$PATH:/usr/sbin
internal/build/setup.sh full
internal/build/setup.sh generate
internal/build/console-check.sh --install
go test ./internal/test/e2e -run='^TestConsole_(TenProblems|Sessions)$' -count=1 -v -parallel=1 -idle
go test ./internal/test/e2e -run='^TestConsole_Scale$' -count=1 -v -timeout=1h -apps.whole
