#!/usr/bin/env bash
# Writes the data set of a release to testdata/COMMIT: its program runs the scenario.sh there, then the directories are
# packed, and its own code says what is in them. Needs root, systemd-nspawn, iproute2, busybox, curl, jq, openssl,
# restic and sqlite3.
#
#   internal/test/compat/data/record.sh COMMIT [--answers]    --answers: keep the directories, and only ask again
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
commit=${1:?say which commit}
# The state directory has absolute paths in it: tests replace this one by theirs.
dir=/var/tmp/muster-recorded
top=$here/../../../..
set=$here/testdata/$commit
program=$("$top/internal/build/released.sh" "$commit")

if [ -z "${INNER:-}" ]; then
	[ "${2:-}" = --answers ] || INNER=1 unshare --net --uts -- "$0" "$@"
	old=$(mktemp -d)
	trap 'rm -rf "$old"' EXIT
	git -C "$top" archive "$commit" | tar x -C "$old" --exclude=internal/test/compat/data
	tar c -C "$top" internal/test/compat/data internal/test/isolate | tar x -C "$old"
	cd "$old/internal/test/compat/data"
	case $commit in # these releases lack what the tests use
	fc9f5b7) rm apps_test.go instances_test.go projects_test.go updates_test.go ;;
	e1b7151) rm instances_test.go projects_test.go updates_test.go ;;
	f542515) rm updates_test.go ;;
	esac
	sed -i -E '\#test/tier"|tier\.(Default|Require)\(#d' ./*_test.go # a recording runs all tests
	# Without that clock, a release runs the jobs that are due by today: check the new answers for their results.
	grep -rq RegistryNow "$old/server" || sed -i /RegistryNow/d server_test.go
	rm -rf "testdata/$commit/said"
	mkdir "testdata/$commit/said"
	go test -vet=off -trimpath -count=1 -run="/$commit" -skip=TestDowngrade . -args -record # its manual lacks its own row
	gzip -9n "testdata/$commit/said"/*.json
	rm -rf "$set/said"
	cp -r "testdata/$commit/said" "$set"
	exit
fi

hostname recorded
prefix=muster-recorded
export MUSTER_RUN_DIR=$dir/run XDG_CONFIG_HOME=$dir/config NO_COLOR=1

clean() {
	trap '' EXIT TERM INT ERR
	set +e
	kill $(jobs -p) 2>/dev/null
	wait || true
	for _ in 1 2 3; do
		find /sys/fs/cgroup -path "*/$prefix*" -name cgroup.procs -exec cat {} + 2>/dev/null | sort -u | xargs -r kill -9 2>/dev/null
		sleep 0.3
	done
	for name in $(ls "$dir/agent/machines" 2>/dev/null | grep -- -i-); do ip netns del "$name" 2>/dev/null || true; done
	grep -o "$dir[^ ]*" /proc/mounts | sort -r | xargs -r umount -l 2>/dev/null
	find /sys/fs/cgroup -depth -type d -path "*/$prefix*" -exec rmdir {} + 2>/dev/null
	rm -rf "$dir"
}
trap clean EXIT
trap 'echo "record.sh: line $LINENO failed: $BASH_COMMAND" >&2' ERR
set -E
trap 'exit 1' TERM INT
rm -rf "$dir"
mkdir -p "$dir/run" "$dir/config" "$dir/srv" "$dir/image"/{bin,dev,etc,proc,run,sys,tmp,usr/lib,srv}
ip link set lo up

muster() { timeout 600 "$program" "$@" </dev/null; }

# An image of one program of 700 bytes keeps the data small: toy.c.
install -m 755 "$here/testdata/toy" "$dir/image/bin/toy"
ln -s toy "$dir/image/bin/sh"
echo 'ID=toy' >"$dir/image/usr/lib/os-release"
ln -s ../usr/lib/os-release "$dir/image/etc/os-release"
echo 'root:x:0:0:root:/:/bin/toy' >"$dir/image/etc/passwd"
echo 'root:x:0:' >"$dir/image/etc/group"
tar c --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=755 -C "$here/testdata" toy >"$dir/srv/toy.tar"

server() {
	"$program" server --tls --listen 127.0.0.1:9000 --data-dir "$dir/server" --heartbeat-interval 1s --unhealthy-after 10s --prune-after 20s "$@" >>"$dir/server.log" 2>&1 &
	server=$!
	for _ in $(seq 100); do muster node list >/dev/null 2>&1 && return; sleep 0.1; done
	tail "$dir/server.log"
	exit 1
}
# An agent without images builds one from the first busybox in its PATH, which would then be packed with its state.
install -D /bin/false "$dir/no-busybox/busybox"
agent() {
	PATH=$dir/no-busybox:$PATH "$program" agent --listen 127.0.0.1:8080 --state-dir "$dir/agent" --cgroup-prefix $prefix --launcher direct --cpus 4 --memory 4000 \
		--label zone=a --allow-host-path "$dir/srv" --resolv-conf off "$@" >>"$dir/agent.log" 2>&1 &
	agent=$!
}
end() { kill "$1"; wait "$1" || true; }
ask() { # prints the answer to a request
	curl -sSk https://127.0.0.1:9000/graphql -H "Authorization: Bearer ${2:-$(cat "$dir/server/admin.key")}" -H 'Content-Type: application/json' --data-binary @- <<<"$1"
}

wait_for() { # what, command...: tries the command for five minutes
	local what=$1
	shift
	for _ in $(seq 1500); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done
	echo "not reached: $what" >&2
	muster instance list >&2 || true
	muster service list >&2 || true
	tail -n 20 "$dir"/*.log >&2
	exit 1
}
instance_is() { muster instance show "$1" -o json | grep -q "\"status\": \"$2\""; }
service_is() { muster service show "$1" -o json | grep -q "\"status\": \"$2\""; }
node_is() { muster node show "$1" -o json | grep -q "\"status\": \"$2\""; }

graphql() { # prints the answer to an operation
	ask "$(jq -n --arg query "$1" '{$query}')" "${2:-}"
}

# A scenario that builds on an earlier one replaces these.
extend_single_server() { :; }
extend_instances() { :; }
extend_external() { :; }
extend_apps() { :; }
extend_labels() { :; }
extend_ephemeral() { :; }
extend_projects() { :; }
extend_updates() { :; }
extend_without_agent() { :; }
extend_three_servers() { :; }
opens_path=() # the flags with which a deployment makes a restricted path or port public

packed=(agent server)
. "$set/scenario.sh"
kill $(jobs -p) || true

# What names this machine goes, and its boot with it: for whom the data is opened, the
# host was restarted.
boot=$(cat /proc/sys/kernel/random/boot_id)
find "$dir/agent" -name '*.json' -exec sed -i -E "s/$boot/00000000-0000-4000-8000-000000000000/g" {} +
while IFS=: read -r _ _ group; do
	[ "$group" = / ] || find "$dir/agent" -name '*.json' -exec sed -i "s#$group/$prefix#/$prefix#g" {} +
done </proc/self/cgroup
tar cS --xattrs --xattrs-include='*.muster.*' --sort=name --owner=0 --group=0 --numeric-owner -C "$dir" "${packed[@]}" | gzip -9 >"$set/cluster.tar.gz"
