# The recorded cluster of 0892b60, for record.sh: that of 7cbf217, with a clone, a volume that two instances mount, and
# registered services in each state of health.

launch_persistent() {
	muster instance launch --persistent --type NANO --image tiny --stop-grace 1s --wait --name "$@" -- /bin/toy
}

is_published() { [[ $(muster registration query) == *"$1"* ]]; }

extend_instances() {
	launch_persistent origin --volume work:/work
	echo 'before the clone' >"$dir/agent/volumes/work/note"
	muster instance clone origin twin --wait
	echo 'after the clone' >>"$dir/agent/volumes/work/note"

	launch_persistent left --volume common:/common
	launch_persistent right --volume common:/common
	echo 'of both' >"$dir/agent/volumes/common/note"

	local name port=4000
	for name in passing failing silent; do
		port=$((port + 1))
		muster service register $name --instance origin --port $port --check name=alive,kind=ttl,interval=24h \
			--register cluster=prod,protocol=http
	done
	muster service update passing --port 4000
	muster service check passing alive ok
	muster service check failing alive critical
	wait_for "passing is published" is_published passing
}

. "$set/../7cbf217/scenario.sh"
