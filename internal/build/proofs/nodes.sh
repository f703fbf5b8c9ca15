#!/usr/bin/env bash
# The server's CPU time and memory with NODES simulated nodes, which follow the streams of real ones. They get INSTANCES
# instances each, at RATE launches a second, and then rest for IDLE seconds. TEST_PROGRAM is another binary for the
# server. The proof fails if a call fails, a node lacks one of its four sockets, the launches fall a tenth behind their
# rate, or over 1 % of them take 2 s to RUNNING.
set -euo pipefail
[ -n "${ISOLATED-}" ] || {
	[ -n "${TEST_PROGRAM-}" ] || make build
	ISOLATED=1 exec unshare --net bash "$0"
}
muster=$PWD/bin/muster nodes=${NODES:-500} each=${INSTANCES:-10} rate=${RATE:-20} idle=${IDLE:-60}
launches=$((nodes * each))
dir=$(mktemp -d)
trap 'jobs -p | xargs -r kill -9; wait 2>/dev/null; rm -rf "$dir"' EXIT
cd "$dir"
export HOME=$dir TMPDIR=$dir MUSTER_RUN_DIR=$dir/run
unset GOGC GOMEMLIMIT
ip link set lo up

ask() { curl -sS --noproxy '*' "127.0.0.1:9000/$1" -H "Authorization: Bearer $(<server/admin.key)" "${@:2}"; }
metric() { ask metrics | awk -v name="$1" '$1 == name {printf "%d", $2}'; }
connected() { (($(metric muster_transport_connections) >= 4 * nodes)); }
# shows TEXT reads the simulation's progress, which costs the server nothing.
shows() { [[ $(tail -n 1 sim.log) == *"$1"* ]]; }
fail() {
	[ -z "${sim-}" ] || stop_simulation
	tail -n 15 out sim.log result >&2 || true
	echo "FAILED: $1" >&2
	exit 1
}
stop_simulation() {
	kill "$sim" || true
	wait "$sim" || true
	sim=
}
# await SECONDS COMMAND... repeats a command until it succeeds.
await() {
	local deadline=$((SECONDS + $1))
	until "${@:2}" &>out; do
		! grep -qs 'errors [1-9]' sim.log || fail 'a call has failed'
		((SECONDS < deadline)) || fail "not within $1 s: ${*:2}"
		sleep 0.5
	done
}
cpu() { awk '{ns += $1} END {printf "%.0f", ns / 1e6}' /proc/$server/task/*/schedstat; }
now() { date +%s%3N; }
# report NAME prints the CPU time and the time since the last report, and leaves them in spent and took, in ms.
report() {
	spent=$(($(cpu) - used)) took=$(($(now) - began))
	printf '%-50s %7d ms of CPU in %3d s\n' "$1" $spent $((took / 1000))
	used=$((used + spent)) began=$((began + took))
}
# figure PATTERN prints the whole number that follows a pattern in the simulation's result.
figure() { tr -d ' \n' <result | grep -oP "$1\\K[0-9]+"; }

"${TEST_PROGRAM:-$muster}" server --data-dir server --default-registry none --acme-directory none \
	--instance-network 10.0.0.0/8 &>server.log &
server=$!
await 60 "$muster" node list
used=$(cpu) began=$(now)
"$muster" sim --nodes "$nodes" --instances "$each" --rate "$rate" --ramp $((nodes * 100))ms -o json >result 2>sim.log &
sim=$!
await $((nodes / 10 + 60)) shows "nodes $nodes/"
report "$nodes registrations"
await $((launches * 11 / 10 / rate + 3)) shows "instances $launches/"
report "$launches launches, until they are RUNNING"
busy_cpu=$spent busy_time=$took launch_time=$took
sleep 10
report 'until the nodes have confirmed the directory'
busy_cpu=$((busy_cpu + spent)) busy_time=$((busy_time + took))
sleep "$idle"
report 'without changes'
grep -E 'VmHWM|VmRSS|RssAnon' /proc/$server/status
connected || fail 'a node lacks a socket'
(($(metric muster_server_nudges_failed_total) == 0)) || fail 'a nudge has failed'
stop_simulation

errors=$(figure '"errors":')
median=$(figure '"starts":[^}]*"p50ms":')
slowest=$(figure '"starts":[^}]*"p99ms":')
awk "BEGIN {
	printf \"at rest: %.1f %% of a core\n\", 100 * $spent / $took
	printf \"each launch, without the cost at rest: %.1f ms of CPU\n\", ($busy_cpu - $busy_time * $spent / $took) / $launches
	printf \"rate: %.1f launches a second, of $rate requested\n\", 1000 * $launches / $launch_time
}"
echo "launch to RUNNING: $median ms (median), $slowest ms (99 %)"
((errors == 0)) || fail "$errors calls have failed"
((slowest < 2000)) || fail 'over 1 % of the launches took 2 s'
