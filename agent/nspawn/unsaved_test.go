package nspawn_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// readOnly mounts the state directory read-only until the returned function is called.
func (h *host) readOnly(t *testing.T) (writable func()) {
	t.Helper()
	if err := unix.Mount(h.state, h.state, "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	remount := func(flags uintptr) {
		var err error = unix.EBUSY // while a supervisor has one of its records open for writing
		for deadline := time.Now().Add(time.Minute); errors.Is(err, unix.EBUSY) && time.Now().Before(deadline); {
			if err = unix.Mount("", h.state, "", unix.MS_REMOUNT|unix.MS_BIND|flags, ""); err != nil {
				time.Sleep(10 * time.Millisecond)
			}
		}
		if err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(func() {
		remount(0)
		if err := unix.Unmount(h.state, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	remount(unix.MS_RDONLY)
	return func() { remount(0) }
}

// listed returns the machines and processes that the next agent finds, with the reasons of their ends.
func (h *host) listed(t *testing.T, d *nspawn.Driver) string {
	t.Helper()
	machines, err := d.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	processes, err := d.ListProcesses(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, m := range machines {
		all = append(all, fmt.Sprintf("%s %s %q", strings.TrimPrefix(m.Spec.Machine, h.prefix), m.State, m.Reason))
	}
	for _, p := range processes {
		all = append(all, fmt.Sprintf("%s %s %q", strings.TrimPrefix(p.Spec.ProcessRef.String(), h.prefix), p.State, p.Reason))
	}
	return strings.Join(all, ", ")
}

// TestUnsaved_ReadOnlyDisk stops and removes machines and services on a disk that is read-only. When it is writable
// again, everything is recorded there, and the files of what was removed are gone.
func TestUnsaved_ReadOnlyDisk(t *testing.T) {
	h := newHost(t)
	d := h.open()
	a, b := run(t, d, h.spec("a", "sleep 600")).Spec.Machine, run(t, d, h.spec("b", "sleep 600")).Spec.Machine
	first, second := processSpec(a, "sleep 600"), processSpec(a, "sleep 600")
	second.Name = "svc-2"
	third := processSpec(b, "sleep 600")
	for _, spec := range []driver.ProcessSpec{first, second, third} {
		startProcess(t, d, spec)
	}
	writable := h.readOnly(t)
	endAll(t, d, first.ProcessRef, second.ProcessRef, b)
	want := fmt.Sprintf(`a %s "stopped", a/%s %s "stopped"`, driver.Exited, first.Name, driver.Exited)
	for name, driver := range map[string]*nspawn.Driver{"this agent": d, "the next agent": h.open()} {
		if got := h.listed(t, driver); got != want {
			t.Errorf("%s lists %s, want %s", name, got, want)
		}
	}
	if left := processes(h.prefix); len(left) > 0 {
		t.Errorf("processes are left: %v", left)
	}
	writable()
	if got := h.listed(t, d); got != want {
		t.Errorf("on the writable disk there is %s, want %s", got, want)
	}
	if left := h.files(); !slices.Equal(left, []string{"file machines/" + a, "file locks/" + a, "file disks/" + a}) {
		t.Errorf("on the writable disk there is %v, want only the stopped machine", left)
	}
	if text, err := os.ReadFile(filepath.Join(h.state, "machines", a, "exit.json")); err != nil || !strings.Contains(string(text), `"stopped"`) {
		t.Errorf("its record is %q, %v", text, err)
	}
	remove(t, d)
}

// endAll stops a service, removes another one, stops their machine and removes another one.
func endAll(t *testing.T, d *nspawn.Driver, stopped, removed driver.ProcessRef, machine string) {
	t.Helper()
	if p, err := d.StopProcess(t.Context(), stopped, driver.Stop{Grace: grace}); err != nil || p.Reason != "stopped" {
		t.Errorf("the service was stopped as %+v, %v", p, err)
	}
	if err := d.RemoveProcess(t.Context(), removed); err != nil {
		t.Errorf("the service was not removed: %v", err)
	}
	if m, err := d.Stop(t.Context(), stopped.Machine, grace); err != nil || m.State != driver.Exited || m.Reason != "stopped" {
		t.Errorf("the machine was stopped as %+v, %v", m, err)
	}
	if err := d.Remove(t.Context(), machine); err != nil {
		t.Errorf("the machine was not removed: %v", err)
	}
}

// TestUnsaved_NoInodes stops a machine and a service on a disk that has no room for another file.
func TestUnsaved_NoInodes(t *testing.T) {
	h := smallHost(t)
	d := h.open()
	m := run(t, d, h.spec("a", "sleep 600")).Spec.Machine
	service := processSpec(m, "sleep 600")
	startProcess(t, d, service)
	var fs unix.Statfs_t
	if err := unix.Statfs(h.state, &fs); err != nil {
		t.Fatal(err)
	}
	inodes := func(n uint64) {
		if err := unix.Mount("muster-test", h.state, "tmpfs", unix.MS_REMOUNT, fmt.Sprintf("size=64m,nr_inodes=%d", n)); err != nil {
			t.Fatal(err)
		}
	}
	inodes(fs.Files - fs.Ffree)
	if p, err := d.StopProcess(t.Context(), service.ProcessRef, driver.Stop{Grace: grace}); err != nil || p.Reason != "stopped" {
		t.Errorf("the service was stopped as %+v, %v", p, err)
	}
	if m, err := d.Stop(t.Context(), m, grace); err != nil || m.State != driver.Exited || m.Reason != "stopped" {
		t.Errorf("the machine was stopped as %+v, %v", m, err)
	}
	inodes(20000)
	want := fmt.Sprintf(`a %s "stopped", a/%s %s "stopped"`, driver.Exited, service.Name, driver.Exited)
	if got := h.listed(t, d); got != want {
		t.Errorf("with room again there is %s, want %s", got, want)
	}
	if left := h.unsaved(); len(left) > 0 {
		t.Errorf("with room again, these have records in memory: %v", left)
	}
	remove(t, d)
}
