#!/usr/bin/env bash
# Prints the Go packages whose tests can run on this machine, and says on
# standard error which are left out and why. A test never skips itself: what
# it needs is known here, so that a green run never hides one that did not run.
#
#   internal/build/packages.sh together|alone|skip
#
# `together` are those that can all run at once. `alone` are those that make real
# instances; test.sh gives them more room. `skip` prints the single tests to leave out, for go test -skip.
set -euo pipefail
cd "$(dirname "$0")/../.."

needs_root=(archive registry/images agent/nspawn agent/nspawn/cgroup agent/network agent/image internal/testhost internal/test/e2e)
tests_need_root=(TestManager_MakesRoom TestStore_CheckDisk TestServers_OfADynamicUser)
needs_chromium=(server/console/browsertest)
needs_node=(graph/transport/audit)
needs_balancers=(cli/render/tooltest)
needs_proxies=(internal/proxytest)
needs_s3=(internal/backup/targettest)
needs_nats=(registration/natstest)
alone=(agent/nspawn agent/network internal/testhost internal/test/e2e)

module=$(go list -m)
left_out=()

leave_out() { # why, packages
	local why=$1
	shift
	local package
	for package; do
		left_out+=("$module/$package")
		[ "$which" = alone ] || echo "test: left out: $package: $why" >&2
	done
}

# from_conda tells whether a program is in PATH, or where conda.sh installs its package.
from_conda() { # package, program
	command -v "$2" >/dev/null || [ -x "${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/$1/bin/$2" ]
}

# in_lines prints the module's packages of these names, one a line.
in_lines() { printf "$module/%s\n" "$@"; }

which=${1:?say which: together, alone or skip}
if [ "$which" = skip ]; then
	[ "$(id -u)" -ne 0 ] || exit 0
	printf 'test: left out: %s: it mounts file systems, which needs root\n' "${tests_need_root[@]}" >&2
	IFS='|'
	echo "^(${tests_need_root[*]})\$"
	exit
fi
[ "$(id -u)" -eq 0 ] || leave_out "its instances and networks are real and need root" "${needs_root[@]}"
command -v chromium >/dev/null || leave_out "it needs chromium" "${needs_chromium[@]}"
for tool in nginx haproxy promtool; do
	command -v "$tool" >/dev/null || leave_out "it needs $tool" "${needs_balancers[@]}"
done
command -v nats-server >/dev/null || leave_out "it needs nats-server" "${needs_nats[@]}"
command -v node >/dev/null || leave_out "it needs Node.js" "${needs_node[@]}"
for tool in nginx haproxy caddy chromium; do
	command -v "$tool" >/dev/null || leave_out "it needs $tool" "${needs_proxies[@]}"
done
from_conda traefik traefik || leave_out "it needs Traefik, see internal/build/conda.sh" "${needs_proxies[@]}"
from_conda seaweedfs weed || leave_out "it needs SeaweedFS, see internal/build/conda.sh" "${needs_s3[@]}"

packages=$(go list ./...)
if [ ${#left_out[@]} -gt 0 ]; then
	packages=$(grep -vxF -f <(printf '%s\n' "${left_out[@]}") <<<"$packages")
fi
case $which in
together) grep -vxF -f <(in_lines "${alone[@]}") <<<"$packages" ;;
alone) grep -xF -f <(in_lines "${alone[@]}") <<<"$packages" || true ;;
*)
	echo "packages: $which is neither together nor alone" >&2
	exit 2
	;;
esac
