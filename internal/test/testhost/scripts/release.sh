#!/bin/bash
# release.sh DIR RELEASE PACKAGE...: make a fresh root of a Debian release, with apt and these packages.
# It is downloaded once a week, and copied from the user's cache directory otherwise.
set -euo pipefail
root=$1 release=$2
shift 2
cached=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/debian/$release-$(sha256sum <<<"$*" | cut -c 1-8)
mkdir -p "${cached%/*}" "$root"
exec 9>"$cached.lock"
flock 9
if [ -z "$(find "$cached.tar" -mtime -7 2>/dev/null)" ]; then
	# In a mount namespace of its own, an interrupted run leaves no mounts.
	TMPDIR=/var/tmp unshare --mount mmdebstrap --variant=apt --include="$*" --format=tar \
		--aptopt='Acquire::Retries "3"' --dpkgopt=force-unsafe-io "$release" "$cached.part"
	mv "$cached.part" "$cached.tar"
fi
tar --extract --numeric-owner --file="$cached.tar" --directory="$root"
