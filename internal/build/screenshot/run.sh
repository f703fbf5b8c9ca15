#!/usr/bin/env bash
# Makes a screenshot of the README: starts a cluster in its own network namespace, registers external services, deploys
# two projects, sends them requests for ten minutes, and opens the console in Chromium. It needs root, Node.js and
# chromium-headless-shell. With PAGE=playground, it runs the tabs of the playground instead, in half a minute.
#
#   internal/build/screenshot/run.sh [MUSTER [SECONDS]]
set -euo pipefail
[ -n "${IN_NAMESPACE-}" ] || IN_NAMESPACE=1 exec unshare --net "$0" "$@"

muster=$(realpath "${1:-bin/muster}")
seconds=${2:-600}
cd "$(dirname "$0")"
page=${PAGE:-console}
picture=$(realpath "../../../docs/start/$page.png")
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

# send_requests URL RATE WAVE sends about RATE requests. The number rises and falls within WAVE seconds.
send_requests() {
	local count
	count=$(awk "BEGIN { print int(1 + $2 * (0.7 + 0.35 * sin(6.28 * $SECONDS / $3) + $RANDOM / 50000)) }")
	curl --silent --noproxy '*' "http://$1?[1-$count]" >/dev/null
}

# send_traffic SECONDS
send_traffic() {
	local end=$((SECONDS + $1))
	while ((SECONDS < end)); do
		send_requests shop.localhost/ 40 420
		send_requests api.shop.localhost/ 25 260
		send_requests blog.localhost/ 12 700
		send_requests comments.blog.localhost/ 4 170
		((RANDOM % 20)) || send_requests api.shop.localhost/cgi-bin/fail 2 100
		sleep 4
	done
}

# serve ADDRESS PORT stands for a program outside muster.
serve() {
	busybox httpd -f -p "$1:$2" -h "$dir/www" &
}

# register NAME ADDRESS PORT KIND
register() {
	serve "$2" "$3"
	"$muster" service register "$1" --address "$2" --port "$3" --check "kind=$4,interval=2s" --wait
}

mkdir "$dir/www"
echo Hello >"$dir/www/index.html"
register auth 127.0.1.11 8080 http
register auth 127.0.1.12 8080 http
register db 127.0.1.6 5432 tcp
register cache 127.0.1.7 6379 tcp
cache=$!

"$muster" up -f blog.yaml --wait
"$muster" up -f shop.yaml --wait
send_traffic $((seconds * 2 / 3))
kill $cache
sleep 4
serve 127.0.1.7 6379
VERSION=2 "$muster" up -f shop.yaml
send_traffic $((seconds / 3))
node capture.mjs "$("$muster" console)" "$picture"
