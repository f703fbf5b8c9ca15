#!/usr/bin/env bash
# With default settings: a host that is killed or cut off, the brake, drains under 100,000 requests, and exclusive apps
# on hosts that are cut off or frozen. Then backups, the recovery of PostgreSQL, and the simulations.
set -euo pipefail
PATH=$PATH:/usr/sbin
internal/build/setup.sh full
go test ./internal/test/e2e -run='^TestLoss_' -count=1 -v -timeout=1h -parallel=3 -apps.whole
go test ./internal/test/e2e -run='^TestBackups_|^TestOCI_(PostgreSQL|VolumeBackups)' -count=1 -v -apps.whole
go test ./internal/test/simulation -run='^Test(Exclusive|Volumes)$' -count=1 -timeout=3h -simulation.seeds=300
