package volumes_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/internal/backup/snapshot"
	"github.com/muster-cloud/muster/internal/protocol/mailbox"
	"github.com/muster-cloud/muster/internal/test/snapshottest"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
	"github.com/muster-cloud/muster/model"
)

const (
	dataID  = "vol-aaaaaaaaaaaaaaaa"
	otherID = "vol-bbbbbbbbbbbbbbbb"
)

// node stands for all that surrounds a Part: agent, driver and server. Its volumes are real directories. It begins with
// the volume data, whose file rows has the text "live".
type node struct {
	volumes.Node
	driver.Driver
	t        *testing.T
	part     *volumes.Part
	dir      string
	desired  model.Assignments
	machines []driver.Status
	place    snapshottest.Place
	relay    mailbox.Box
	// pause and resume are called when a writer is paused and resumed.
	pause, resume func() error
}

func onNode(t *testing.T, test func(*node)) {
	synctest.Test(t, func(t *testing.T) {
		succeed := func() error { return nil }
		n := &node{t: t, dir: t.TempDir(), pause: succeed, resume: succeed}
		n.part = volumes.New(n, volumes.Options{
			StateDir: t.TempDir(),
			Driver:   n,
			Registry: n,
			Logger:   slog.New(slog.DiscardHandler),
		})
		n.create("data", dataID, "live")
		n.desired.Volumes = []*model.VolumeAssignment{{Name: "data", ID: dataID}}
		test(n)
	})
}

func (n *node) Assignments() (*model.Assignments, time.Time) { return &n.desired, time.Now() }
func (*node) AcceptedReport() *model.ReportInstancesInput    { return nil }
func (*node) Launches() []*model.Assignment                  { return nil }
func (*node) Wants(string) bool                              { return true }
func (*node) Interval() time.Duration                        { return time.Hour }
func (*node) TriggerFetch()                                  {}
func (*node) TriggerReport()                                 {}

func (n *node) List(context.Context) ([]driver.Status, error) { return n.machines, nil }
func (n *node) VolumesDir() (string, error)                   { return n.dir, nil }
func (*node) HostPaths() []string                             { return nil }

func (n *node) Volumes(context.Context) (names []string, err error) {
	entries, err := os.ReadDir(n.dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (n *node) RemoveVolume(_ context.Context, name string) error { return os.RemoveAll(n.path(name)) }

func (n *node) RenameVolume(_ context.Context, from, to string) error {
	return os.Rename(n.path(from), n.path(to))
}

func (n *node) Pause(context.Context, string, time.Duration) (func() error, error) {
	return n.resume, n.pause()
}

func (n *node) OpenRepositories(_, _ string) (snapshot.Session, error) {
	return n.place.Open(func(context.Context, string, snapshottest.Access) error { return nil }), nil
}

func (n *node) RelayVolumeCopy(ctx context.Context, job string, message []byte) ([]byte, error) {
	if job == string(model.SendTask) {
		return n.relay.Answer(ctx, message)
	}
	return n.relay.Ask(ctx, message)
}

func (n *node) path(name string) string { return filepath.Join(n.dir, name) }

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) create(name, id, rows string) {
	n.must(volumedir.Create(n.path(name)))
	n.must(volumedir.SetID(n.path(name), id))
	n.must(os.WriteFile(n.path(name+"/rows"), []byte(rows), 0o600))
}

func (n *node) loseData() { n.must(os.RemoveAll(n.path("data"))) }

// emptyData leaves what a disk leaves that is not mounted, on a node whose server knows no id yet.
func (n *node) emptyData() {
	n.loseData()
	n.must(volumedir.Create(n.path("data")))
	n.desired.Volumes[0].ID = ""
}

func (n *node) replaceData() {
	n.loseData()
	n.create("data", otherID, "other")
}

func (n *node) linkData() {
	elsewhere := filepath.Join(n.t.TempDir(), "data")
	n.must(os.Rename(n.path("data"), elsewhere))
	n.must(os.Symlink(elsewhere, n.path("data")))
}

func (n *node) startWriter(machine string) {
	spec := driver.Spec{Machine: machine, Volumes: []model.VolumeMount{{Name: "data", Path: "/data"}}}
	n.machines = append(n.machines, driver.Status{Spec: spec, State: driver.Running})
}

func newTask(kind model.VolumeTaskKind, o model.JobVolume) *model.VolumeTask {
	return &model.VolumeTask{
		Job:     string(kind),
		Kind:    kind,
		Volumes: []model.JobVolume{o},
		Now:     time.Now(),
		Policy:  &model.BackupPolicy{Keep: 1, Pause: time.Minute},
	}
}

// run gives tasks five minutes, and returns the failure of the first.
func (n *node) run(tasks ...*model.VolumeTask) string {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Minute)
	defer cancel()
	n.desired.VolumeTasks = tasks
	n.part.NoteAssignments()
	n.must(n.part.Run(ctx))
	for _, result := range n.part.TaskResults() {
		if result.Job == tasks[0].Job {
			return result.Failure
		}
	}
	n.t.Fatal("the task has no result")
	return ""
}

// wantFailure checks that a failure contains a text. An empty text stands for success.
func (n *node) wantFailure(got, want string) {
	n.t.Helper()
	if !strings.Contains(got, want) || (got == "") != (want == "") {
		n.t.Errorf("failure = %q, want %q", got, want)
	}
}

// wantVolumes checks all volumes and their rows, such as "data=live".
func (n *node) wantVolumes(want string) {
	n.t.Helper()
	all, err := n.Volumes(n.t.Context())
	n.must(err)
	for k, name := range all {
		rows, _ := os.ReadFile(n.path(name + "/rows")) // an empty volume has none
		all[k] += "=" + string(rows)
	}
	if got := strings.Join(all, " "); got != want {
		n.t.Errorf("volumes = %q, want %q", got, want)
	}
}
