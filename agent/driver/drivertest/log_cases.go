package drivertest

import (
	"errors"
	"testing"

	"github.com/muster-cloud/muster/agent/driver"
)

// logs tests drivers with the ability driver.Logs.
func (s *suite) logs(t *testing.T) {
	d, ok := s.driver.(driver.Logs)
	if !ok {
		return
	}
	read := func(machine string, r driver.LogRead) driver.LogPart {
		t.Helper()
		part, err := d.ReadLog(t.Context(), machine, r)
		if err != nil {
			t.Fatalf("read %+v: %v", r, err)
		}
		return part
	}
	check := func(r driver.LogRead, offset int64, text string, ended bool) {
		t.Helper()
		part := read(s.machine("a", 1), r)
		if part.Offset != offset || string(part.Data) != text || part.Ended != ended || part.End < part.Next() {
			t.Errorf("%+v: %q at %d, ended %v; want %q at %d, ended %v", r, part.Data, part.Offset, part.Ended, text, offset, ended)
		}
	}
	const plenty = 1 << 20
	spec := s.spec("a", 1, s.Commands.OnTerm(3, "the last words"))
	s.ready(t, spec)
	check(driver.LogRead{Limit: plenty}, 0, "ready\n", false)
	check(driver.LogRead{Offset: 2, Limit: 3}, 2, "ady", false)
	check(driver.LogRead{Offset: 6, Limit: plenty}, 6, "", false)
	s.stop(t, spec.Machine, grace)
	d, _ = s.Open(t).(driver.Logs)
	check(driver.LogRead{Offset: 6, Limit: plenty}, 6, "the last words\n", false)
	check(driver.LogRead{Offset: 21, Limit: plenty}, 21, "", true)
	check(driver.LogRead{Offset: 1000, Limit: plenty}, 21, "", true)
	check(driver.LogRead{Offset: -1, Tail: -1, Limit: plenty}, 0, "ready\nthe last words\n", false)
	check(driver.LogRead{Offset: -1, Tail: 1, Limit: plenty}, 6, "the last words\n", false)
	check(driver.LogRead{Offset: -1, Tail: 2, Limit: plenty}, 0, "ready\nthe last words\n", false)
	check(driver.LogRead{Offset: -1, Tail: 9, Limit: plenty}, 0, "ready\nthe last words\n", false)
	check(driver.LogRead{Offset: -1, Tail: 0, Limit: plenty}, 21, "", true)
	if err := s.driver.Remove(t.Context(), spec.Machine); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{spec.Machine, "absent", "", "../../etc"} {
		if _, err := d.ReadLog(t.Context(), name, driver.LogRead{Limit: plenty}); !errors.Is(err, driver.ErrNotFound) {
			t.Errorf("read of %q: %v, want ErrNotFound", name, err)
		}
	}
}

// logsAcrossStarts tests that the logs of a machine and of its service last through later generations and a relaunch,
// while an exit quotes only its own start.
func (s *suite) logsAcrossStarts(t *testing.T) {
	d, ok := s.driver.(interface {
		driver.Logs
		driver.Processes
		driver.ProcessLogs
		relauncher
	})
	if !ok {
		return
	}
	all := driver.LogRead{Limit: 1 << 20}
	expect := func(text string) func(driver.LogPart, error) {
		return func(part driver.LogPart, err error) {
			t.Helper()
			if err != nil || string(part.Data) != text || part.FirstGeneration != 1 {
				t.Errorf("log %q since generation %d, %v; want %q since 1", part.Data, part.FirstGeneration, err, text)
			}
		}
	}
	runService := func(machine, output string) driver.ProcessRef {
		t.Helper()
		ref := driver.ProcessRef{Machine: machine, Name: "svc-1"}
		if _, err := d.StartProcess(t.Context(), driver.ProcessSpec{ProcessRef: ref, Command: s.Commands.Exit(1, output)}); err != nil {
			t.Fatal(err)
		}
		p := s.awaitProcess(t, ref, func(p driver.ProcessStatus) bool { return p.State == driver.Exited })
		if p.Output != output+"\n" {
			t.Errorf("the exit of the service quotes %q, want only %q", p.Output, output)
		}
		return ref
	}
	first := s.ready(t, s.spec("a", 1, s.Commands.Idle)).Spec.Machine
	runService(first, "one")
	runService(first, "two")
	s.stop(t, first, grace)

	second := s.exited(t, s.spec("a", 2, s.Commands.Exit(1, "crash")))
	if _, err := d.Relaunch(t.Context(), second.Spec.Machine); err != nil {
		t.Fatal(err)
	}
	again := s.await(t, second.Spec.Machine, func(m driver.Status) bool { return m.State == driver.Exited })
	if second.Output != "crash\n" || again.Output != "crash\n" {
		t.Errorf("the exits quote %q and %q, want only their own start", second.Output, again.Output)
	}
	expect("one\ntwo\n")(d.ReadProcessLog(t.Context(), driver.ProcessRef{Machine: second.Spec.Machine, Name: "svc-1"}, all))

	third := s.running(t, s.spec("a", 3, s.Commands.Idle)).Spec.Machine
	ref := runService(third, "three")
	expect("one\ntwo\nthree\n")(d.ReadProcessLog(t.Context(), ref, all))
	const console = "ready\ncrash\ncrash\n"
	expect(console)(d.ReadLog(t.Context(), third, driver.LogRead{Limit: len(console)}))

	if err := d.RemoveProcess(t.Context(), ref); err != nil {
		t.Fatal(err)
	}
	if _, err := d.ReadProcessLog(t.Context(), ref, all); !errors.Is(err, driver.ErrNotFound) {
		t.Errorf("the log of a removed service: %v, want ErrNotFound", err)
	}
}

// stats tests drivers with the ability driver.Stats.
func (s *suite) stats(t *testing.T) {
	d, ok := s.driver.(driver.Stats)
	if !ok {
		return
	}
	spec := s.spec("a", 1, s.Commands.Idle)
	s.ready(t, spec)
	used, err := d.Stats(t.Context())
	if u := used[spec.Machine]; err != nil || len(used) != 1 || u.Memory <= 0 || u.CPU < 0 || u.MemoryPeak != 0 && u.MemoryPeak < u.Memory/2 {
		t.Errorf("while it runs: %+v, %v", used, err)
	}
	s.stop(t, spec.Machine, grace)
	if used, err = d.Stats(t.Context()); err != nil || len(used) != 0 {
		t.Errorf("after it was stopped: %+v, %v", used, err)
	}
}
