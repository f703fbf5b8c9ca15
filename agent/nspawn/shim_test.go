package nspawn_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

// privateKB returns the anonymous memory of a process.
func privateKB(t *testing.T, pid int) (kb int) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	noError(t, err)
	_, value, _ := strings.Cut(string(text), "Anonymous:")
	_, err = fmt.Sscan(value, &kb)
	noError(t, err)
	return kb
}

func programOf(t *testing.T, pid int) os.FileInfo {
	t.Helper()
	info, err := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
	noError(t, err)
	return info
}

// mountPrograms covers the directory of the shared programs, in the mount namespace of the test.
func mountPrograms(t *testing.T, flags uintptr) {
	const dir = "/run/muster-agent/programs"
	noError(t, os.MkdirAll(dir, 0o700))
	noError(t, unix.Mount("test", dir, "tmpfs", flags, ""))
	t.Cleanup(func() { noError(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}

// startReplica starts a process that ends with status 7 at SIGUSR1.
func startReplica(t *testing.T, d *nspawn.Driver, machine string) driver.ProcessStatus {
	t.Helper()
	spec := processSpec(machine, "trap 'printf bye; exit 7' USR1; echo ready; sleep 600 & wait")
	spec.AppLog.Key = "web"
	startProcess(t, d, spec)
	return awaitProcess(t, d, spec.ProcessRef, func(driver.ProcessStatus) bool {
		return logged(t, d, spec.ProcessRef) == "ready\n"
	})
}

func endReplica(t *testing.T, d *nspawn.Driver, p driver.ProcessStatus) {
	t.Helper()
	noError(t, unix.Kill(p.PID, unix.SIGUSR1))
	if p = awaitProcess(t, d, p.Spec.ProcessRef, ended); p.Reason != "exited with status 7" || p.Output != "ready\nbye" {
		t.Errorf("it ended as %+v", p)
	}
	if log, err := d.ReadAppLog(model.AppLogRequest{Key: "web"}); err != nil || !bytes.HasSuffix(log.Records, []byte(" bye\n")) {
		t.Errorf("the log of its app is %+v, %v", log, err)
	}
}

func TestShim_IsSmallAlsoWithNoexec(t *testing.T) {
	h := newHost(t)
	mountPrograms(t, unix.MS_NOEXEC)
	d := h.open()
	defer remove(t, d)
	m := run(t, d, h.containerSpec(t, "a"))
	p := startReplica(t, d, m.Spec.Machine)
	for _, supervisor := range []int{pid(t, h, m.Spec.Machine, "supervisor"), attendantOf(t, h, p.Spec.ProcessRef)} {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", supervisor))
		if kb := privateKB(t, supervisor); string(name) != "muster-shim\n" || kb > os.Getpagesize()/4 {
			t.Errorf("the supervisor %q has %d KiB, want at most 256 pages", name, kb)
		}
	}
	if got := runScript(t, d, m.Spec.Machine, "tr -d '\\0' </proc/1/environ; chmod 700 /proc/1/exe"); got != "chmod: /proc/1/exe: Read-only file system" {
		t.Errorf("process 1 has an environment or a writable program: %q", got)
	}
	privileged := h.containerSpec(t, "c")
	privileged.Capabilities = []string{"SYS_ADMIN"}
	for shares, spec := range map[bool]driver.Spec{true: h.containerSpec(t, "b"), false: privileged} {
		if os.SameFile(programOf(t, m.PID), programOf(t, run(t, d, spec).PID)) != shares {
			t.Errorf("with %q, want that it shares muster-init: %t", spec.Capabilities, shares)
		}
	}
	endReplica(t, d, p)
}

func TestShim_IsNotRequired(t *testing.T) {
	h := newHost(t)
	mountPrograms(t, unix.MS_RDONLY)
	d := h.open()
	defer remove(t, d)
	name := run(t, d, h.containerSpec(t, "a")).Spec.Machine
	if !os.SameFile(programOf(t, os.Getpid()), programOf(t, pid(t, h, name, "supervisor"))) {
		t.Error("the supervisor has changed its program")
	}
	if got := runScript(t, d, name, "echo fine"); got != "fine" {
		t.Errorf("a command printed %q", got)
	}
	endReplica(t, d, startReplica(t, d, name))
	if m, err := d.Stop(t.Context(), name, grace); err != nil || m.Reason != "stopped" {
		t.Errorf("stopped as %+v, %v", m, err)
	}
}

func TestShim_ExitCodesOutlastTheProgram(t *testing.T) {
	for name, change := range map[string]func(string) error{
		"deleted":  os.Remove,
		"unusable": func(path string) error { return os.Truncate(path, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			self := filepath.Join(t.TempDir(), "muster")
			noError(t, exec.Command("cp", fmt.Sprintf("/proc/%d/exe", os.Getpid()), self).Run())
			d := nspawn.New(nspawn.Options{StateDir: h.state, CgroupPrefix: h.prefix + "group", Self: self})
			defer remove(t, d)
			spec := h.spec("a", "until [ -e /end ]; do sleep 0.05; done; exit 5")
			m := run(t, d, spec)
			p := startReplica(t, d, spec.Machine)
			noError(t, change(self))
			endReplica(t, d, p)
			noError(t, os.WriteFile(fmt.Sprintf("/proc/%d/root/end", m.PID), nil, 0o600))
			if m = await(t, d, spec.Machine, exited); m.Reason != "exited with status 5" {
				t.Errorf("the machine ended as %+v", m)
			}
		})
	}
}

func TestShim_EndsAForgottenPause(t *testing.T) {
	h := newHost(t)
	d := h.open()
	defer remove(t, d)
	name := run(t, d, h.containerSpec(t, "a")).Spec.Machine
	_, err := d.Pause(t.Context(), name, 3*time.Second)
	noError(t, err)
	runScript(t, d, name, "true")
}

func TestShim_CommandsNeedNoProgramAndEndWithTheAgent(t *testing.T) {
	h := newHost(t)
	d := h.open()
	defer remove(t, d)
	name := run(t, d, h.containerSpec(t, "a")).Spec.Machine
	agent := exec.CommandContext(t.Context(), os.Args[0], "run-command", h.state, name)
	out, err := agent.StdoutPipe()
	noError(t, err)
	noError(t, agent.Start())
	_, err = out.Read(make([]byte, 1))
	noError(t, err)
	if len(commandsLeft(h)) == 0 {
		t.Error("the command has no cgroup")
	}
	kill(t, agent.Process.Pid)
	_ = agent.Wait()
	await(t, d, name, func(driver.Status) bool { return len(commandsLeft(h)) == 0 })
}

// runCommand is an agent that runs a long command, and has no program for supervisors.
func runCommand(state, machine string) int {
	d := nspawn.New(nspawn.Options{StateDir: state, Self: "/nosuch"})
	exit, err := d.Exec(context.Background(), shell(machine, "echo; sleep 600"), driver.Streams{Stdout: os.Stdout})
	fmt.Fprintln(os.Stderr, exit, err)
	return 1
}

func TestList_NoticesChangesOfASteadyMachine(t *testing.T) {
	h := newHost(t)
	d := h.open()
	defer remove(t, d)
	damaged, killed := run(t, d, h.spec("a", "sleep 600")), run(t, d, h.spec("b", "sleep 600"))
	await(t, d, killed.Spec.Machine, func(driver.Status) bool { // until List no longer decodes records
		return testing.AllocsPerRun(1, func() { _, _ = d.List(t.Context()) }) < 100
	})
	kill(t, killed.PID)
	await(t, d, killed.Spec.Machine, exited)
	path := filepath.Join(h.state, "machines", damaged.Spec.Machine, "machine.json")
	text, err := os.ReadFile(path)
	noError(t, errors.Join(err, os.WriteFile(path, make([]byte, len(text)), 0o600)))
	await(t, d, damaged.Spec.Machine, func(m driver.Status) bool { return m.Damage != "" })
	noError(t, os.WriteFile(path, text, 0o600))
}
