#!/usr/bin/env bash
# What a visitor waits while a busy PostgreSQL of 1 GB is backed up, also to a bucket that stalls. Aim: no longer than
# cp -a takes for the changed files.
set -euo pipefail
PATH=$PATH:/usr/sbin
internal/build/setup.sh full
go test ./internal/test/e2e -run='^TestBackups_VisitorsWait$' -count=1 -v -timeout=1h -idle
