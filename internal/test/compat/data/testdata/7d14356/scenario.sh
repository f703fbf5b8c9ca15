# The recorded cluster of 7d14356, for record.sh: that of 9266684, with labelled services, of which a selector has put
# two into maintenance.

extend_labels() {
	local ttl=name=alive,kind=ttl,interval=24h
	register_external cache 127.0.0.21 --check $ttl --label team=shop --label rack=7
	register_external cache 127.0.0.22 --check $ttl --label team=shop --label rack=8
	register_external mail 127.0.0.23 --check $ttl --label team=office --label rack=7 --register none
	local name
	for name in cache@127.0.0.21 cache@127.0.0.22 mail; do
		muster service check $name alive ok
	done
	wait_for "the second cache is published" is_published 127.0.0.22
	muster service maintenance --label rack=7 --reason 'new switch' --for 48h
}

. "$set/../9266684/scenario.sh"
