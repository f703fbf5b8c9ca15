#!/usr/bin/env bash
# Prints the path of the program of a released commit. It is built from history once, and kept in the user's cache
# directory.
#
#   internal/build/released.sh [COMMIT]    default: the last release
set -euo pipefail
cd "$(dirname "$0")/../.."
name=${1:-$(cat internal/test/compat/baseline/COMMIT)}
if ! commit=$(git rev-parse --quiet --verify "$name^{commit}" 2>/dev/null); then
	echo "released: this checkout lacks the commit $name: run git fetch --unshallow, or clone the whole repository" >&2
	exit 1
fi
dir=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/released/$commit
mkdir -p "$dir"
exec 9>"$dir/lock"
flock 9
if [ ! -x "$dir/muster" ]; then
	source=$(mktemp -d)
	trap 'rm -rf "$source"' EXIT
	git archive "$commit" | tar --extract --directory="$source"
	# Go 1.27 cannot compile version 0 of this library, which e1b7151 imports. Use the version of the later releases.
	if grep -q 'go-json-experiment/json v0\S*$' "$source/go.mod"; then
		go -C "$source" get github.com/go-json-experiment/json@v1.27.2
	fi
	go -C "$source" build -trimpath -buildvcs=false -ldflags='-s -w' -o "$dir/muster.new" ./cmd/muster
	mv "$dir/muster.new" "$dir/muster"
fi
echo "$dir/muster"
