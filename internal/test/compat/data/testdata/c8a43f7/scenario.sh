# The recorded cluster of c8a43f7, for record.sh: that of f542515 after `muster backup setup`, with the project wiki.
# That has a key, variables, undo points, a copy, rehearsals and a followed tag. The single server is in its undo.

push_image() { # version; moves the tag wiki:latest in the registry of the scenario
	local repository=$dir/registry/v2/wiki config digest file
	mkdir -p "$repository"/{blobs,manifests}
	config=$(jq --arg version "$1" '{architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: map(.digest)},
		config: {Cmd: ["/bin/toy"], Env: ["VERSION=" + $version]}}' <<<"$layers" | blob config.v1+json)
	jq -n --argjson config "$config" --argjson layers "$layers" \
		'{schemaVersion: 2, mediaType: "application/vnd.oci.image.manifest.v1+json", $config, $layers}' \
		>"$repository/manifests/latest"
	digest=$(sha256sum <"$repository/manifests/latest" | cut -c 1-64)
	cp "$repository/manifests/latest" "$repository/manifests/sha256:$digest"
	for file in "$dir"/oci/blobs/sha256/*; do cp "$file" "$repository/blobs/sha256:${file##*/}"; done
}

is_quiet() {
	graphql '{ volumeJobs(first: 100) { nodes { endedAt } } backupStatus { activity } projects { nodes { copy { purpose } } } }' |
		jq -e '.data | all(.volumeJobs.nodes[]; .endedAt) and .backupStatus.activity == "" and
			all(.projects.nodes[]; .copy == null or .copy.purpose == "REQUESTED")'
}

# One job may follow another, and the tests need a server that has nothing left to begin.
stays_quiet() { for _ in $(seq 12); do is_quiet && sleep 1 || return 1; done; }

extend_projects() {
	local page=$dir/agent/volumes/wiki.pages/page
	mkdir "$dir/sources/wiki"
	cd "$dir/sources/wiki"
	cp "$set/wiki.yaml" compose.yaml
	push_image 1
	echo TOKEN=s3cr3t-variable | "$program" project env set wiki --file -
	muster up --wait
	echo 'of version 1' >"$page"
	(umask 077 && muster key create pipeline --project wiki --grant port=2222 --grant registry=127.0.0.1:5000 >"$dir/wiki.key")
	muster backup setup "$dir/volume-backups" | awk '$1 == "key:" { print $2 }' >"$dir/backup.key"
	wait_for "the test restores end" stays_quiet

	MIGRATION=3 muster up --rehearse --wait || [ $? = 7 ]
	MIGRATION=00 muster up --rehearse --wait
	echo 'of version 2' >"$page"
	muster project follow wiki --schedule '0 4 29 2 *' --time-zone Europe/Berlin --apply
	push_image 2
	muster project follow wiki --now --apply
	echo 'of version 3' >"$page"
	muster project copy wiki try --for 100h
	echo LATER=s3cr3t-unused | "$program" project env set wiki --file -
	extend_updates
	muster backup setup "$dir/volume-backups" >/dev/null
	wait_for "the backups end" stays_quiet
	cd "$dir"
}

extend_without_agent() {
	muster project rollback wiki --with-data --yes --wait=false
}

install -m 755 "$set/listener" "$dir/image/bin"
. "$set/../f542515/scenario.sh"
packed+=(backup.key wiki.key)
