# The recorded cluster of 0976af8, for record.sh: that of 7d14356, with a service in two maintenances, two ephemeral
# instances, an app that has written to a bind mount, and a key that was rotated twice.

opens_path=(--acknowledge PATH_OPENED)

extend_ephemeral() {
	muster service maintenance mail --reason 'new certificate'

	local job=(--type NANO --image tiny --ephemeral --label pool=ci --stop-grace 1s)
	muster instance launch --name finished "${job[@]}" --attach -- /bin/toy 3 || [ $? -eq 3 ]
	muster instance launch --name working "${job[@]}" --max-lifetime 48h --wait -- /bin/toy

	mkdir "$dir/srv/media"
	muster deploy gallery --type NANO --image tiny --volume "$dir/srv/media:/srv" --stable-for 1s --drain-for 1s --wait -- /bin/toy

	muster key create pipeline --role VIEWER >/dev/null
	muster key rotate pipeline --overlap 48h >/dev/null
	muster key rotate pipeline --overlap 48h >/dev/null
}

. "$set/../7d14356/scenario.sh"
