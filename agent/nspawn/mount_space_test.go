package nspawn_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

func mountSmallDisk(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("muster-test", dir, "tmpfs", 0, "size=1m,nr_inodes=40"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = unix.Unmount(dir, unix.MNT_DETACH)
		_ = os.Remove(dir)
	})
}

// runAnyway runs a script, and ignores its exit code.
func runAnyway(t *testing.T, d *nspawn.Driver, machine, script string) {
	t.Helper()
	spec := driver.ExecSpec{Machine: machine, Command: []string{"sh", "-c", script}, User: "0"}
	if _, err := d.Exec(t.Context(), spec, driver.Streams{}); err != nil {
		t.Fatal(err)
	}
}

func TestDiskSpace_OfEachMount(t *testing.T) {
	h := newHost(t)
	d := h.open()
	files, archive := filepath.Join(h.shared(), "files"), filepath.Join(h.shared(), "archive")
	for _, dir := range []string{files, archive, filepath.Join(h.state, "volumes", "rows")} {
		mountSmallDisk(t, dir)
	}
	fill(t, filepath.Join(archive, "ballast"))
	spec := h.spec("a", "sleep 600")
	spec.DiskLimitMB = 32
	spec.Volumes = []model.VolumeMount{
		{Name: "rows", Path: "/data"},
		{HostPath: files, Path: "/host"},
		{HostPath: archive, Path: "/archive", ReadOnly: true},
	}
	machine := run(t, d, spec).Spec.Machine
	for script, want := range map[string]string{
		"cat /dev/zero >/data/fill":                    "the volume rows is full",
		"cat /dev/zero >/host/fill":                    "the bind mount " + files + " is full",
		"cat /dev/zero >/fill":                         "launch a new instance with a larger --disk",
		"for n in $(seq 50); do : >/data/fill$n; done": "the volume rows cannot hold more files",
	} {
		runAnyway(t, d, machine, script)
		if got := d.Problems(t.Context()); codes(got) != model.MountFull || !strings.Contains(got[0].Message, want) {
			t.Errorf("after %s: %+v", script, got)
		}
		runAnyway(t, d, machine, "rm -f /fill /data/fill* /host/fill")
		if got := d.Problems(t.Context()); len(got) != 0 {
			t.Errorf("with room again: %+v", got)
		}
	}
	remove(t, d)
}

func TestVolumes_ShowWhetherTheyWereWritten(t *testing.T) {
	h := newHost(t)
	d := h.open()
	t.Cleanup(func() { _ = os.RemoveAll(filepath.Join(h.state, "volumes", "rows")) })
	launch := func(name string) string {
		spec := h.spec(name, "sleep 600")
		spec.Volumes = []model.VolumeMount{{Name: "rows", Path: "/data"}}
		return run(t, d, spec).Spec.Machine
	}
	runAnyway(t, d, launch("a"), "mkdir /data/db; echo 1 >/data/db/table")
	remove(t, d)
	machine := launch("b")
	for k, script := range []string{"cat /data/db/table >/copy", "echo 2 >>/data/db/table"} {
		runAnyway(t, d, machine, script)
		if written, err := d.HasWritten(t.Context(), machine, time.Now()); written != (k == 1) || err != nil {
			t.Errorf("after %s: %t, %v", script, written, err)
		}
	}
	remove(t, d)
}
