# The recorded cluster of 7cbf217, for record.sh: the persistent instance dev, with a volume, a service and a backup.
# It is small, and has none of the apps and projects of the earlier ones.

export MUSTER_DEFAULT_REGISTRY=none
mkdir "$dir/volume-backups"
server --unhealthy-after 10m --prune-after 20m --volume-backup-to "$dir/volume-backups"
agent --id a --cpus 8 --join "$(muster token create -o json 2>/dev/null | jq -r .text)@127.0.0.1"
wait_for "node a joins" node_is a HEALTHY
muster image import tiny "$dir/image"
for request in "$here"/testdata/requests/*.json; do
	ask "$(cat "$request")" | tee -a /dev/stderr | grep -q '"id"'
done

muster instance launch --persistent --name dev --type NANO --image tiny --volume home:/home --restart always \
	--stop-grace 1s --wait -- /bin/toy
muster instance update dev --label owner=ann
muster service register site --instance dev --port 80 --publish 8081
muster service remove site --wait
muster service register site --instance dev --port 3000 --publish 8081
echo 'in the backup' >"$dir/agent/volumes/dev.root/srv/note"
muster volume key create >/dev/null
muster volume backup dev.root
echo 'after the backup' >>"$dir/agent/volumes/dev.root/srv/note"
muster instance restart dev --wait
extend_instances
extend_apps
extend_labels
extend_ephemeral

is_quiet() { graphql '{ volumeJobs(first: 100) { nodes { endedAt } } }' | jq -e 'all(.data.volumeJobs.nodes[]; .endedAt)'; }
stays_quiet() { for _ in $(seq 12); do is_quiet && sleep 1 || return 1; done; }
wait_for "the backups end" stays_quiet
end $agent
end $server
# A server takes a database in another file for a restored one. The tests open this one as the original.
sqlite3 "$dir/server/muster.db" "UPDATE counter SET file = ''"
packed+=(volume-backups)
