# The recorded cluster of 9266684, for record.sh: that of 3186de8, with two exclusive apps. One has a volume, a forwarded
# port and a domain with a password.

extend_apps() {
	local app=(--type NANO --image tiny --exclusive --stable-for 1s --drain-for 1s --wait)
	echo ann:s3cr3t-of-ann >"$dir/users.txt"
	muster deploy ledger "${app[@]}" --volume ledger:/srv --port 80 --publish 8082 --check none \
		--host "ledger.internal,logins=$dir/users.txt" --skip-image-check "${opens_path[@]}" -- /bin/toy
	echo 'a row' >"$dir/agent/volumes/ledger/rows"
	muster deploy singleton "${app[@]}" -- /bin/toy
}

. "$set/../3186de8/scenario.sh"
