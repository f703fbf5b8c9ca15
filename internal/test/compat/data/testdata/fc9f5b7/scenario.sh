# The recorded cluster of fc9f5b7, for record.sh: nodes, instances, services and keys in every status.

# A node whose agent is this script: its instances stay in the status that it reports.
hollow() { # name
	local answer
	node_key=$(graphql "mutation { createAccessKey(input: {name: \"agent-$1\", role: NODE, scope: {nodes: [\"$1\"]}}) { text } }" | jq -r .data.createAccessKey.text)
	answer=$(graphql "mutation { registerNode(input: {id: \"$1\", hostname: \"$1.example\", addr: \"127.0.0.9\", port: 8080,
		cpuCount: 8, memoryMb: 4000, labels: {zone: \"b\", disk: \"ssd\"}, incarnation: 3, version: \"0\", bootId: \"boot\", birthToken: \"born-$1\",
		images: [\"tiny\"], volumes: [\"old\", \"older\"], hostPaths: [\"/srv\"], diskLimits: true}) { node { uid } server { epoch } } }" "$node_key")
	grep -q '"uid"' <<<"$answer" || { echo "$answer" >&2; exit 1; }
	uid=$(jq -r .data.registerNode.node.uid <<<"$answer") epoch=$(jq -r .data.registerNode.server.epoch <<<"$answer")
	(while sleep 0.5; do graphql "mutation { heartbeat(input: {uid: \"$uid\", incarnation: 3}) { epoch } }" "$node_key" || true; done >/dev/null 2>&1) &
	beats=$!
}
report() { # instances, as GraphQL
	graphql "mutation { reportInstances(input: {uid: \"$uid\", incarnation: 3, sequence: 1, epoch: \"$epoch\", appliedRevision: 0, instances: [$1]}) { revision } }" "$node_key" | grep -q '"revision"'
}

server

# Two nodes fall silent together, so that the brake has held.
brakes() { [[ $(muster cluster health) == *BRAKE* ]]; }
for node in first second; do
	hollow $node
	kill $beats
done
wait_for "the brake holds" brakes
muster brake release >/dev/null
for node in first second; do muster node remove $node >/dev/null; done

agent --id a --join "$(muster token create --label rack=1 -o json 2>/dev/null | jq -r .text)@127.0.0.1"
wait_for "node a joins" node_is a HEALTHY
muster image import tiny "$dir/image"
for request in "$here"/testdata/requests/*.json; do
	ask "$(cat "$request")" | tee /dev/stderr | grep -q '"id"'
done
graphql 'mutation { reportCheck(input: {serviceId: "svc-4", check: "says-so", status: OK, output: "fine"}) { service { id } } }' | grep -q svc-4

launch() { # node, name, arguments...: prints the id
	local node=$1 name=$2
	shift 2
	muster instance launch -o json --type NANO --image tiny --node "$node" --name "$name" "$@" | jq -r .id
}
stopped=$(launch a stopped --wait)
muster instance stop "$stopped" --wait >/dev/null
failed=$(launch a failed -- /bin/toy 3)
restarted=$(launch a restarted --wait)
muster instance restart "$restarted" --wait >/dev/null
gone=$(launch a gone --wait)
muster instance terminate "$gone" --wait >/dev/null
muster instance launch --type LARGE --image tiny --name pending --selector zone=nowhere --queue >/dev/null
wait_for "$failed fails" instance_is "$failed" FAILED
service() { muster service deploy -o json "$@" | jq -r .id; }
ends=$(service ends --instance "$restarted" --restart never -- /bin/toy 4)
halted=$(service halted --instance "$restarted" --wait -- /bin/toy)
muster service stop "$halted" --wait >/dev/null
removed=$(service removed --instance "$restarted" --wait -- /bin/toy)
muster service remove "$removed" --wait >/dev/null
wait_for "$ends fails" service_is "$ends" FAILED

# Nodes in the other statuses, and instances that they say nothing new of.
machine() { # id, status
	local name
	name=$(muster instance show "$1" -o json | jq -r .machine)
	echo "{machine: \"$name\", epoch: \"$epoch\", id: \"$1\", generation: 1, status: $2, pid: 77, addr: \"10.213.9.9\", cpuLimit: 25, memLimitMb: 128, baseImage: \"tiny\", output: \"up\"}"
}
hollow pruned
wanders=$(launch pruned wanders)
report "$(machine "$wanders" RUNNING)"
pruned=$beats
hollow removed
lost=$(launch removed lost)
service lost --instance "$lost" -- /bin/toy >/dev/null
report "$(machine "$lost" RUNNING)"
kill $beats
muster node remove removed >/dev/null
hollow b
launch b provisioning >/dev/null
stopping=$(launch b stopping)
terminating=$(launch b terminating)
report "$(machine "$stopping" RUNNING), $(machine "$terminating" RUNNING),
	{machine: \"elsewhere-i-7-2\", epoch: \"elsewhere\", id: \"i-7\", generation: 2, status: RUNNING, pid: 78, cpuLimit: 50, memLimitMb: 256, baseImage: \"other\"}"
muster instance stop "$stopping" >/dev/null
muster instance terminate "$terminating" >/dev/null
kill $pruned
muster volume remove old --node b >/dev/null
muster node label b zone=c disk- >/dev/null
muster node cordon b --reason "new memory" >/dev/null
wait_for "a node is pruned" instance_is "$wanders" LOST
muster node drain b --deadline 10m --reason "it moves" >/dev/null

graphql 'mutation { register(input: {cluster: "other-a", protocol: "smtp", service: "mail", address: "192.0.2.9", port: 25, priority: 7, annotations: {tls: "", rack: "1"}}) { revision } }' | grep -q revision
graphql 'mutation { createJoinToken(input: {ttl: "24h", uses: 5, role: SERVICE, labels: {zone: "d"}}) { revision } }' | grep -q revision
key() { # name: makes a key and prints its id
	graphql "mutation { createAccessKey(input: {name: \"$1\", role: OPERATOR}) { accessKey { id } } }" | jq -r .data.createAccessKey.accessKey.id
}
graphql "mutation { rotateAccessKey(input: {id: \"$(key rotated)\", overlap: \"700h\"}) { revision } }" | grep -q revision
graphql "mutation { revokeAccessKey(input: {id: \"$(key revoked)\"}) { revision } }" | grep -q revision
graphql '{ joinTokens { id } }' "$node_key" | grep -q FORBIDDEN
code=$(graphql 'mutation { createSignIn(input: {}) { path } }' | jq -r .data.createSignIn.path)
code=${code##*#}
curl -sSk https://127.0.0.1:9000/sign-in -H 'Content-Type: application/json' -d "{\"code\": \"$code\"}" | grep -q '"key"'
hollow unhealthy
kill $beats
wait_for "a node is UNHEALTHY" node_is unhealthy UNHEALTHY

end $agent
end $server
