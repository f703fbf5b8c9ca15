#!/usr/bin/env bash
# Prints the directory of a small Debian with Docker. It builds that, which downloads packages, if this script has changed.
set -euo pipefail
root=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/docker/$(sha256sum <"$0" | cut -c1-16)
echo "$root"
[ ! -d "$root" ] || exit 0
exec >&2
cd "$(dirname "$0")/../../.."
internal/build/setup.sh run mmdebstrap
rm -rf "${root%/*}"
install -d -m 0700 "${root%/*}"
# apt installs apparmor with Docker, as a recommendation.
mmdebstrap --quiet --variant=essential --include=systemd-sysv,dbus,docker.io,apparmor,busybox-static \
	--dpkgopt=path-exclude=/usr/share/{doc,locale,zoneinfo}/'*' bookworm "$root.new"
rm -f "$root.new"/etc/{hostname,resolv.conf}
mv "$root.new" "$root"
