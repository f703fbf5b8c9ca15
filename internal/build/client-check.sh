#!/usr/bin/env bash
# Compiles and vets the client for macOS.
set -euo pipefail
cd "$(dirname "$0")/../.."
export GOOS=darwin GOARCH=arm64 CGO_ENABLED=0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Nothing runs the result, so it is not optimized.
flags=(-buildvcs=false '-gcflags=all=-dwarf=false -N -l')
go build "${flags[@]}" -o "$work/muster" ./cmd/muster

# Tests need Linux, and vet has no flag that leaves them out.
mapfile -t dirs < <(go list -deps -f '{{with .Module}}{{if .Main}}{{$.Dir}}{{end}}{{end}}' ./cmd/muster)
hidden=$(find "${dirs[@]}" -maxdepth 1 -name '*_test.go' -printf '"%p": "",')
echo "{\"Replace\": {${hidden%,}}}" >"$work/overlay.json"
go vet "${flags[@]}" -overlay="$work/overlay.json" "${dirs[@]}"
