#!/usr/bin/env bash
# Runs the code generators: in the tree, or, with --check, in a copy of it that
# is then compared, so that a check changes nothing and an uncommitted tree is
# judged by what is in it.
#
#   internal/build/generated.sh [--check]
set -euo pipefail
cd "$(dirname "$0")/../.."
tree=$PWD

# bundles rebuilds what is made from npm packages: the console in server/console/assets, and the clients that tests use.
bundles() {
	local dir
	for dir in server/console/ui graph/transport/audit; do
		(cd "$dir" && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error && npm run --silent build)
	done
}

if [ "${1-}" != --check ]; then
	go generate ./graph ./client
	internal/build/pid1.sh
	go run ./internal/build/reference # a test of its own compares these pages
	bundles
	exit
fi

copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
git ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' file; do
	[ -e "$file" ] && printf '%s\0' "$file"
done | tar --null --files-from=- --create --file=- | tar --extract --file=- --directory="$copy"
cd "$copy"
go generate ./graph ./client
# Tests of their own know whether the sources of the bundles changed. CI also repeats the build, once for each state of
# its inputs and outputs.
sum=$(find schema.graphqls graph/schema server/console graph/transport/audit -type f ! -name '*.go' -exec sha256sum {} + |
	sort | sha256sum | cut -c1-32)
verified=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/bundles/$sum
rebuilt=
if [ -n "${CI-}" ] && [ ! -e "$verified" ]; then
	bundles
	rebuilt=yes
fi
# Another version of Go builds other bytes. A test compares the checksum of the source in any case.
built_by=$(grep -aoE -m1 'go1\.[0-9]+\.[0-9]+' agent/internal/pid1/program/muster-init.amd64 | sed -n 1p)
if [ "$built_by" = "$(go env GOVERSION)" ]; then
	internal/build/pid1.sh
else
	echo "generate: left out: rebuilding muster-init and muster-shim: they were built by $built_by, and this is $(go env GOVERSION)" >&2
fi
status=0
for path in graph client server/console/assets server/console/ui/console/operations.ts agent/internal/{pid1,shim}/program; do
	diff --recursive --brief --exclude="*.test" --exclude="*.prof" --exclude=node_modules "$tree/$path" "$copy/$path" >&2 || status=1
done
if [ $status -ne 0 ]; then
	echo 'generated code is not current: run `make generate` and commit what it changes' >&2
elif [ -n "$rebuilt" ]; then
	install -D /dev/null "$verified"
fi
exit $status
