# The recorded cluster of 772964c, for record.sh: that of c8a43f7, with the instance parked, which is stopped and has
# files on its disk, and the service uploaded, whose files no app uses.

# The change log would be most of each database and backup.
export MUSTER_RETAIN_CHANGES=60
opens_path=(--acknowledge PATH_OPENED)

# A rehearsal counts rows with a script, and would wait minutes for the toy that stands in for the shell.
end_row_counts() {
	local pid
	for pid in $(find /sys/fs/cgroup -path "*/$prefix*" -name cgroup.procs -exec cat {} + | sort -u); do
		if grep -q 'Counts the rows' "/proc/$pid/cmdline"; then kill -9 "$pid"; fi
	done
}
while sleep 3; do end_row_counts || true; done 2>/dev/null &

extend_updates() {
	local pid
	muster instance launch --name parked --type NANO --image tiny --wait -- /bin/toy
	pid=$(graphql '{ instances(first: 100) { nodes { name pid } } }' |
		jq -e '.data.instances.nodes[] | select(.name == "parked").pid')
	[ -e "/proc/$pid/root/bin/toy" ] # the root of the instance, not of this machine
	echo 'written before the stop' >"/proc/$pid/root/srv/note"
	echo 'VERSION_ID=2' >>"/proc/$pid/root/usr/lib/os-release"
	muster instance stop parked --wait

	install -D "$here/testdata/toy" "$dir/upload/uploaded-toy"
	muster service deploy uploaded --type NANO --image tiny --upload "$dir/upload" --wait -- ./uploaded-toy
}

. "$set/../c8a43f7/scenario.sh"

# The tests recover from the newest backup of the server. The names have the time.
find "$dir/volume-backups" -name '*.backup' | sort | head -n -1 | xargs -r rm
