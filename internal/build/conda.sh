#!/usr/bin/env bash
# Installs the programs that tests need and Debian doesn't have, from conda-forge into the user's cache directory.
# A program that is in PATH is used instead. With the argument consul, it installs only Consul, for the benchmarks.
set -euo pipefail

install() { # package, version, program, what needs it
	local package=$1 version=$2 program=$3 tests=$4
	local to=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/$package
	if command -v "$program" >/dev/null || [ -x "$to/bin/$program" ]; then
		return
	fi
	if ! command -v micromamba >/dev/null; then
		echo "setup: install $package, or micromamba to get it: $tests fail without it" >&2
		return
	fi
	echo "setup: installing $package $version" >&2
	rm -rf "$to" "$to.part"
	mkdir -p "${to%/*}"
	micromamba create -y -q -p "$to.part" -c conda-forge "$package=$version" >&2
	mv "$to.part" "$to"
}

if [ "${1:-}" = consul ]; then
	install consul 1.7.3 consul "the benchmarks beside Consul"
	exit
fi
install seaweedfs 4.18 weed "the tests of backups in S3"
install traefik 3.7.1 traefik "the tests behind reverse proxies"
