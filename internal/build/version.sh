#!/usr/bin/env bash
# Prints the version for packages and releases: VERSION, else that of PROGRAM or bin/muster.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ -n "${VERSION:-}" ]; then
	# A server refuses agents whose version is longer than 63 bytes.
	if [[ ! $VERSION =~ ^v?[0-9][0-9A-Za-z.+~-]{0,62}$ ]]; then
		echo "package: VERSION=$VERSION is not a version of up to 63 characters; use one such as 1.2.3 or 1.2.3-rc1" >&2
		exit 2
	fi
fi

version_of_source() {
	local version
	version=$("${PROGRAM:-bin/muster}" version -o json | sed -n 's/.*"version": *"\([^"]*\)".*/\1/p')
	# Go does not record the commit in every checkout, but each later package has to be an upgrade.
	if [[ $version == *-dev ]] && git rev-parse HEAD >/dev/null 2>&1; then
		version+=.$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd+%h --abbrev=7)
	fi
	echo "$version"
}

VERSION=${VERSION:-$(version_of_source)}
echo "$VERSION"
