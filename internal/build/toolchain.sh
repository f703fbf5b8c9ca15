#!/usr/bin/env bash
# Prints the GOTOOLCHAIN that selects a patch of Go. It prints nothing if the installed Go is at least as new, if the
# user has chosen a toolchain, or if the download fails.
#
#   internal/build/toolchain.sh 1.27.5
#   internal/build/toolchain.sh --warn 1.27.5    only warn if the Go in use is older
#
# `make client` runs it on macOS, so it must work with bash 3.2 and without GNU programs.
set -euo pipefail
cd "$(dirname "$0")/../.."
patch=${2:-$1}

# is_older tells whether a version such as go1.27.1 is older than the patch. A development build is not.
is_older() {
	[[ $1 =~ ^go([0-9.]+) ]] || return 1
	! printf '%s\n' "$patch" "${BASH_REMATCH[1]}" | sort -c -t . -k 1,1n -k 2,2n -k 3,3n 2>/dev/null
}

if [ "$1" = --warn ]; then
	used=$(go env GOVERSION)
	if is_older "$used"; then
		echo "warning: $used is outdated and lacks security fixes; publish only what Go $patch or later has built" >&2
	fi
	exit
fi

# Outside the module, go.mod cannot make Go download an unpatched version first.
setting() { (cd / && go env "$1"); }

command -v go >/dev/null || exit 0
case $(setting GOTOOLCHAIN) in
auto | local+auto) ;;
*) exit 0 ;;
esac
is_older "$(setting GOVERSION)" || exit 0

# An offline machine waits for the download once a day, not for each make.
failed=bin/go$patch.unavailable
[ -z "$(find "$failed" -mtime -1 2>/dev/null)" ] || exit 0
if (cd / && GOTOOLCHAIN=go$patch go version >/dev/null); then
	echo "go$patch"
	exit
fi
mkdir -p bin
touch "$failed"
echo "setup: Go $patch could not be downloaded, so an older Go is used; to try again today, remove $failed" >&2
