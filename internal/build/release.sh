#!/usr/bin/env bash
# Writes the files of a release to bin/release: clients, packages, licences and checksums. It publishes nothing.
#
#   [CLIENTS='darwin-arm64 linux-amd64'] [OUT=bin/release] internal/build/release.sh
#
# The variables of package.sh apply too. A client finds the packages of its version in its own directory.
set -euo pipefail
cd "$(dirname "$0")/../.."
VERSION=$(internal/build/version.sh)
export VERSION OUT=${OUT:-bin/release}
rm -f "$OUT"/SHA256SUMS "$OUT"/muster-{darwin,linux}-*
internal/build/package.sh
for client in ${CLIENTS:-darwin-amd64 darwin-arm64 linux-amd64 linux-arm64}; do
	CGO_ENABLED=0 GOOS=${client%-*} GOARCH=${client#*-} go build -trimpath -gcflags=all=-dwarf=false -tags=client \
		-ldflags="-s -w -X $(go list -m)/cmd/muster/internal/buildversion.packageVersion=${VERSION#v}" \
		-o "$OUT/muster-$client" ./cmd/muster
done
cp LICENSE "$OUT"
internal/build/licenses.sh >"$OUT/THIRD-PARTY-LICENSES"
cd "$OUT"
sha256sum muster[-_]* LICENSE THIRD-PARTY-LICENSES >SHA256SUMS
echo "release: version $VERSION in $OUT"
