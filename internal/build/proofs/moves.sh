#!/usr/bin/env bash
# Moves of a project between real hosts: 2 GB in 2,000 files, and a kill of server, source and target at each step.
set -euo pipefail
PATH=$PATH:/usr/sbin
go test ./internal/test/e2e -run='^TestProjectData_' -count=1 -v -timeout=1h -parallel=1 -apps.whole
go test ./internal/test/simulation -run='^TestMove_' -count=1
