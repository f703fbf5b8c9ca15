package mounts_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/agent/nspawn/internal/seedmark"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const addedVolume = "shop.app-1-data"

func (n *node) volumeDir(name string) string { return filepath.Join(n.machine.State, "volumes", name) }

// seed gives a volume one file of an earlier image, and marks it as the agent does.
func (n *node) seed(name, file string) {
	n.shell("f=$V/" + name + "/" + file + "; mkdir -p ${f%/*}; echo earlier >$f; touch -d @1000 $f")
	volume, err := os.OpenRoot(n.volumeDir(name))
	n.check(err)
	defer volume.Close()
	n.check(seedmark.Write(n.Context(), seedmark.FileOf(n.machine.State, name), volume, "earlier"))
	time.Sleep(20 * time.Millisecond) // the clock of files is coarse
}

// move gives all files new inodes, and leaves the marks of the node behind.
func (n *node) move() { n.shell("cp -a $V $V.new; rm -rf $V $V/../seeds; mv $V.new $V") }

func (n *node) wantMessage(part string) {
	n.Helper()
	plan, err := n.resolve()
	n.check(err)
	if len(plan.Problems) == 0 || !strings.Contains(plan.Problems[0].Message, part) {
		n.Errorf("got %+v, want %q", plan.Problems, part)
	}
}

func TestResolve_TakesNoFileOfAnEarlierImageForData(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	for name, c := range map[string]struct{ seeded, script, want string }{
		"in the owner's volume": {"rows", writtenToAdded, "shop.app-1-data:/data MOUNT_HIDDEN"},
		"in the added volume":   {addedVolume, writtenToRows, "rows:/data"},
		"unless it is changed":  {addedVolume, writtenToRows + ": >$V/shop.app-1-data/README", "rows:/data MOUNT_HIDDEN"},
		"unless others are new": {"rows", writtenToRows + writtenToAdded, "rows:/data MOUNT_HIDDEN"},
	} {
		for when, isMoved := range map[string]bool{"": false, ", after a move": true} {
			t.Run(name+when, func(t *testing.T) {
				n := newReplica(t, "true", "rows:/app/data")
				n.seed(c.seeded, "README")
				n.want("rows:/app/data shop.app-1-data:/data")
				n.shell("rm -rf app; " + linked + c.script)
				if isMoved {
					n.move()
				}
				n.want(c.want)
			})
		}
	}
}

func TestResolve_ReportsNoCoveredFileOfAnEarlierImage(t *testing.T) {
	const (
		quiet   = "data:/data up:/data/files/up"
		alarm   = quiet + " MOUNT_HIDDEN"
		beside  = "echo 1 >$V/data/files/log; "
		inImage = "echo present >data/files/up/README; "
	)
	for name, c := range map[string]struct {
		script, want string
		isMoved      bool
	}{
		"in an unchanged volume":   {want: quiet},
		"beside files of the app":  {script: beside, want: quiet},
		"after a move":             {script: beside + inImage, isMoved: true, want: quiet},
		"that the app has changed": {script: inImage + "echo 1 >$V/data/files/up/README", want: alarm},
		"beside an unpacked file":  {script: "touch -d @1000 $V/data/files/up/photo", want: alarm},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, linked+"mkdir -p data/files/up", "data:/data", "up:/app/data/files/up")
			n.check(mounts.RecordOlder(n.machine.State, nil, nil))
			n.seed("data", "files/up/README")
			n.shell(c.script)
			if c.isMoved {
				n.move()
			}
			n.want(c.want)
		})
	}
}

func TestResolve_ReportsNoCoveredFileThatAnOlderAgentHasSeeded(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	n := newNode(t, linked+"mkdir -p data/files/up; : >data/files/up/README", "data:/data", "up:/app/data/files/up")
	n.check(mounts.RecordOlder(n.machine.State, nil, nil))
	n.seed("data", "files/up/README")
	const originWithoutTime = `{"image":"earlier","entries":3,"bytes":8,"checksum":"0"}`
	n.check(unix.Setxattr(n.volumeDir("data"), "trusted.muster.seed", []byte(originWithoutTime), 0))
	n.shell("echo 1 >$V/data/files/log")
	n.want("data:/data up:/data/files/up")
	n.move()
	n.want("data:/data up:/data/files/up")
}

func TestResolve_KeepsThePositionInACopyWithoutAttributes(t *testing.T) {
	n := newReplica(t, linked+writtenToRows, "rows:/app/data")
	n.want("rows:/data")
	n.shell(writtenToAdded + "cp -r --preserve=mode $V $V.new; rm -r $V; mv $V.new $V")
	n.want("rows:/data MOUNT_HIDDEN")
	n.wantMessage("To run it on those, mount the volume rows at another path")

	n.shell("rm app/data")
	n.want("rows:/app/data shop.app-1-data:/data")
	if mode := n.shell("stat -c %a $V/" + addedVolume); mode != "755" {
		t.Errorf("the app sees the mode %s, want 755", mode)
	}
}

func TestResolve_AdmitsAGuess(t *testing.T) {
	n := newReplica(t, linked+writtenToRows+writtenToAdded, "rows:/app/data")
	n.wantMessage("muster cannot tell")
	n.check(n.machine.Write("machine.json", n.record))
	mounts.NoteOlderImageVolumes(n.machine.State, []machine.Machine{n.machine})
	n.wantMessage("muster cannot tell")
}

func TestResolve_LeavesThePositionOfAKeptVolume(t *testing.T) {
	n := newReplica(t, linked+writtenToAdded, "rows:/app/data")
	n.want("shop.app-1-data:/data MOUNT_HIDDEN")
	n.shell("cd $V; mv shop.app-1-data shop.app-1-data.kept-20260102-7; mkdir shop.app-1-data; " + writtenToRows)
	n.want("rows:/data")
	n.shell("cd $V; rmdir shop.app-1-data; mv shop.app-1-data.kept-* shop.app-1-data")
	n.want("shop.app-1-data:/data MOUNT_HIDDEN")
}

func TestResolve_RunsATestRestoreOnTheVolumeOfItsApp(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	const first, second = "muster-ac73e7-job-3-1", "muster-ac73e7-job-3-2"
	for name, c := range map[string]struct{ position, script, want string }{
		"the owner's":            {"back", "", first + ":/data"},
		"the added one":          {"front", ": >$V/" + second + "/db", second + ":/data MOUNT_HIDDEN"},
		"that of an older agent": {"", "", second + ":/data MOUNT_HIDDEN"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, linked+": >$V/"+first+"/db; "+c.script, first+":/app/data", second+":/data")
			n.record.Spec.Hostname, n.record.ImageVolumes = "app-verify", []string{"/data"}
			if c.position != "" {
				n.check(unix.Setxattr(n.volumeDir(second), "trusted.muster.position", []byte(c.position), 0))
			}
			n.want(c.want)
		})
	}
}
