#!/usr/bin/env bash
# Installs muster's program, units with their settings, completion and manual pages. Starts nothing, and leaves settings
# that exist as they are.
#
#   internal/build/install.sh [PROGRAM [NATIVE]]
#
# PROGRAM is the file to install, and may be for another kind of machine. NATIVE runs on this one and writes the pages
# and the completion. Both are bin/muster by default. Environment:
#   PREFIX    where the program will run (/usr/local)
#   DESTDIR   put before every path, for packages
#   UNITDIR   for units; systemd reads $PREFIX/lib/systemd/system for the prefixes /usr and /usr/local only
set -euo pipefail
umask 022
cd "$(dirname "$0")/../.."
program=${1:-bin/muster}
native=${2:-bin/muster}
prefix=${PREFIX:-/usr/local}
units=${UNITDIR:-$prefix/lib/systemd/system}
root=${DESTDIR:-}
share=$root$prefix/share

install -D -m 0755 "$program" "$root$prefix/bin/muster"
install -d "$root$units"
for unit in examples/systemd/*.service; do
	sed "s|^ExecStart=/usr/local/bin/|ExecStart=$prefix/bin/|" "$unit" >"$root$units/${unit##*/}"
	chmod 0644 "$root$units/${unit##*/}"
done
for settings in examples/systemd/default/*; do
	path=$root/etc/default/${settings##*/}
	[ -e "$path" ] || install -D -m 0600 "$settings" "$path"
done
rule=$root/etc/needrestart/conf.d/muster.conf
[ -e "$rule" ] || install -D -m 0644 examples/systemd/needrestart/muster.conf "$rule"
while read -r shell path; do
	install -d "$share/${path%/*}"
	"$native" completion "$shell" >"$share/$path"
	chmod 0644 "$share/$path"
done <<-'END'
	bash bash-completion/completions/muster
	zsh zsh/site-functions/_muster
	fish fish/vendor_completions.d/muster.fish
END
"$native" man "$share/man/man1"
if [ -z "$root" ] && [ -d /run/systemd/system ] && [ "$(id -u)" -eq 0 ]; then
	systemctl daemon-reload
fi
if [[ -z $root && $units != @(/etc|/usr/lib|/lib|/usr/local/lib)/systemd/system ]]; then
	echo "install: systemd does not read $units; enable the units by their path, or set UNITDIR" >&2
fi
echo "install: $root$prefix/bin/muster, its units in $root$units, completion and manual pages in $share"
