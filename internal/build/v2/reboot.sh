#!/usr/bin/env bash
# For run.sh and TestSystemd_ShutdownOrder, on a machine that is thrown away: a reboot with the shipped units. A worker in
# a file tree and one in a container image hand in their last tasks to their database and to another host.
set -euo pipefail
dir=/var/tmp/reboot units=/etc/systemd/system
events=$dir/disk/events
export PATH=/usr/local/bin:$PATH HOME=/root
mkdir -p $dir/disk /etc/default
cd $dir
trap 'echo "failed in line $LINENO"; cat $events; journalctl -o cat -n 40 --no-pager -u "muster*"' ERR
set -E

await() {
	for _ in $(seq 400); do
		"$@" && return
		sleep 1
	done
	return 1
}
is_healthy() { [[ $(muster node list 2>&1) == *' HEALTHY'* ]]; }
have_started() { [ "$(grep -c ' started$' $events)" = 3 ]; }
in_order() { [ "$(grep -xF "$(printf '%s\n' "$@")" $events)" = "$(printf '%s\n' "$@")" ]; }
unit() { # name, lines
	printf '%s\n' '[Install]' WantedBy=multi-user.target '[Unit]' "${@:2}" >"$units/$1"
}
surroundings=(uplink.service other-host.service disk.service srv-disk.mount)

# The uplink ends as with ifupdown, and the disk as an encrypted one with the option nofail. The other host outlasts both.
install_surroundings() {
	local early=(DefaultDependencies=no Conflicts=shutdown.target Before=shutdown.target)
	local once=('[Service]' Type=oneshot RemainAfterExit=yes)
	cat >disk/receive <<-'EOF'
		read -r task && echo "$1 got $task" >>"${0%/*}/events" && echo ok
	EOF
	unit uplink.service "${early[@]}" Wants=network.target Before=network.target "${once[@]}" \
		'ExecStart=ip link add up0 up type veth peer name up1' 'ExecStart=ip addr add 192.0.2.1/24 dev up0' \
		'ExecStop=ip link delete up0'
	unit other-host.service DefaultDependencies=no 'After=uplink.service local-fs.target' '[Service]' \
		"ExecStart=unshare --net sh -e $dir/other-host"
	cat >other-host <<-EOF
		nsenter --net=/proc/1/ns/net ip link set up1 netns \$\$
		ip addr add 192.0.2.2/24 dev up1
		ip link set up1 up
		exec busybox nc -ll -p 5000 -e sh $dir/disk/receive other
	EOF
	unit disk.service "${early[@]}" Before=srv-disk.mount RequiresMountsFor=$dir "${once[@]}" \
		"ExecStop=sh -c 'echo disk closed >>$events'"
	unit srv-disk.mount '[Mount]' What=$dir/disk Where=/srv/disk Options=bind,nofail
}

blob() { # file, media type
	local sum
	sum=$(sha256sum <"$1" | cut -c1-64)
	cp "$1" "oci/blobs/sha256/$sum"
	printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s}' "$2" "$sum" "$(stat -c %s "$1")"
}

import_container_image() {
	mkdir -p oci/blobs/sha256
	tar -C /var/lib/muster/images/minimal -cf layer .
	printf '{"architecture":"%s","os":"linux","rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
		"$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')" "$(sha256sum <layer | cut -c1-64)" >config
	printf '{"schemaVersion":2,"config":%s,"layers":[%s]}' "$(blob config config.v1+json)" "$(blob layer layer.v1.tar)" >manifest
	printf '{"schemaVersion":2,"manifests":[%s]}' "$(blob manifest manifest.v1+json)" >oci/index.json
	echo '{"imageLayoutVersion":"1.0.0"}' >oci/oci-layout
	muster image import box oci
}

write_project() {
	install -m 0666 /dev/null $events
	cat >disk/db <<-'EOF'
		trap 'rm /tmp/ready; echo db stopped >>/disk/events; exit' TERM
		sleep 4
		nc -ll -p 5000 -e sh /disk/receive db &
		echo db ready >>/disk/events
		touch /tmp/ready
		wait
	EOF
	cat >disk/worker <<-'EOF'
		trap 'sleep 3; for to in db 192.0.2.2; do echo "$1" | nc -w 20 $to 5000; done; exit' USR1
		trap '' TERM
		echo "$1 started" >>/disk/events
		sleep 9999 &
		wait
	EOF
	cat >compose.yaml <<-'EOF'
		name: shop
		x-app: &app
		  image: minimal
		  volumes: [/srv/disk:/disk]
		  stop_grace_period: 1m
		  depends_on: {db: {condition: service_healthy}}
		  x-muster: {stable_for: 1s}
		services:
		  db:
		    <<: *app
		    command: sh /disk/db
		    depends_on: {}
		    healthcheck: {test: test -e /tmp/ready, interval: 2s, start_period: 3m}
		  tree: {<<: *app, command: sh /disk/worker tree, stop_signal: SIGUSR1}
		  box: {<<: *app, command: sh /disk/worker box, stop_signal: SIGUSR1, image: box}
		  deaf: {<<: *app, command: sh /disk/worker deaf, stop_grace_period: 2s}
	EOF
}

before_reboot() {
	install_surroundings
	install -D "$MUSTER" /usr/local/bin/muster
	cp "${MUSTER%/*}"/systemd/*.service $units
	echo MUSTER_ALLOW_HOST_PATH=/srv/disk >/etc/default/muster-agent
	printf '%s\n' MUSTER_DEFAULT_REGISTRY=none MUSTER_ACME_DIRECTORY=none >/etc/default/muster-server
	muster image build-minimal
	systemctl enable --quiet --now "${surroundings[@]}" muster-server muster-agent
	await is_healthy
	import_container_image
	write_project
	muster up --yes --wait
	await have_started
	muster instance launch --name extra --image minimal --wait
	muster service register unmanaged --instance extra --port 5000 # the plans for shutdown and boot leave it out

	: >$events
	systemctl stop muster-agent 'muster-shutdown-*'
	systemctl start muster-agent
	await systemctl --quiet is-active 'muster-shutdown-*'
	timeout 14 systemctl restart 'muster-net-*' # systemd would kill it after 15 s
	await muster exec shop/tree -- nslookup db.shop.internal
	[ ! -s $events ] # none of that has stopped an app
}

after_reboot() {
	await have_started
	cat $events
	for worker in tree box; do
		in_order "db got $worker" "other got $worker" 'db stopped' 'disk closed'
		# On a busy emulator, the database can need more than the minute that a boot waits.
		in_order 'db ready' "$worker started" ||
			{ systemd-detect-virt --container --quiet || journalctl -b -u muster-agent; } | grep 'starts before its dependencies'
	done
	muster instance terminate extra --wait
	muster down --yes # later tests need the machine without muster
	await test ! -e /run/muster-agent/shutdown-*.json
	systemctl disable --quiet --now "${surroundings[@]}" muster-server muster-agent
}

if [ "${1:-}" = rebooted ]; then
	after_reboot
else
	before_reboot
	exit 75
fi
