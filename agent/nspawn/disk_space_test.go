package nspawn_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// smallHost has its state directory on a disk of its own, of 64 MiB.
func smallHost(t *testing.T) *host {
	t.Helper()
	h := newHost(t)
	if err := unix.Mount("muster-test", h.state, "tmpfs", 0, "size=64m,nr_inodes=20000"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(h.state, 0); err != nil {
			t.Error(err)
		}
	})
	if _, err := image.Open(filepath.Join(h.state, "images")).BuildMinimal(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	return h
}

// fill writes to a disk until it is full.
func fill(t *testing.T, file string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := io.Copy(f, zeros{}); !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("the disk does not fill: %v", err)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

// codes lists the problems that a host has.
func codes(found []model.NodeConditionInput) string {
	var all []string
	for _, c := range found {
		all = append(all, c.Code)
	}
	return strings.Join(all, " ")
}

// TestDiskSpace_NoneForALaunch wants a reason that people can read.
func TestDiskSpace_NoneForALaunch(t *testing.T) {
	h := smallHost(t)
	d := h.open()
	fill(t, filepath.Join(h.state, "volumes-of-others"))
	_, err := d.Launch(t.Context(), h.spec("a", "sleep 60"))
	if !errors.Is(err, unix.ENOSPC) || !strings.HasPrefix(err.Error(), "the disk of "+h.state+" is full; free some space there") ||
		strings.Contains(err.Error(), "\n") {
		t.Errorf("launched with %v", err)
	}
}

// TestDiskSpace_Full has a machine on a disk that becomes full: it runs on, can be stopped and removed, and the
// problem ends with its cause.
func TestDiskSpace_Full(t *testing.T) {
	h := smallHost(t)
	d := h.open()
	if got := d.Problems(t.Context()); len(got) != 0 {
		t.Errorf("an empty disk has %+v", got)
	}
	a := run(t, d, h.spec("a", "sleep 60")).Spec.Machine
	b := run(t, d, h.spec("b", "sleep 60")).Spec.Machine
	if err := replace.File(filepath.Join(h.state, "identity"), []byte(`{"before":1}`)); err != nil {
		t.Fatal(err)
	}
	ballast := filepath.Join(h.state, "volumes-of-others")
	fill(t, ballast)
	full := d.Problems(t.Context())
	if codes(full) != model.DiskFull || !strings.Contains(full[0].Message, "less than 3 MiB of 64 MiB are free") {
		t.Errorf("a full disk has %+v", full)
	}
	if got := full[0].ReasonCode; got != model.BecauseSpaceExhausted {
		t.Errorf("reason = %s, want SPACE_EXHAUSTED", got)
	}
	if m, err := d.Stop(t.Context(), a, grace); err != nil || m.State != driver.Exited {
		t.Errorf("on a full disk it is stopped as %+v, %v", m, err)
	}
	if m := await(t, d, b, func(driver.Status) bool { return true }); m.State != driver.Running {
		t.Errorf("on a full disk another machine is %+v", m)
	}
	if err := d.Remove(t.Context(), a); err != nil {
		t.Errorf("on a full disk it is not removed: %v", err)
	}
	if err := replace.File(filepath.Join(h.state, "identity"), []byte(`{"now":2}`)); err != nil {
		t.Errorf("on a full disk a file that is there is not replaced: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(h.state, "identity")); err != nil || strings.TrimSpace(string(text)) != `{"now":2}` {
		t.Errorf("on a full disk the file became %q, %v", text, err)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	if got := d.Problems(t.Context()); len(got) != 0 {
		t.Errorf("with room again it has %+v", got)
	}
	remove(t, d)
}

// TestDiskSpace_OtherFaults has disks without inodes, and one that is read-only.
func TestDiskSpace_OtherFaults(t *testing.T) {
	h := smallHost(t)
	d := h.open()
	var fs unix.Statfs_t
	if err := unix.Statfs(h.state, &fs); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		flags         uintptr
		inodes        uint64
		code, message string
	}{
		"no inodes": {0, fs.Files - fs.Ffree + 1, model.DiskFull, "cannot hold more files"},
		"read-only": {unix.MS_RDONLY, fs.Files, model.DiskReadOnly, "is read-only"},
	} {
		options := fmt.Sprintf("size=64m,nr_inodes=%d", c.inodes)
		if err := unix.Mount("muster-test", h.state, "tmpfs", unix.MS_REMOUNT|c.flags, options); err != nil {
			t.Fatal(err)
		}
		if got := d.Problems(t.Context()); codes(got) != c.code || !strings.Contains(got[0].Message, c.message) {
			t.Errorf("%s: %+v", name, got)
		}
		if err := unix.Mount("muster-test", h.state, "tmpfs", unix.MS_REMOUNT, "size=64m,nr_inodes=20000"); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDiskSpace_AfterAnError has a disk that the kernel made read-only after an error.
func TestDiskSpace_AfterAnError(t *testing.T) {
	h := newHost(t)
	disk := h.shared() + ".img"
	command := func(name string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(context.WithoutCancel(t.Context()), name, args...) // also used by the clean-up
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
	}
	command("truncate", "-s", "64M", disk)
	command("mkfs.ext4", "-q", disk)
	command("mount", "-o", "loop", disk, h.state)
	t.Cleanup(func() {
		command("umount", h.state)
		for deadline := time.Now().Add(30 * time.Second); len(loops(h.prefix)) > 0 && time.Now().Before(deadline); {
			time.Sleep(5 * time.Millisecond) // the kernel clears the device later
		}
	})
	if err := os.WriteFile(filepath.Join(h.state, "identity"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d := h.open()
	if got := d.Problems(t.Context()); len(got) != 0 {
		t.Errorf("before the error it has %+v", got)
	}
	command("mount", "-o", "remount,abort", h.state)
	if got := d.Problems(t.Context()); codes(got) != model.DiskReadOnly {
		t.Errorf("after the error it has %+v", got)
	}
}
