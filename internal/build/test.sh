#!/usr/bin/env bash
# Runs all Go tests that this machine can run; the arguments are go test's. It
# goes on after a failure, so that one run tells them all.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Debian has nginx, HAProxy and nats-server there, and not in a user's PATH.
PATH=$PATH:/usr/sbin
# Property tests draw the same cases in every run, so that a failure belongs to the change. `make soak` draws others.
export RAPID_SEED=${RAPID_SEED:-1}
together=$(internal/build/packages.sh together)
alone=$(internal/build/packages.sh alone)
skip=$(internal/build/packages.sh skip)
status=0
# The time limit only ends a test that hangs. Beside other work, a package takes several times its usual time.
go test -timeout=40m -skip="$skip" "$@" $together || status=$?
if [ -n "$alone" ]; then
	go test -timeout=40m -p=1 "$@" $alone || status=$?
fi
exit $status
