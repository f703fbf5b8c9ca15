#!/usr/bin/env bash
# Rehearsals of a project with 1 GB in PostgreSQL: the time beyond the apps' own, while the original has visitors.
set -euo pipefail
PATH=$PATH:/usr/sbin
go test ./internal/test/e2e -run='^TestCopies_RehearsalTime$' -count=1 -v -timeout=1h
