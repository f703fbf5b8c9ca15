#!/usr/bin/env bash
# Runs the type checker, eslint and prettier on the console. With --install, it only installs its npm packages.
#
#   internal/build/console-check.sh [--install]
set -euo pipefail
cd "$(dirname "$0")/../../server/console/ui"

if [ ! node_modules/.package-lock.json -nt package-lock.json ]; then
	npm ci --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error
fi
[ "${1-}" != --install ] || exit 0

# The result depends only on Node.js, .editorconfig and this directory, whose lock file names the versions of the tools.
files=$(find . ../../../.editorconfig -name node_modules -prune -o -type f -exec sha256sum {} + | sort)
sum=$(sha256sum <<<"$(node --version) $files" | cut -c1-32)
passed=${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/console/$sum
if [ -e "$passed" ]; then
	echo "check: ok console (cached)"
	exit
fi
npm run --silent check
install -D /dev/null "$passed"
