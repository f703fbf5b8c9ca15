#!/usr/bin/env bash
# Builds muster-init and muster-shim for all architectures, into the folders "program" of their packages. The same source
# and version of Go give the same bytes. The file "source" has the checksums of the source, for a test that needs no
# particular version of Go.
set -euo pipefail
cd "$(dirname "$0")/../.."
export CGO_ENABLED=0 GOOS=linux GOAMD64=v1 GOARM64=v8.0 GOFLAGS='-trimpath -buildvcs=false' LC_ALL=C

# build NAME PACKAGE
build() {
	local out=${2%/*}/program
	for arch in amd64 arm64; do
		GOARCH=$arch go build -ldflags='-s -w -buildid=' -o "$out/$1.$arch" "./$2"
		chmod 644 "$out/$1.$arch"
	done
	go list -deps -f '{{range .GoFiles}}{{$.ImportPath}}/{{println .}}{{end}}' "./$2" |
		sed -n "s,^$(go list -m)/,,p" | sort | xargs sha256sum >"$out/source"
}

build muster-init agent/internal/pid1/init
build muster-shim agent/internal/shim/supervisor
