#!/usr/bin/env bash
# The life of a Debian instance with cloud-init, from the build of its image. `make test-v2` runs it under systemd.
set -euo pipefail
internal/build/setup.sh run curl openssh-client
make --no-print-directory build
export MUSTER=$PWD/bin/muster
DEBIAN=$(internal/build/v2/debian.sh)
export DEBIAN
unshare --net sh -c 'ip link set lo up && exec internal/build/v2/instance.sh'
