#!/usr/bin/env bash
# Puts etcd, nats-server and Consul into bin, and measures bin/muster beside them and podman. Arguments are flags of
# internal/test/bench/peers, such as -jobs=heartbeat -connections=64. With -systems none, it measures only containers.
set -euo pipefail
cd "$(dirname "$0")/../.."
bin=$PWD/bin
internal/build/setup.sh run podman runc iptables docker-registry

if [[ " $* " != *" -systems"[\ =]"none "* ]]; then
	go -C internal/test/bench/peers build -o "$bin/etcd" go.etcd.io/etcd/server/v3
	go -C internal/test/bench/peers build -o "$bin/nats-server" github.com/nats-io/nats-server/v2
fi
internal/build/conda.sh consul
ln -sf "$(command -v consul || echo "${XDG_CACHE_HOME:-$HOME/.cache}/muster-build/consul/bin/consul")" "$bin/consul"
go -C internal/test/bench/peers build -o "$bin/peers" .
ulimit -n 16384 # muster gives half of them to subscribers, which is enough for the default of -watchers
exec "$bin/peers" -bin "$bin" "$@"
