#!/bin/bash
# What runs in the virtual machine, as a service; its output is the console's.
shopt -s nullglob
tests='' launchers='' status=0 resume=''
# shellcheck source=/dev/null
. /v2/settings
if ! mkdir /v2/booted; then
	echo "== the machine has crashed"
	systemctl poweroff --force --force
fi
sync
echo "== kernel $(uname -r); /sys/fs/cgroup is $(stat -fc %T /sys/fs/cgroup) with $(cat /sys/fs/cgroup/cgroup.controllers); process 1 is $(cat /proc/1/comm) $(systemctl --version | sed -n '1s/systemd //p')"
run() { # name, command
	local name=$1 began=$SECONDS result=0
	shift
	echo "== $name"
	systemd-run --quiet --wait --pipe --collect --property=Delegate=yes --setenv=MUSTER_TEST_NETNS=1 --setenv=HOME=/root "$@" || result=$?
	echo "== $name: $((SECONDS - began)) s, exit $result"
	if [ $result -eq 75 ]; then
		echo "status=$status resume=rebooted" >>/v2/settings
		rmdir /v2/booted
		exec systemctl reboot
	fi
	[ $result -eq 0 ] || status=1
}
for script in /v2/scripts/*; do
	run "${script##*/}" --setenv=MUSTER=/v2/muster "$script" ${resume:+"$resume"}
	resume=
	rm "$script" # or it would run again after a reboot
	for bridge in $(ip -brief link show type bridge | cut -d' ' -f1); do # the next script needs its subnet
		ip link delete "$bridge"
	done
done
if [ -n "$tests" ]; then
	run "cgroups" /v2/cgroup.test -test.v -test.run='OnThisHost|V2'
	for launcher in $launchers; do
		skip=TestSurvive_SupervisorKilled # systemd ends a unit whose supervisor is killed
		[ "$launcher" = systemd ] || skip=
		run "launcher $launcher" --setenv=MUSTER_TEST_LAUNCHER="$launcher" \
			/v2/nspawn.test -test.v -test.timeout=40m -test.run="$tests" -test.skip="$skip"
	done
fi
[ $status -ne 0 ] || echo "== all passed"
sync
systemctl poweroff --force --force
