#!/usr/bin/env bash
# With default settings: a host that is killed or cut off, the brake, drains under 100,000 requests, and exclusive apps
# on hosts that are cut off or frozen. Then backups, and the recovery of PostgreSQL. `make proof ONLY=rollouts` has the
# simulation.
set -euo pipefail
PATH=$PATH:/usr/sbin
internal/build/setup.sh images
go test ./cmd/muster -run='^TestLoss_' -count=1 -v -timeout=1h -parallel=3 -apps.whole
go test ./cmd/muster -tags=images -run='^TestBackups_|^TestOCI_(PostgreSQL|VolumeBackups)' -count=1 -v -apps.whole
