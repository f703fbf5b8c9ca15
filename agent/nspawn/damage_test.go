package nspawn_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn"
)

// kept returns the files that a driver keeps below a state directory, without what payloads write.
func kept(t *testing.T, state string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(state, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (entry.Name() == "root" || entry.Name() == "disks" || entry.Name() == image.Minimal) {
			return fs.SkipDir
		}
		if entry.Type().IsRegular() {
			files = append(files, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// damaged has a file empty while test runs.
func damaged(t *testing.T, file string, test func()) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	test()
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestDamage_EachFile empties each file that a driver keeps, one at a time: the next agent finds everything that runs.
func TestDamage_EachFile(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("i-7-2", "sleep 60")
	run(t, d, spec)
	run(t, d, h.spec("b", "sleep 60"))
	service := driver.ProcessSpec{ProcessRef: driver.ProcessRef{Machine: spec.Machine, Name: "svc-1"}, Command: []string{"sleep", "60"}}
	if _, err := d.StartProcess(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	files := kept(t, h.state)
	for _, want := range []string{"machine.json", "state.json", "process.json", image.Minimal + ".json"} {
		if !slices.ContainsFunc(files, func(f string) bool { return filepath.Base(f) == want }) {
			t.Errorf("there is no %s among %v", want, files)
		}
	}
	for _, file := range files {
		damaged(t, file, func() {
			next := h.open()
			machines, err := next.List(t.Context())
			if err != nil || len(machines) != 2 {
				t.Errorf("without %s: machines %+v, %v", file, machines, err)
			}
			processes, err := next.ListProcesses(t.Context())
			if err != nil || len(processes) != 1 {
				t.Errorf("without %s: processes %+v, %v", file, processes, err)
			}
			images, err := next.Images(t.Context())
			if err != nil || !slices.Equal(images, []string{image.Minimal}) {
				t.Errorf("without %s: images %v, %v", file, images, err)
			}
			if _, err := next.Stats(t.Context()); err != nil {
				t.Errorf("without %s: %v", file, err)
			}
		})
	}
	remove(t, d)
}

// TestDamage_Record has a machine whose record is lost while it runs: it runs on, and can be stopped and removed.
func TestDamage_Record(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("i-7-2", "sleep 60")
	launched := run(t, d, spec)
	file := filepath.Join(h.state, "machines", spec.Machine, "machine.json")
	if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := await(t, d, spec.Machine, func(driver.Status) bool { return true })
	if m.State != driver.Running || m.PID != launched.PID || !strings.Contains(m.Damage, file) || m.Spec.Instance != "i-7" || m.Spec.Generation != 2 {
		t.Errorf("it is listed as %+v, want it running, with the damage", m)
	}
	run(t, d, h.spec("b", "sleep 60")) // the others are no worse for it
	if m, err := d.Stop(t.Context(), spec.Machine, time.Second/10); err != nil || m.State != driver.Exited || m.Reason != "stopped" {
		t.Errorf("stopped as %+v, %v", m, err)
	}
	remove(t, d)
	if left := h.leftovers(); !slices.Equal(left, []string{"file disks/" + spec.Disk}) {
		t.Errorf("left: %v, want the disk that only the record had named", left)
	}
	if err := os.RemoveAll(filepath.Join(h.state, "disks", spec.Disk)); err != nil {
		t.Error(err)
	}
}

// TestDamage_Mended writes a lost record anew: the machine is as it was, and nothing is left of it.
func TestDamage_Mended(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("i-7-2", "sleep 60")
	run(t, d, spec)
	if err := os.WriteFile(filepath.Join(h.state, "machines", spec.Machine, "machine.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	kill(t, pid(t, h, spec.Machine, "supervisor")) // the next one reads the record
	if err := d.Mend(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	m := await(t, d, spec.Machine, func(m driver.Status) bool { return m.State == driver.Running })
	if m.Damage != "" || m.Spec.MemoryMB != spec.MemoryMB || m.Spec.Addr != spec.Addr {
		t.Errorf("mended as %+v", m)
	}
	remove(t, d)
}

// TestDamage_OfAServiceIsLogged starts a service anew whose record is lost, and says why.
func TestDamage_OfAServiceIsLogged(t *testing.T) {
	h := newHost(t)
	var log strings.Builder
	d := nspawn.New(nspawn.Options{
		StateDir: h.state, CgroupPrefix: h.prefix + "group", Launcher: testLauncher(), Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	spec := h.spec("i-7-2", "sleep 60")
	run(t, d, spec)
	service := driver.ProcessSpec{ProcessRef: driver.ProcessRef{Machine: spec.Machine, Name: "svc-1"}, Command: []string{"sleep", "60"}}
	if _, err := d.StartProcess(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	files := kept(t, h.state)
	file := files[slices.IndexFunc(files, func(f string) bool { return filepath.Base(f) == "process.json" })]
	if err := os.WriteFile(file, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.StopProcess(t.Context(), service.ProcessRef, driver.Stop{}); err != nil {
		t.Fatal(err)
	}
	if _, err := d.StartProcess(t.Context(), service); err != nil {
		t.Fatal(err)
	}
	if text := log.String(); !strings.Contains(text, "machine="+spec.Machine+" service=svc-1 file="+file) {
		t.Errorf("logged: %s", text)
	}
	remove(t, d)
}

// TestDamage_OfAService damages the record of a service that runs: it runs on as the record described it, even if its
// supervisor is killed too, and the record is repaired.
func TestDamage_OfAService(t *testing.T) {
	h := newHost(t)
	d := h.open()
	service := processSpec(run(t, d, h.spec("a", "sleep 600")).Spec.Machine, "sleep 600")
	service.Note = `{"generation":3}`
	first := startProcess(t, d, service)
	dir := filepath.Join(h.state, "processes", "machines", service.Machine+"."+service.Name)
	file := filepath.Join(dir, "process.json")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{
		"empty": nil, "cut": whole[:len(whole)/2], "zeros": make([]byte, len(whole)), "random": {0x8f, 0x01, 0xfe, 0x33}, "another": []byte("{}"),
	} {
		t.Run(name, func(t *testing.T) {
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			next := nspawn.New(nspawn.Options{
				StateDir: h.state, CgroupPrefix: h.prefix + "group", Launcher: testLauncher(), Logger: slog.New(slog.NewTextHandler(&log, nil)),
			})
			p := awaitProcess(t, next, service.ProcessRef, func(driver.ProcessStatus) bool { return true })
			if p.State != driver.Running || p.PID != first.PID || p.Spec.Note != service.Note {
				t.Errorf("it is %+v, want %+v", p, first)
			}
			if !strings.Contains(log.String(), "machine="+service.Machine+" service=svc-1 file="+file) {
				t.Errorf("logged: %s", log.String())
			}
			if now, err := os.ReadFile(file); err != nil || !slices.Equal(now, whole) {
				t.Errorf("the file has %q, %v, want %q", now, err, whole)
			}
		})
	}
	processes := &host{state: filepath.Join(h.state, "processes")}
	damaged(t, file, func() {
		kill(t, pid(t, processes, service.Machine+"."+service.Name, "supervisor"))
		p := awaitProcess(t, d, service.ProcessRef, func(driver.ProcessStatus) bool { return true })
		if p.State != driver.Running || p.PID != first.PID || p.Spec.Note != service.Note {
			t.Errorf("without its supervisor it is %+v, want %+v", p, first)
		}
	})
	remove(t, d)
}

// TestDamage_OfAServiceOfBefore has a service that an earlier release started, without a copy of its record: it gets one.
func TestDamage_OfAServiceOfBefore(t *testing.T) {
	h := newHost(t)
	d := h.open()
	service := processSpec(run(t, d, h.spec("a", "sleep 600")).Spec.Machine, "sleep 600")
	service.Note = `{"generation":3}`
	startProcess(t, d, service)
	dir := filepath.Join(h.state, "processes", "machines", service.Machine+"."+service.Name)
	unlink(t, dir, "process.copy.json")
	awaitProcess(t, d, service.ProcessRef, func(driver.ProcessStatus) bool { return true })
	damaged(t, filepath.Join(dir, "process.json"), func() {
		p := awaitProcess(t, d, service.ProcessRef, func(driver.ProcessStatus) bool { return true })
		if p.State != driver.Running || p.Spec.Note != service.Note {
			t.Errorf("it is %+v", p)
		}
	})
	remove(t, d)
}

// TestDamage_OfWhatRuns stops a service although the record of its process is damaged.
func TestDamage_OfWhatRuns(t *testing.T) {
	h := newHost(t)
	d := h.open()
	service := processSpec(run(t, d, h.spec("a", "sleep 600")).Spec.Machine, "trap 'echo asked; exit 4' TERM; echo ready; while :; do sleep 0.1; done")
	startProcess(t, d, service)
	dir := filepath.Join(h.state, "processes", "machines", service.Machine+"."+service.Name)
	await := func(driver.ProcessStatus) bool {
		text, _ := os.ReadFile(filepath.Join(dir, "console.log"))
		return strings.Contains(string(text), "ready")
	}
	awaitProcess(t, d, service.ProcessRef, await)
	if err := os.WriteFile(filepath.Join(dir, "state.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := d.StopProcess(t.Context(), service.ProcessRef, driver.Stop{Grace: grace})
	if err != nil || p.Reason != "stopped" || p.ExitCode == nil || *p.ExitCode != 4 {
		t.Errorf("stopped as %+v, %v", p, err)
	}
	remove(t, d)
}

// TestDamage_OfWhatRunsInAMachine damages the record of what runs of a machine: the machine runs on, also if its
// supervisor is killed, and the record is repaired from its processes.
func TestDamage_OfWhatRunsInAMachine(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "trap 'exit 4' TERM; while :; do sleep 0.1; done")
	launched := time.Now()
	first := run(t, d, spec)
	file := filepath.Join(h.state, "machines", spec.Machine, "state.json")
	whole := state(t, h, spec.Machine, "state.json")
	for name, text := range map[string]string{"empty": "", "cut": `{"supervisor":{"pid":`, "another": "{}"} {
		t.Run(name, func(t *testing.T) {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			next := nspawn.New(nspawn.Options{
				StateDir: h.state, CgroupPrefix: h.prefix + "group", Launcher: testLauncher(), Logger: slog.New(slog.NewTextHandler(&log, nil)),
			})
			m := await(t, next, spec.Machine, func(driver.Status) bool { return true })
			// Recovery reads the start time of the first process, which starts before the machine is ready.
			duringLaunch := m.Started.After(launched.Add(-time.Second)) && m.Started.Before(first.Started.Add(time.Second))
			if m.State != driver.Running || m.PID != first.PID || m.Damage != "" || !duringLaunch {
				t.Errorf("it is %+v, want %+v", m, first)
			}
			if !strings.Contains(log.String(), "machine="+spec.Machine+" file="+file) {
				t.Errorf("logged: %s", log.String())
			}
			now := state(t, h, spec.Machine, "state.json")
			now["started"] = whole["started"]
			if !reflect.DeepEqual(now, whole) {
				t.Errorf("the file has %v, want %v", now, whole)
			}
		})
	}
	if state(t, h, spec.Machine, "machine.json")["unit"] == "" { // a unit ends with its supervisor
		supervisor := pid(t, h, spec.Machine, "supervisor")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		kill(t, supervisor)
		m := await(t, d, spec.Machine, func(m driver.Status) bool { return m.State != driver.Preparing })
		if m.State != driver.Running || m.PID != first.PID {
			t.Errorf("without its supervisor it is %+v, want %+v", m, first)
		}
	}
	if m, err := d.Stop(t.Context(), spec.Machine, grace); err != nil || m.Reason != "stopped" {
		t.Errorf("stopped as %+v, %v", m, err)
	}
	remove(t, d)
}

// TestDamage_OfWhatRunsThatStays has a record of what runs that cannot be replaced: it is reported.
func TestDamage_OfWhatRunsThatStays(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "sleep 600")
	run(t, d, spec)
	file := filepath.Join(h.state, "machines", spec.Machine, "state.json")
	if err := errors.Join(os.Remove(file), os.MkdirAll(filepath.Join(file, "full"), 0o700)); err != nil {
		t.Fatal(err)
	}
	m := await(t, d, spec.Machine, func(driver.Status) bool { return true })
	if !strings.Contains(m.Damage, file) || m.Spec.Addr != spec.Addr {
		t.Errorf("it is listed as %+v, want the damage", m)
	}
	if err := d.Mend(t.Context(), spec); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("mended, %v", err)
	}
	if err := os.RemoveAll(file); err != nil {
		t.Fatal(err)
	}
	remove(t, d)
}
