#!/usr/bin/env bash
# For run.sh and the proof "instance": a booted Debian with ssh, sudo, user data, a reboot, a resize and a rescue.
# It needs the binary in $MUSTER, and the result of debian.sh in $DEBIAN or unpacked in /v2/debian.
set -euxo pipefail
if [ -n "${DEBIAN:-}" ]; then
	data=$(mktemp -d /var/tmp/muster-instance.XXXXXX)
else
	data=/v2/instance
	mkdir -p $data/dev/agent/images
	mv /v2/debian $data/dev/agent/images/
fi
cd "$data"
export MUSTER_RUN_DIR=$data/run HOME=$data
"$MUSTER" dev --data-dir dev --ephemeral --cgroup-prefix "instance$$" --default-registry none --acme-directory none \
	>log 2>&1 &
finish() {
	[ $? = 0 ] || { "$MUSTER" logs dev | tail -n 40 && tail -n 30 log events; } || true
	jobs -p | xargs kill
	wait
	[ -z "${DEBIAN:-}" ] || rm -rf "$data"
}
trap finish EXIT
prints() { # pattern, arguments
	local -
	set +x
	for _ in $(seq 300); do
		[[ $("$MUSTER" "${@:2}" 2>&1) =~ $1 ]] && return
		sleep 1
	done
	return 1
}
instance() { "$MUSTER" instance "$@" --wait --wait-timeout 10m; }
options=(-i key -o UserKnownHostsFile=known -o BatchMode=yes)
login() { "$MUSTER" ssh debian@dev -- "${options[@]}" "$@"; }

prints ' HEALTHY' node list
[ -z "${DEBIAN:-}" ] || "$MUSTER" image import debian "$DEBIAN"
printf 'Authorization: Bearer %s' "$(find dev -name admin.key -exec cat {} +)" >header
curl -sN -H @header -H 'Accept: text/event-stream' -H 'Content-Type: application/json' http://127.0.0.1:9000/graphql \
	-d '{"query": "subscription { healthChanges(all: true) { name status severity reason } }"}' >events &

ssh-keygen -q -t ed25519 -N '' -f key
printf '#cloud-config\r\nruncmd: ["echo ran >>/root/ran"]\r\n' >user-data
instance launch --image debian --name dev --ssh-key key.pub --user-data user-data
[ "$(login sudo cat /root/ran)" = ran ]
[ "$(login systemctl is-system-running)" = running ]
[ "$("$MUSTER" exec dev --user debian -- sudo id -u)" = 0 ]
"$MUSTER" ssh dev --config >config
scp -F config "${options[@]}" key.pub dev:/root/copied
id=$(login cat /etc/machine-id)
"$MUSTER" service deploy clock --instance dev --user root --wait -- sh -c 'echo start >>/starts; exec sleep 9999'
# This one delays the end of the shutdown, during which the first must not be started again.
"$MUSTER" service deploy slow --instance dev --wait -- sh -c 'trap "sleep 5; exit" TERM; sleep 9999 & wait'

"$MUSTER" instance update dev --memory 640M
login sudo reboot || [ $? = 255 ]
prints 'status: +RUNNING.*640 MiB.*generation: +2' instance show dev
[ "$(login sudo cat /root/ran /etc/machine-id)" = "ran"$'\n'"$id" ] # and ssh has accepted the same host key
grep -rqx $((640 << 20)) --include=memory.max --include=memory.limit_in_bytes /sys/fs/cgroup

prints 'clock +RUNNING +HEALTHY' service list
[ "$(login wc -l /starts)" = "2 /starts" ]
instance rescue dev
[ "$("$MUSTER" exec dev -- sh -c 'cat /proc/1/comm; pgrep sleep; ls /root/copied')" = $'muster-init\n/root/copied' ]
instance restart dev
login true
instance stop dev

grep -o '"name":"\(dev\|clock\)"[^}]*' events
grep -q '"STOPPED","severity":"BUSY","reason":"it has shut down for a reboot' events
grep -q '"clock","status":"PENDING","severity":"IDLE"' events
# In the emulator, a boot can take more than two minutes, which is an outage of the services.
if [ -z "${DEBIAN:-}" ] && grep -q 'has been booting for' events; then
	sed -i '/the boot of its instance hangs/d; /"reason":"service .* is PENDING in/d' events
fi
[ "$(grep -c CRITICAL events)" = 0 ]
