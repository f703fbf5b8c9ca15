#!/usr/bin/env bash
# The CPU time of a backup, a restore and a clone of a persistent Debian, and of the automatic backups and test restores
# after them. It counts the server, the agent and their children, such as restic, and not the instances.
# CLONE=no leaves the clone out.
set -euo pipefail
if [ -z "${DEBIAN:-}" ]; then
	internal/build/setup.sh run restic
	make --no-print-directory build
	export MUSTER=$PWD/bin/muster
	DEBIAN=$(internal/build/v2/debian.sh)
	export DEBIAN
	exec unshare --net sh -c 'ip link set lo up && exec bash "$0"' "$0"
fi
data=$(mktemp -d /var/tmp/muster-clone.XXXXXX)
cd "$data"
export MUSTER_RUN_DIR=$data/run HOME=$data
image=dev/agent/images/debian
mkdir -p $image backups
tar -xf "$DEBIAN" -C $image --numeric-owner --xattrs --xattrs-include='*'
touch $image/etc/cloud/cloud-init.disabled
"$MUSTER" dev --data-dir dev --ephemeral --cgroup-prefix "clone$$" --default-registry none --acme-directory none \
	>log 2>&1 &
daemon=$!
trap 'kill $daemon; wait; rm -rf "$data"' EXIT
await() { # a command
	for _ in $(seq 300); do
		"$@" && return
		sleep 1
	done
	"$MUSTER" volume jobs
	return 1
}
isHealthy() { "$MUSTER" node list 2>/dev/null | grep ' HEALTHY'; }
hasDone() { [ "$("$MUSTER" volume jobs | grep -Ec " $1 +SUCCEEDED .*$2")" -ge "$3" ]; } # kind, volume, count
isTested() { hasDone VERIFY "$1" 1 && [ -z "$(find dev/agent/volumes -maxdepth 1 -name '*-job-*')" ]; }
measure() { # a name, a command
	local before
	before=$(awk '{ print $14 + $15, $16 + $17 }' /proc/$daemon/stat)
	"${@:2}" >output 2>&1 || { cat output && return 1; }
	awk -v name="$1" -v before="$before" -v tick="$(getconf CLK_TCK)" '{
		split(before, was); own = ($14 + $15 - was[1]) / tick; children = ($16 + $17 - was[2]) / tick
		printf "%-22s %5.1f CPU s: muster %.1f, children %.1f\n", name, own + children, own, children
	}' /proc/$daemon/stat
}

await isHealthy >output
measure launch "$MUSTER" instance launch --persistent --image debian --name dev --wait --wait-timeout 10m
measure "first backup" "$MUSTER" backup setup "$data/backups"
measure "its test restore" await isTested dev.root
measure "later backup" "$MUSTER" instance backup dev
measure restore "$MUSTER" instance restore dev
measure "work after the restore" await hasDone BACKUP dev.root 3
[ "${CLONE:-yes}" = yes ] || exit 0
measure clone "$MUSTER" instance clone dev twin --wait --wait-timeout 10m
measure "work after the clone" await isTested twin.root
