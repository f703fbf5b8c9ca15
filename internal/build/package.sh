#!/usr/bin/env bash
# Builds the packages in bin/packages, from the files that `make install` installs.
#
#   [ARCH='amd64 arm64'] [FORMAT='deb rpm'] [VERSION=0.3.0] [OUT=bin/packages] [PROGRAM=FILE] internal/build/package.sh
#
# They replace those of an earlier build, so that a pattern such as muster_*_amd64.deb fits one file.
# The version is that of bin/muster. VERSION replaces it, also in `muster version` and the manual pages.
# PROGRAM is a built program for this machine, which is packed as it is.
# The program is linked like bin/muster and needs the C library of the machine that builds it, or a newer one.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=$(realpath -m "${OUT:-bin/packages}")
parts=$PWD/internal/build/package
host=$(go env GOHOSTARCH)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# build writes the program for an architecture, with muster-init and muster-shim built from source.
build() { # arch, file
	local cc=
	if [ "$1" != "$host" ]; then
		case $1 in
		amd64) cc=x86_64-linux-gnu-gcc ;;
		arm64) cc=aarch64-linux-gnu-gcc ;;
		*) echo "package: there are no packages for $1, only for amd64 and arm64" >&2 && exit 2 ;;
		esac
	fi
	[ -e "$work/overlay.json" ] || internal/build/pid1.sh --overlay "$work"
	# A second build for the architecture waits, and then finds everything in Go's cache.
	flock "$cache/$1.lock" env CGO_ENABLED=1 GOARCH="$1" ${cc:+CC=$cc} \
		go build -trimpath -gcflags=all=-dwarf=false -overlay="$work/overlay.json" \
		-ldflags="-s -w -X $(go list -m)/cmd/muster/internal/buildversion.packageVersion=${VERSION#v}" -o "$2" ./cmd/muster
}

# newest_glibc prints the lowest version of the C library that a program runs with.
newest_glibc() { readelf --version-info "$1" | grep -o 'GLIBC_[0-9.]*' | sed 's/GLIBC_//' | sort --version-sort | tail -n 1; }

VERSION=$(internal/build/version.sh)
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export VERSION SOURCE_DATE_EPOCH
nfpm=$cache/nfpm-$(sha256sum <"$parts/nfpm.mod" | cut -c 1-12)
mkdir -p "$cache"
(
	flock 9
	[ ! -x "$nfpm" ] || exit 0
	go build -trimpath -buildvcs=false -ldflags='-s -w' -modfile="$parts/nfpm.mod" -o "$nfpm.new" \
		github.com/goreleaser/nfpm/v2/cmd/nfpm
	mv "$nfpm.new" "$nfpm"
) 9>"$nfpm.lock"
mkdir -p "$out"
rm -f "$out"/muster[-_]*.{deb,rpm}
read -r -a all <<<"${ARCH:-amd64 arm64}"
# The native program also writes the manual pages, which name its version.
if [ -n "${PROGRAM:-}" ]; then
	ln -s "$(realpath "$PROGRAM")" "$work/muster-$host"
else
	build "$host" "$work/muster-$host"
fi
internal/build/licenses.sh >"$work/THIRD-PARTY-LICENSES"
for ARCH in "${all[@]}"; do
	files=$work/files-$ARCH
	[ "$ARCH" = "$host" ] || build "$ARCH" "$work/muster-$ARCH"
	GLIBC=$(newest_glibc "$work/muster-$ARCH")
	export ARCH GLIBC
	DESTDIR=$files PREFIX=/usr internal/build/install.sh "$work/muster-$ARCH" "$work/muster-$host" >/dev/null
	gzip -9n "$files"/usr/share/man/man1/*
	mv "$files/usr/share/zsh/site-functions/_muster" "$files" # each distribution has its own place
	rmdir -p "$files/usr/share/zsh/site-functions" 2>/dev/null || true
	mkdir "$files/scripts"
	cp "$parts"/*.sh "$files/scripts"
	install -m 0644 LICENSE "$work/THIRD-PARTY-LICENSES" "$files"
	for format in ${FORMAT:-deb rpm}; do
		(cd "$files" && "$nfpm" package --config="$parts/nfpm.yaml" --packager="$format" --target="$out" >/dev/null)
	done
	rm -rf "$files"
done
echo "package: version $VERSION for ${all[*]} in ${OUT:-bin/packages}"
