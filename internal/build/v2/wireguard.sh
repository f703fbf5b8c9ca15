#!/bin/bash
# A script for run.sh: TestPaths with the kernel's WireGuard. FILES must contain e2e.test.
set -euo pipefail
TEST_PROGRAM=$MUSTER /v2/files/e2e.test -test.v -test.run='^TestPaths$' | tee /tmp/paths.log
grep -q 'has 0 processes with wireguard-go' /tmp/paths.log
