package nspawn_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/model"
)

// TestPayload_EnvironmentIsSecret looks for a value where everybody on the host can.
func TestPayload_EnvironmentIsSecret(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.spec("a", "sleep 60")
	spec.Env = map[string]string{"TOKEN": "s3cr3t-" + h.prefix, "LD_PRELOAD": "/nosuch.so", "KEY": "two\ns3cr3t lines"}
	m := run(t, d, spec)
	for _, pid := range processes(h.prefix) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if strings.Contains(string(text), "s3cr3t") {
			t.Errorf("the command line of process %d has the value: %q", pid, text)
		}
	}
	for _, file := range []string{"machine.json", "state.json", "console.log", "supervisor.log"} {
		info, err := os.Stat(filepath.Join(h.state, "machines", spec.Machine, file))
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v, want it for root only", file, info.Mode(), err)
		}
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", payloadOf(t, m.PID)))
	if err != nil || !strings.Contains(string(text), "LD_PRELOAD=/nosuch.so\x00") || !strings.Contains(string(text), "TOKEN=s3cr3t") {
		t.Errorf("the payload has not got its variables: %q, %v", text, err)
	}
	for _, which := range []string{"supervisor", "nspawn"} {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid(t, h, m.Spec.Machine, which)))
		if err != nil || strings.Contains(string(text), "LD_PRELOAD") {
			t.Errorf("the payload's variables reach the %s: %q, %v", which, text, err)
		}
	}
	remove(t, d)
}

// payloadOf returns the child of a machine's process 1.
func payloadOf(t *testing.T, leader int) int {
	t.Helper()
	var text []byte
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", leader))
	for _, file := range threads {
		children, _ := os.ReadFile(file)
		text = append(text, children...)
	}
	child, err := strconv.Atoi(strings.Fields(string(text))[0])
	if err != nil {
		t.Fatal(err)
	}
	return child
}

func TestPayload_StartTimeout(t *testing.T) {
	h := newHost(t)
	wrapper := filepath.Join(t.TempDir(), "systemd-nspawn")
	if err := os.WriteFile(wrapper, []byte("#!/bin/sh\nexec sleep 60\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(wrapper)+":"+os.Getenv("PATH"))
	d := nspawn.New(nspawn.Options{StateDir: h.state, CgroupPrefix: h.prefix + "group", StartTimeout: 200 * time.Millisecond})
	m, err := d.Launch(t.Context(), h.spec("a", "sleep 60"))
	if err != nil || m.State != driver.Exited || m.Reason != "could not start: it did not start within 200ms" {
		t.Errorf("launched as %+v, %v", m, err)
	}
	remove(t, d)
}

func TestPayload_BrokenImage(t *testing.T) {
	h := newHost(t)
	d := h.open()
	if err := os.Mkdir(filepath.Join(h.state, "images/empty"), 0o755); err != nil {
		t.Fatal(err)
	}
	spec := h.spec("a", "sleep 60")
	spec.Image = "empty"
	m, err := d.Launch(t.Context(), spec)
	if err != nil || m.State != driver.Exited || !strings.HasPrefix(m.Reason, "could not start: ") || !strings.Contains(m.Reason, "/bin/sh") {
		t.Errorf("launched as %+v, %v, want systemd-nspawn's complaint about /bin/sh", m, err)
	}
	remove(t, d)
}

// TestPayload_BootsSystemd makes a bootable image of packages that this machine has, and boots it within MEDIUM's limits.
func TestPayload_BootsSystemd(t *testing.T) {
	h := newHost(t)
	d := h.open()
	root := filepath.Join(h.state, "images/debian")
	if err := testhost.BuildRoot(t.Context(), root, "systemd", "dbus", "base-files", "libc-bin", "coreutils", "bash", "dash", "util-linux"); err != nil {
		t.Fatal(err)
	}
	if img, err := image.Open(filepath.Dir(root)).Find("debian"); err != nil || !img.Boot {
		t.Errorf("found %+v, %v, want it bootable", img, err)
	}
	h.shell(t, "images/debian", "echo builder >etc/hostname")
	spec := h.spec("a", "")
	spec.Image, spec.Command, spec.CPUPercent, spec.MemoryMB = "debian", nil, 200, 1024
	spec.Env = map[string]string{"KEY": "two\nlines"}
	spec.FirstBoot = &model.FirstBoot{UserDataID: "script"}
	d.SetSecrets(spec.Machine, map[string][]byte{"script": []byte(blockingUserData)})
	run(t, d, spec)
	m := completeFirstBoot(t, d, spec.Machine)
	if comm, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", m.PID)); err != nil || string(comm) != "systemd\n" {
		t.Errorf("process 1 is %q, %v", comm, err)
	}
	if got := within(t, d, spec.Machine, "systemctl show --property=Version --value; id -un; uname -n"); !strings.HasSuffix(got, "\nroot\na\n") {
		t.Errorf("a command in it says %q", got)
	}
	p := startProcess(t, d, processSpec(spec.Machine, "exec sleep 600"))
	for _, name := range []string{"CapBnd", "Seccomp"} {
		if got, want := field(t, p.PID, name), field(t, m.PID, name); got != want {
			t.Errorf("a process's %s is %s, that of its systemd %s", name, got, want)
		}
	}
	if service, init := field(t, p.PID, "NoNewPrivs"), field(t, m.PID, "NoNewPrivs"); service != "1" || init != "0" {
		t.Errorf("NoNewPrivs is %s for a service and %s for systemd", service, init)
	}
	if found := d.FailedUnits(t.Context()); len(found) != 0 {
		t.Errorf("its systemd is said to have %+v", found)
	}
	within(t, d, spec.Machine, "systemd-run --quiet --unit=broken --wait false; true")
	if found := d.FailedUnits(t.Context()); len(found) != 1 || found[0].Object != spec.Instance || !strings.Contains(found[0].Message, "broken.service has failed") {
		t.Errorf("with a broken unit it is said to have %+v", found)
	}
	within(t, d, spec.Machine, "systemd-run --quiet --unit=cloud-config --wait false; true")
	if found := d.FailedUnits(t.Context()); len(found) != 1 || found[0].Notice || !strings.Contains(found[0].Message, "user data") {
		t.Errorf("with failed user data it is said to have %+v", found)
	}
	wantSystemSettings(t, d, spec.Machine)
	wantBackgroundJobs(t, d, spec.Machine)
	wantEmergencyAsProblem(t, d, spec.Machine)
	stopped, err := d.Stop(t.Context(), spec.Machine, grace)
	if err != nil || stopped.Reason != "stopped" || stopped.ExitCode == nil || *stopped.ExitCode != 0 {
		t.Errorf("stopped %+v, %v, want it powered off with status 0", stopped, err)
	}
	if !strings.Contains(stopped.Output, "Power") {
		t.Errorf("its console ends with %q, want systemd's words", stopped.Output)
	}
	rebootAndRescue(t, h, d, spec)
	wantFailedUserData(t, h, d)
	remove(t, d)
}

func TestCheck_SaysWhatIsMissing(t *testing.T) {
	t.Setenv("PATH", "/nosuch")
	err := nspawn.New(nspawn.Options{StateDir: "relative:dir"}).Check(t.Context())
	if model.CodeOf(err) != model.Unavailable {
		t.Fatalf("check: %v, want UNAVAILABLE", err)
	}
	for _, want := range []string{"apt-get install systemd-container", `the state directory "relative:dir" cannot be mounted on`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("check: %v, want %q in it", err, want)
		}
	}
}

// TestPayload_KilledBySignal has a payload die in its first moments, and later. systemd-nspawn tells 255 for each signal;
// where the kernel does not tell more either, or too late, the reason says so.
func TestPayload_KilledBySignal(t *testing.T) {
	h := newHost(t)
	d := h.open()
	const known, unknown = "killed by signal 11 (SIGSEGV)", "killed by a signal, or exited with 255: this kernel does not report which"
	for name, c := range map[string]struct {
		script string
		want   []string
	}{
		"at once": {"kill -SEGV $$", []string{known, unknown}},
		"later":   {"sleep 0.3; kill -SEGV $$", []string{known}},
	} {
		t.Run(name, func(t *testing.T) {
			if !exact(t) {
				c.want = []string{unknown}
			}
			spec := h.spec("a", c.script)
			if _, err := d.Launch(t.Context(), spec); err != nil {
				t.Fatal(err)
			}
			if m := await(t, d, spec.Machine, exited); !slices.Contains(c.want, m.Reason) || m.OOM {
				t.Errorf("ended with %q, want %q", m.Reason, c.want)
			}
			remove(t, d)
		})
	}
}

func TestPayload_Hostnames(t *testing.T) {
	h := newHost(t)
	d := h.open()
	long := strings.Repeat("x", 63)
	for i, c := range [][2]string{{"Web_1.example", "Web-1.example"}, {long, long}, {"7", "7"}, {"a..b_.-c", "a.b.c"}} {
		name, want := c[0], c[1]+"\n"
		spec := h.spec(fmt.Sprintf("a%d", i), "hostname")
		spec.Hostname = name
		if _, err := d.Launch(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
		if m := await(t, d, spec.Machine, exited); m.Output != want {
			t.Errorf("hostname %q: ended with %q, output %q", name, m.Reason, m.Output)
		}
	}
	remove(t, d)
}
