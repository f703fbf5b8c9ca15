#!/usr/bin/env bash
# For run.sh: in a unit, with /run and the data directory noexec, supervisors are small, and keep logs and exit codes.
set -euxo pipefail
data=/var/tmp/supervisors
mkdir -p $data
mount --bind $data $data
for dir in $data /run; do mount -o remount,bind,noexec $dir; done
# Later tests fail if an instance is left.
"$MUSTER" dev --ephemeral --data-dir $data/dev --default-registry none --acme-directory none >$data/log 2>&1 &
trap 'kill -INT $!; wait; mount -o remount,bind,exec /run; tail $data/log' EXIT
prints() { # pattern, arguments
	for _ in $(seq 100); do
		[[ $("$MUSTER" "${@:2}" 2>&1) =~ $1 ]] && return
		sleep 1
	done
	return 1
}
prints ' HEALTHY' node list
# After a restart, why would no longer show the exit code.
"$MUSTER" deploy web --image minimal --restart never --wait -- sh -c 'trap "echo bye; exit 7" USR1; sleep 9999 & wait'
shims=$(pgrep -f "^muster-shim .* $data/")
[ "$(wc -w <<<"$shims")" = 2 ]
for pid in $shims; do
	[ "$(awk '/^RssAnon/ {print $2}' "/proc/$pid/status")" -lt 1024 ]
done
kill -USR1 "$(sed 's/.*"main":{"pid":\([0-9]*\).*/\1/' $data/dev/agent/processes/machines/*/state.json)"
prints bye logs web
prints 'status 7' why web
