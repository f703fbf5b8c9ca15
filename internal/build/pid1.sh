#!/usr/bin/env bash
# Builds muster-init for all architectures into agent/internal/pid1/program. The same source and version of Go give the same
# bytes. The file "source" has the checksum of the source, for a test that needs no particular version of Go.
set -euo pipefail
cd "$(dirname "$0")/../../agent/internal/pid1"

for arch in amd64 arm64; do
	env CGO_ENABLED=0 GOOS=linux GOARCH=$arch GOAMD64=v1 GOARM64=v8.0 GOFLAGS= \
		go build -trimpath -buildvcs=false -ldflags='-s -w -buildid=' -o "program/muster-init.$arch" ./init
	chmod 644 "program/muster-init.$arch"
done
export LC_ALL=C
cat policy.go protocol.go stop.go init/*.go | sha256sum | cut -d' ' -f1 >program/source
