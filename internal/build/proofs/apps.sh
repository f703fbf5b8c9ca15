#!/usr/bin/env bash
# On an idle machine: the server's CPU time for deploying an app, for a rollout and for a page of 100 volumes is among
# 5,000 apps at most 1.5 times that among 100. Each app has a project, a host, and a replica on one of 20 simulated
# nodes. SIZES sets other numbers of apps, and TEST_PROGRAM another binary.
set -euo pipefail
[ -n "${ISOLATED-}" ] || {
	[ -n "${TEST_PROGRAM-}" ] || make build
	ISOLATED=1 exec unshare --net bash "$0"
}
muster=${TEST_PROGRAM:-$PWD/bin/muster}
dir=$(mktemp -d)
trap 'jobs -p | xargs -r kill -9; wait 2>/dev/null; rm -rf "$dir"' EXIT
cd "$dir"
export HOME=$dir MUSTER_RUN_DIR=$dir/run
ip link set lo up

# api sends each line of its input as an operation, and prints the answers.
api() {
	sed 's/"/\\"/g; s/.*/{"query":"&"}/' | xargs -d '\n' -n 1 curl -sS --noproxy '*' 127.0.0.1:9000/graphql \
		-H "Authorization: Bearer $(<server/admin.key)" --json >answers
	if grep -m 1 '"errors"' answers >&2; then exit 1; fi
	cat answers
}
await() {
	for _ in {1..900}; do
		if "$@" &>out; then return; fi
		sleep 1
	done
	cat out >&2
	exit 1
}
counts() { [[ $(api <<<"{$1{totalCount}}") == *":$2}"* ]]; }
deploy() {
	for ((i = $1; i < $2; i++)); do
		volume=
		((i < 1 || i > 100)) || volume="{name:\"v$i\" path:\"/data\"}"
		echo "a$i:deployApp(input:{name:\"a$i\" project:\"p$i\" image:\"minimal\" type:NANO command:[\"httpd\"]" \
			"stableFor:\"0s\" drainFor:\"0s\" hosts:[{host:\"a$i.shop.example\" port:80}] volumes:[$volume]}){revision}"
	done | xargs -d '\n' -n 10 | sed 's/.*/mutation{&}/' | api
	await counts 'apps(filter:{status:[RUNNING]})' "$2"
}
roll() { for i in {1..40}; do "$muster" deploy p0/a0 --env "V=$size.$i" --wait 2>&1; done; }
page() { for _ in {1..200}; do echo '{volumes(first:100){nodes{name owner usedByApps{nodes{name}}}}}'; done | api; }
cpu() { awk '{ns += $1} END {printf "%.0f", ns / 1000}' /proc/$server/task/*/schedstat; }
# measure NAME COUNT COMMAND... prints the CPU time of the command, divided by COUNT.
measure() {
	local before each
	before=$(cpu)
	"${@:3}" >out
	each=$((($(cpu) - before) / $2))
	: "${first[$1]:=$each}"
	printf '%5d apps  %-20s %7d µs  %4d %%\n' "$size" "$1" $each $((100 * each / first[$1]))
	[ "$1" = 'an idle second' ] || ((2 * each <= 3 * first[$1])) || status=1
}

"$muster" server --data-dir server --default-registry none --acme-directory none &>server.log &
server=$!
await "$muster" node list
"$muster" sim --nodes 20 --instances 0 --room 252 --ramp 1s &>sim.log &
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -days 90 -subj /CN=shop \
	-addext 'subjectAltName=DNS:*.shop.example' 2>out
"$muster" cert add cert key >out
await counts 'nodes(filter:{status:[HEALTHY]})' 20

declare -A first
status=0 deployed=0
for size in ${SIZES:-100 5000}; do
	measure 'deploying an app' $((size + 1 - deployed)) deploy $deployed $((size + 1))
	deployed=$((size + 1))
	sleep 20 # the server returns the memory of a burst
	measure 'an idle second' 12 sleep 12
	measure 'a rollout' 40 roll
	measure 'a page of volumes' 200 page
done
exit $status
