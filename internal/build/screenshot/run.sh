#!/usr/bin/env bash
# Makes a screenshot of the README: starts a cluster in its own network namespace, makes what the README makes, visits
# the example for ten minutes, and opens the console in Chromium. It needs root, Node.js and chromium-headless-shell.
# With PAGE=playground, it runs the tabs of the playground instead, in half a minute.
#
#   internal/build/screenshot/run.sh [MUSTER [SECONDS]]
set -euo pipefail
[ -n "${IN_NAMESPACE-}" ] || IN_NAMESPACE=1 exec unshare --net "$0" "$@"

muster=$(realpath "${1:-bin/muster}")
seconds=${2:-600}
cd "$(dirname "$0")"
page=${PAGE:-console}
picture=$(realpath "../../../docs/start/$page.png")
example=$(realpath ../../../examples/counter/compose.yaml)
dir=$(mktemp -d /var/tmp/muster-screenshot.XXXXXX)
export HOME=$dir MUSTER_RUN_DIR=$dir/run

ip link set lo up
"$muster" dev --data-dir "$dir/data" --id node-1 --cgroup-prefix "screenshot$$" --ephemeral \
	--default-registry none --acme-directory none >/dev/null &
cluster=$!
trap 'kill $(jobs -pr); wait $cluster && rm -rf --one-file-system "$dir"' EXIT
until "$muster" node list 2>/dev/null | grep -w HEALTHY; do
	kill -0 $cluster
	sleep 1
done

if [ "$page" = playground ]; then
	node capture.mjs "$("$muster" playground)" "$picture"
	exit
fi

# send_traffic SECONDS visits the example. The number of requests rises and falls.
send_traffic() {
	local count end=$((SECONDS + $1))
	while ((SECONDS < end)); do
		count=$(awk "BEGIN { print int(1 + 8 * (0.7 + 0.35 * sin(6.28 * $SECONDS / 260) + $RANDOM / 50000)) }")
		curl --silent --noproxy '*' "http://counter.localhost/?[1-$count]" >/dev/null
		sleep 4
	done
}

# report_check STATUS
report_check() { "$muster" service check play-api alive "$1"; }

"$muster" up -f "$example" --wait
"$muster" instance launch --type nano --name play-box --wait
"$muster" service register play-api --instance play-box --port 8080 --check name=alive,kind=ttl,interval=1h \
	--register cluster=playground,protocol=http
report_check ok
"$muster" service register visitor http://counter.localhost/ --wait
send_traffic $((seconds * 2 / 3))
report_check critical
send_traffic $((seconds / 3))
node capture.mjs "$("$muster" console)" "$picture"
