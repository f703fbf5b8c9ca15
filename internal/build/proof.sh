#!/usr/bin/env bash
# Runs the long proofs, one after the other, and prints how long each took.
#
#   internal/build/proof.sh [NAME]
#
# Each proof is a script in internal/build/proofs that runs from the top of the
# repository. `.ci/full` runs a short form of the same tests.
set -euo pipefail
cd "$(dirname "$0")/../.."
proofs=internal/build/proofs
only=${1-}

if [ -n "$only" ] && [ ! -f "$proofs/$only.sh" ]; then
	echo "proof: there is no proof named $only; there are:" >&2
	basename --suffix=.sh "$proofs"/*.sh >&2
	exit 2
fi
failed=()
for script in "$proofs"/${only:-*}.sh; do
	name=$(basename "$script" .sh) began=$SECONDS status=0
	echo "== $name"
	bash "$script" || status=$?
	echo "== $name: $((SECONDS - began)) s, exit $status"
	[ $status -eq 0 ] || failed+=("$name")
done
if [ ${#failed[@]} -gt 0 ]; then
	echo "proof: failed: ${failed[*]}" >&2
	exit 1
fi
