# The recorded cluster of f542515, for record.sh: that of e1b7151 with Compose projects, hosts, secrets, jobs and alerts.
# The single server encrypts only its secrets, and the three servers all that they can.

extend_single_server() {
	mkdir -p "$dir"/sources/{blog/{data,themes,html},gone/data}
	cp "$set/blog.yaml" "$dir/sources/blog/compose.yaml"
	cd "$dir/sources/blog"
	printf 'rows\0' >data/app.db
	echo one | tee data/config.yml themes/dark.css html/index.html app.conf ../gone/data/row
	printf s3cr3t-of-a-file >token
	printf s3cr3t-former | "$program" secret set blog/password
	muster up --wait

	# The toy can't write, so this writes through the mounts of its process.
	local pid
	pid=$(graphql '{ app(id: "blog/page") { services { pid } } }' | jq -e '.data.app.services[0].pid')
	printf 'written\0' | tee -a "/proc/$pid/root/data/app.db" >"/proc/$pid/root/data/app.db-wal"

	echo two >data/config.yml
	muster up --wait --host page=pinned.internal,port=80 "${opens_path[@]}"
	MODE=undone muster up --wait
	muster project rollback blog --wait
	printf s3cr3t-password | "$program" secret set blog/password --wait
	muster project allow blog shop
	muster job run blog/clean
	muster job create blog/failing --image layered --schedule '0 3 29 2 *' --env MODE=job --secret password -- /bin/toy 3
	muster job run blog/failing || true

	cd ../gone
	echo 'services: {old: {image: layered, volumes: ["./data:/data"], x-muster: {stable_for: 1s, drain_for: 1s}}}' >compose.yaml
	muster up --wait
	muster down --wait
	cd "$dir"

	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=own.example \
		-addext subjectAltName=DNS:own.example -keyout own.key -out own.crt
	muster cert add own.crt own.key
	muster alert add hook http://127.71.51.9:19000/t0k3n --after 24h
	muster alert silence app/shop/web --for 700h --reason maintenance
	extend_projects
}

extend_three_servers() {
	muster encryption enable
	echo example >"$dir/passphrase"
	muster backup create "$dir/encrypted.backup" --images --passphrase-file "$dir/passphrase"
}

. "$set/../e1b7151/scenario.sh"
packed+=(encrypted.backup sources)
