# The recorded cluster of 3d51939, for record.sh: that of 7cbf217, with external services, a lease, a maintenance, an
# outage that has ended and one that lasts.

register_external() { muster service register "$1" --address "$2" --port 8000 "${@:3}"; }

is_published() { [[ $(muster registration query) == *"$1"* ]]; }

has_outage() { # group, whether it has ended
	graphql '{ serviceGroups { nodes { name uptime { outages { endedAt } } } } }' |
		jq -e "any(.data.serviceGroups.nodes[] | select(.name == \"$1\") | .uptime.outages[]; (.endedAt != null) == $2)"
}

extend_instances() {
	local ttl=name=alive,kind=ttl,interval=24h
	register_external unchecked 127.0.0.10
	register_external front 127.0.0.11 --check $ttl --register cluster=prod,protocol=http --node a
	register_external front 127.0.0.12 --check $ttl --register cluster=prod,protocol=http
	register_external lease 127.0.0.13 --check $ttl --remove-after 24h
	register_external recovered 127.0.0.14 --check $ttl
	register_external refusing 127.0.0.15 --check kind=http,path=/health,interval=2s
	local name
	for name in front@127.0.0.11 front@127.0.0.12 lease recovered; do
		muster service check $name alive ok
	done
	wait_for "recovered is published" is_published recovered
	muster service maintenance front@127.0.0.12 --reason 'new disk' --for 48h

	muster service check recovered alive critical
	wait_for "an outage begins" has_outage recovered false
	wait_for "another outage begins" has_outage refusing false
	muster service check recovered alive ok
	wait_for "the outage ends" has_outage recovered true
	wait_for "recovered is published again" is_published recovered
	extend_external
}

. "$set/../7cbf217/scenario.sh"
