#!/usr/bin/env bash
# Paths between nodes with their limits in seconds, their throughput and the cost of probes. Then tunnels and a relay
# with the kernel's WireGuard, in the virtual machine.
set -euo pipefail
PATH=$PATH:/usr/sbin
go test ./internal/test/e2e -run='^TestPaths' -count=1 -v -timeout=1h -parallel=1 -idle
go test ./agent/network -run='^TestProbes_' -count=1 -v -probes.limit=1

files=$(mktemp -d /var/tmp/muster-paths.XXXXXX)
trap 'rm -rf "$files"' EXIT
go test -c -o "$files/" ./internal/test/e2e
FILES=$files MUSTER=bin/test/muster internal/build/v2/run.sh internal/build/v2/wireguard.sh
