#!/usr/bin/env bash
# Builds bin/muster. A first build takes minutes, so it shows its progress.
#
#   internal/build/binary.sh BINARY VCS
set -euo pipefail
cd "$(dirname "$0")/../.."
binary=$1 vcs=$2
log=bin/build.log
packages=bin/build.packages
mkdir -p bin
began=$SECONDS

# With memory to spare, the compiler collects garbage only in large packages.
if awk '/^MemAvailable:/ { plenty = $2 > 8 * 2^20 } END { exit !plenty }' /proc/meminfo 2>/dev/null; then
	export GOGC=${GOGC:-1600} GOMEMLIMIT=${GOMEMLIMIT:-3GiB}
fi

compile() { go build -v -trimpath "$@" 2>>"$log"; }

# list_packages writes the packages of the program. It fails, and writes nothing, while a module is missing.
list_packages() {
	local list
	list=$(GOPROXY=off go list -buildvcs=false -deps ./cmd/muster 2>/dev/null) && echo "$list" >"$packages"
}

# download_modules fetches all modules, and meanwhile compiles the standard library and SQLite. It ignores errors,
# because the build repeats each step that it needs.
download_modules() (
	set +e
	# Go downloads one module for each processor at a time.
	GOMAXPROCS=32 go mod download 2>>"$log" && list_packages &
	download=$!
	# The next two commands would both compile these.
	compile database/sql runtime/cgo crypto/sha1 crypto/sha256 crypto/sha512 net/url
	compile github.com/mattn/go-sqlite3 &
	compile archive/tar encoding/xml go/parser html/template log/slog net/http/httputil net/smtp os/exec os/user
	wait "$download"
	# SQLite is one long job. The other processors continue with the packages that don't need it.
	mapfile -t others < <(go list -buildvcs=false -deps -f '{{.ImportPath}} {{.Deps}}' ./cmd/muster 2>/dev/null |
		awk '!/go-sqlite3/ { print $1 }')
	compile "${others[@]}"
	wait
)

describe_progress() {
	local compiled
	compiled=$(grep -cv '^go: ' "$log" || true)
	if [ -s "$packages" ]; then
		echo "build: $compiled of at most $(wc -l <"$packages") packages compiled"
	else
		echo "build: downloading modules, $compiled packages compiled"
	fi
}

# show_progress rewrites one line of a terminal each second. Without a terminal, it prints a line every 15 s.
show_progress() {
	local ticks=0
	while sleep 1 >/dev/null 2>&1; do
		if [ -t 2 ]; then
			printf '\r\033[K%s' "$(describe_progress)" >&2
		elif ((++ticks % 15 == 0)); then
			echo "$(describe_progress) ($((SECONDS - began)) s)" >&2
		fi
	done
}

stop_progress() {
	kill "$watcher" 2>/dev/null || true
	wait "$watcher" 2>/dev/null || true
	[ ! -t 2 ] || printf '\r\033[K' >&2
}

: >"$log" >"$packages"
show_progress &
watcher=$!
trap stop_progress EXIT # a background job ignores Ctrl-C
list_packages || download_modules
status=0
compile -buildvcs="$vcs" -o "$binary" ./cmd/muster || status=$?
trap - EXIT
stop_progress
if [ $status -ne 0 ]; then
	tail -n 20 "$log" >&2
	echo "build: $binary could not be built; all output is in $log" >&2
	exit $status
fi
echo "build: $binary ($((SECONDS - began)) s)"
