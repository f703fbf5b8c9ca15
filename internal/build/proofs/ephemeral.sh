#!/usr/bin/env bash
# 1,000 ephemeral instances pass through the queue of one node. Each exit code arrives once, and when their logs have
# expired, the node has no mount, cgroup, address, file or memory left of them.
set -euo pipefail
go test ./internal/test/e2e -run='^TestEphemeral_ManyLeaveNothing$' -count=1 -v -timeout=40m
