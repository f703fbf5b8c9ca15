#!/usr/bin/env bash
# Upgrades a running cluster of an earlier commit in place: see TestUpgrade in internal/test/e2e.
# That commit is built from history, once. The arguments are go test's.
#
#   internal/build/upgrade.sh [-v] [-run 'TestUpgrade/server_first']
set -euo pipefail
cd "$(dirname "$0")/../.."

commit=${FROM:-fc9f5b7}
program=$PWD/bin/upgrade/$commit/muster

if [ "$(id -u)" -ne 0 ]; then
	echo "upgrade: its instances and networks are real and need root" >&2
	exit 1
fi
if [ ! -x "$program" ]; then
	if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
		echo "upgrade: this clone has no commit $commit to upgrade from: git fetch --unshallow, or clone it whole" >&2
		exit 1
	fi
	source=${program%/*}/source # a fixed path, so that the build cache applies
	mkdir -p "$source"
	trap 'rm -rf "$source"' EXIT
	git archive "$commit" | tar x -C "$source"
	(cd "$source" && go build -buildvcs=false -o "$program.new" ./cmd/muster)
	mv "$program.new" "$program"
fi
go test -count=1 -timeout=8m -run='^TestUpgrade$' "$@" ./internal/test/e2e -upgrade.from="$program"
