#!/usr/bin/env bash
# Builds bin/muster and prints one line. A first build takes minutes, so its
# progress is shown when somebody sits at a terminal.
#
#   internal/build/binary.sh BINARY VCS
set -euo pipefail
cd "$(dirname "$0")/../.."
binary=$1 vcs=$2
log=bin/build.log
mkdir -p bin
began=$SECONDS

# With memory to spare, the compiler collects garbage less often.
if awk '/^MemAvailable:/ { plenty = $2 > 8 * 2^20 } END { exit !plenty }' /proc/meminfo 2>/dev/null; then
	export GOGC=${GOGC:-400}
fi

# progress shows on one line of a terminal how far the build is, until it is ended.
progress() {
	local compiled downloaded total=$log.total
	go list -deps ./cmd/muster 2> >(grep --line-buffered '^go: downloading ' >>"$log") | wc -l >"$total" &
	while sleep 1; do
		compiled=$(grep -cv '^go: ' "$log" || true)
		downloaded=$(grep -c '^go: downloading ' "$log" || true)
		if [ "$compiled" -eq 0 ] && [ "$downloaded" -gt 0 ]; then
			printf '\r\033[Kbuild: %d modules downloaded' "$downloaded" >&2
		else
			printf '\r\033[Kbuild: %d of at most %d packages compiled' "$compiled" "$(cat "$total")" >&2
		fi
	done
}

: >"$log"
watcher=
if [ -t 2 ]; then
	progress &
	watcher=$!
fi
status=0
go build -v -trimpath -buildvcs="$vcs" -o "$binary" ./cmd/muster 2>>"$log" || status=$?
if [ -n "$watcher" ]; then
	kill "$watcher" 2>/dev/null || true
	wait "$watcher" 2>/dev/null || true
	printf '\r\033[K' >&2
fi
if [ $status -ne 0 ]; then
	tail -n 20 "$log" >&2
	echo "build: $binary could not be built; all output is in $log" >&2
	exit $status
fi
echo "build: $binary ($((SECONDS - began)) s)"
