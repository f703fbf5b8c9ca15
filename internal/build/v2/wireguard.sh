#!/bin/bash
# A script for run.sh: TestPaths with the kernel's WireGuard. FILES must contain e2e.test.
set -euo pipefail

# An agent that launches directly needs a cgroup of its own.
mkdir -p /var/tmp/apart
cat >/var/tmp/apart/muster <<END
#!/bin/sh -e
if [ "\$1" = agent ]; then
	mkdir /sys/fs/cgroup/agent\$\$
	echo 0 >/sys/fs/cgroup/agent\$\$/cgroup.procs
fi
exec $MUSTER "\$@"
END
chmod +x /var/tmp/apart/muster
TEST_PROGRAM=/var/tmp/apart/muster /v2/files/e2e.test -test.v -test.run='^TestPaths$' | tee /tmp/paths.log
grep -q 'has 0 processes with wireguard-go' /tmp/paths.log
