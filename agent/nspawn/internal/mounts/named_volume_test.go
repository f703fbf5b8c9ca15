package mounts_test

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// becomeReplica makes the machine the first replica of a service in the project shop. Its image has VOLUME /data.
func (n *node) becomeReplica(service string, all ...string) {
	n.record.Spec.Project, n.record.Spec.App, n.record.Spec.Hostname = "shop", service, service+"-1"
	n.record.Spec.Volumes, n.record.Binds, n.record.ImageVolumes = nil, nil, []string{"/data"}
	for _, mount := range all {
		n.add(mount)
	}
}

func (n *node) startAgent(running ...machine.Machine) {
	mounts.NoteOlderImageVolumes(n.machine.State, running)
}

// wantMarked checks whether a volume has the sticky bit, which a replica sets on its added volumes that it leaves out.
func (n *node) wantMarked(volume string, want bool) {
	n.Helper()
	if got := n.shell("stat -c %a $V/"+volume) == "1755"; got != want {
		n.Errorf("%s is marked as left out: %t, want %t", volume, got, want)
	}
}

func TestResolve_NamedVolumeIsMountedInsideAnotherAlthoughItWasAdded(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	n := newNode(t, "true")
	n.becomeReplica("db", "shop.db-1-data:/data")
	n.want("shop.db-1-data:/data")
	n.shell("echo 1000 >$V/shop.db-1-data/rows")

	n.becomeReplica("db", "all:/srv", "shop.db-1-data:/srv/db")
	n.record.ImageVolumes = []string{"/srv/db"}
	n.shell("mkdir $V/all/db; echo 0 >$V/all/db/rows")

	n.want("all:/srv shop.db-1-data:/srv/db")
	n.want("all:/srv shop.db-1-data:/srv/db")
}

// Release 0.10.0 has left such a volume out, so the app's latest data is in the outer mount.
func TestResolve_NamedVolumeStaysOutIfAnOlderAgentHasHiddenIt(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	n := newNode(t, "true")
	n.becomeReplica("db", "all:/srv", "shop.db-1-srv-db:/srv/db")
	n.record.ImageVolumes = []string{"/srv/db"}
	n.shell("mkdir $V/all/db; echo new >$V/all/db/rows; echo old >$V/shop.db-1-srv-db/rows")
	n.check(unix.Setxattr(n.volumeDir("shop.db-1-srv-db"), "trusted.muster.position", []byte("hidden"), 0))

	n.want("all:/srv MOUNT_HIDDEN")
	n.want("all:/srv MOUNT_HIDDEN")
}

func TestResolve_ReportsAMountThatCoversItsOwnLink(t *testing.T) {
	const link = "mkdir data; ln -s . data/in; cp -P data/in $V/shop.app-1-data; "
	for name, c := range map[string]struct{ script, want string }{
		"with files":                   {writtenToRows, "rows:/data MOUNT_HIDDEN"},
		"after the app has begun anew": {writtenToRows + "mkdir $V/rows/in", "rows:/data MOUNT_HIDDEN"},
		"with a copy of the link":      {writtenToRows + "cp -P data/in $V/rows", "rows:/data"},
		"without files":                {"", "rows:/data"},
	} {
		t.Run(name, func(t *testing.T) { newReplica(t, link+c.script, "rows:/data/in").want(c.want) })
	}
}

func TestResolve_MarksNoVolumeOfAnotherService(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	for name, c := range map[string]struct {
		volume  string
		prepare func(n *node)
	}{
		"before its first start": {"shop.redis-1-data", func(n *node) {
			n.startAgent()
			n.becomeReplica("cache", "shop.redis-1-data:/data")
			n.startAgent()
		}},
		"running during the upgrade": {"shop.redis-1-data", func(n *node) {
			n.becomeReplica("cache", "shop.redis-1-data:/data")
			n.check(n.machine.Write("machine.json", n.record))
			n.startAgent(n.machine)
		}},
		"started since the upgrade": {"shop.redis-1-data", func(n *node) {
			n.becomeReplica("cache", "shop.redis-1-data:/data")
			n.startAgent()
			n.want("shop.redis-1-data:/data")
		}},
		"added for a service with a longer name": {"shop.redis-1-cache-1-data", func(n *node) {
			n.becomeReplica("redis-1-cache", "shop.redis-1-cache-1-data:/data")
			n.want("shop.redis-1-cache-1-data:/data")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "true")
			c.prepare(n)

			n.becomeReplica("redis", "rows:/data")
			n.want("rows:/data")

			n.wantMarked(c.volume, false)
		})
	}
}

func TestResolve_MarksTheVolumeOfAnEarlierImage(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	for name, runEarlierImage := range map[string]func(n *node){
		"under this agent": func(n *node) { n.want("shop.redis-1-data:/data") },
		"under release 0.10.0": func(n *node) {
			n.check(unix.Setxattr(n.volumeDir("shop.redis-1-data"), "trusted.muster.position", []byte("back"), 0))
		},
		"running during the upgrade": func(n *node) {
			n.check(n.machine.Write("machine.json", n.record))
			n.startAgent(n.machine)
		},
		"stopped during the upgrade": func(n *node) { n.startAgent() },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "true")
			n.becomeReplica("redis", "shop.redis-1-data:/data")
			runEarlierImage(n)

			n.becomeReplica("redis", "rows:/data")
			n.want("rows:/data")

			n.wantMarked("shop.redis-1-data", true)
		})
	}
}
