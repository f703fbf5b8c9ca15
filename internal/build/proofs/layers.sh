#!/usr/bin/env bash
# On an idle machine: images of 1, 20 and 127 layers launch within 20 % of each other, and a new version of a large
# image within 1.5 times the time of a present one.
set -euo pipefail
internal/build/setup.sh full
go test ./internal/test/e2e -run='^TestOCI_Layers$' -count=1 -v -timeout=30m -idle
