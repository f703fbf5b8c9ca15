package mounts_test

import (
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const (
	// site is an image, and the volume that was seeded from it.
	site    = "mkdir -p www/up; echo image >www/up/a; ln -s a www/up/l; ln -s /www app; cp -R www/up $V/www; "
	visible = "www:/www up:/www/up"
	leftOut = "www:/www MOUNT_HIDDEN"
	// covering is a visible mount over files of the app.
	covering = visible + " MOUNT_HIDDEN"
)

// upgrade starts the first newer agent, which finds the machine's record.
func (n *node) upgrade() {
	n.check(n.machine.Write("machine.json", n.record))
	n.check(mounts.RecordOlder(n.machine.State, []machine.Machine{n.machine}, []string{"www", "up"}))
}

func TestResolve_LeavesOutAHiddenMountOverFilesOfTheApp(t *testing.T) {
	for name, c := range map[string]struct{ written, want string }{
		"nothing":            {"true", visible},
		"a deletion":         {"rm a", visible},
		"an empty directory": {"mkdir cache", visible},
		"a new file":         {"mkdir d; : >d/b", leftOut},
		"a changed file":     {"echo other >a", leftOut},
		"a changed link":     {"ln -sf b l", leftOut},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, site+"cd $V/www/up; "+c.written, "www:/www", "up:/app/up")
			n.upgrade()
			n.want(c.want)
			n.want(c.want)
		})
	}
}

func TestResolve_NeedsAnOlderAgentToLeaveOutAMount(t *testing.T) {
	tier.Require(t, tier.Quick, tier.Root)
	const written = site + "echo mine >$V/www/up/b; "
	start := func(t *testing.T, script string) *node { return newNode(t, script, "www:/www", "up:/app/up") }
	t.Run("a new node", func(t *testing.T) {
		n := start(t, written)
		n.check(mounts.RecordOlder(n.machine.State, nil, nil))
		n.upgrade() // only the first call counts
		n.want(covering)
	})
	t.Run("a mount that is added later", func(t *testing.T) {
		n := newNode(t, written, "www:/www")
		n.check(n.machine.Write("machine.json", n.record))
		n.check(mounts.RecordOlder(n.machine.State, []machine.Machine{n.machine}, []string{"www"}))
		n.add("up:/app/up")
		n.want(covering)
	})
	t.Run("a link that comes with a later image", func(t *testing.T) {
		n := start(t, written+"rm app")
		n.upgrade()
		n.shell("ln -s /www app")
		n.want(covering)
	})
	t.Run("a mount that has been visible", func(t *testing.T) {
		n := start(t, site)
		n.upgrade()
		n.want(visible)
		n.shell("echo mine >$V/www/up/b")
		n.want(covering)
	})
	for script, want := range map[string]string{written: leftOut, written + ": >$V/up/photo": covering} {
		t.Run("a stopped app", func(t *testing.T) {
			n := start(t, script)
			n.check(mounts.RecordOlder(n.machine.State, nil, []string{"www", "up"}))
			n.want(want)
		})
	}
	t.Run("an older agent that still runs", func(t *testing.T) { start(t, written).want(leftOut) })
}

func TestResolve_LeavesOutTheMountsInAHiddenOne(t *testing.T) {
	tier.Require(t, tier.Quick, tier.Root)
	n := newNode(t, site+"mkdir $V/www/up/in; : >$V/www/up/in/b", "www:/www", "up:/app/up", "in:/app/up/in")
	n.upgrade()
	n.want(leftOut)
}

func TestResolve_AHiddenMountStaysOutOnAnotherNode(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	first := newNode(t, site+"echo mine >$V/www/up/b", "www:/www", "up:/app/up")
	first.upgrade()
	moved := newNode(t, site+"rm -r $V/www; cp -a "+first.machine.State+"/volumes/www $V/", "www:/www", "up:/app/up")
	moved.check(mounts.RecordOlder(moved.machine.State, nil, nil))
	moved.want(leftOut)
	moved.shell("mv $V/www/up $V/www/up.old")
	moved.want(visible)
	moved.shell("mkdir -p $V/www/up; echo later >$V/www/up/b")
	moved.want(covering)
}
