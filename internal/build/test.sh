#!/usr/bin/env bash
# Runs all Go tests that this machine can run; the arguments are go test's. It
# goes on after a failure, so that one run tells them all.
#
# The last packages mostly wait. Before they start, it creates the file that TEST_IDLE_FILE names, if that is set, so
# that CI can start other work.
set -euo pipefail
cd "$(dirname "$0")/../.."

# Debian has nginx, HAProxy and nats-server there, and not in a user's PATH.
PATH=$PATH:/usr/sbin
# Property tests draw the same cases in every run, so that a failure belongs to the change. `make soak` draws others.
export RAPID_SEED=${RAPID_SEED:-1}
together=$(internal/build/packages.sh together)
alone=$(internal/build/packages.sh alone)
skip=$(internal/build/packages.sh skip)
program=$(grep '/internal/test/e2e$' <<<"$alone" || true)
alone=$(grep -v '/internal/test/e2e$' <<<"$alone" || true)
# The time limit only ends a test that hangs. Beside other work, a package takes several times its usual time.
test=(go test -timeout=40m)
status=0
# The tests of the program take longest and mostly wait, so they run beside all others.
if [ -n "$program" ]; then
	log=$(mktemp)
	trap 'rm -f "$log"' EXIT
	"${test[@]}" -parallel=4 "$@" "$program" >"$log" 2>&1 &
fi
"${test[@]}" -skip="$skip" "$@" $together || status=$?
[ -z "${TEST_IDLE_FILE-}" ] || touch "$TEST_IDLE_FILE"
if [ -n "$alone" ]; then
	"${test[@]}" -p=1 "$@" $alone || status=$?
fi
if [ -n "$program" ]; then
	wait $! || status=$?
	cat "$log"
fi
exit $status
