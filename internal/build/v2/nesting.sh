#!/usr/bin/env bash
# For run.sh and TestNesting_Docker: Debian's Docker in a persistent instance.
# It needs the binary in $MUSTER, and the result of docker.sh in $DOCKER or in /v2/docker.
set -euxo pipefail
if [ -n "$(ip route show default)" ]; then
	echo "this needs a machine without a route out, because Docker falls back to public resolvers" >&2
	exit 2
fi
data=$(mktemp -d /var/tmp/muster-nesting.XXXXXX)
cd "$data"
mkdir -p dev/agent/images/docker
mount --bind -o ro "${DOCKER:-/v2/docker}" dev/agent/images/docker
export MUSTER_RUN_DIR=$data/run HOME=$data MUSTER_TIMEOUT=5m
"$MUSTER" dev --data-dir dev --ephemeral --cgroup-prefix "nesting$$" --default-registry none --acme-directory none \
	>log 2>&1 &
finish() {
	[ $? = 0 ] || { tail -n 30 log && inside 'journalctl -n 60'; } || true
	jobs -p | xargs kill
	wait
	umount dev/agent/images/docker
	rm -rf "$data"
}
trap finish EXIT
instance() { "$MUSTER" instance "$@" --wait --wait-timeout 20m; }
inside() { "$MUSTER" exec dev -- sh -ec "$1"; }
serves() { [ "$(curl -fsS --retry 60 --retry-delay 2 --retry-all-errors http://127.0.0.1:8080/page)" = built ]; }
until "$MUSTER" node list 2>/dev/null | grep ' HEALTHY'; do
	kill -0 $!
	sleep 1
done
systemd-nspawn --version | sed 1q

instance launch --persistent --image docker --name dev --memory 1G --cpus 2 --nesting
inside 'mkdir -p /srv/base/bin; cd /srv/base; cp /bin/busybox bin; ln -s busybox bin/sh; touch deleted
tar -c . | docker import - base
printf "FROM base\nRUN rm /deleted; echo built >/page\n" | docker build -t web -
docker run -d --name web --restart always --stop-signal KILL --memory 64m -p 80:80 web busybox httpd -f'
[ "$(inside 'docker info -f {{.Driver}}')" = overlay2 ]
"$MUSTER" service register web --instance dev --port 80 --publish 8080 --wait --wait-timeout 10m
serves
[ "$(inside 'docker exec web busybox grep ^nameserver /etc/resolv.conf')" = 'nameserver 192.0.0.11' ]
inside 'docker exec web busybox nslookup -type=a web.internal
docker network create own; docker run --rm --network own web busybox nslookup -type=a web.internal'
if [ "$(stat -fc %T /sys/fs/cgroup)" = cgroup2fs ]; then
	[ "$(inside 'docker exec web busybox cat /sys/fs/cgroup/memory.max')" = $((64 << 20)) ]
fi

instance restart dev
serves

# A change of the setting waits for the next start.
"$MUSTER" instance update dev --nesting=false
inside 'docker run --rm web busybox test ! -e /deleted; docker rm -f web'
instance restart dev
inside 'docker image inspect -f {{.Id}} web; ! docker run --rm --network none web busybox true'
