package testhost

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// bootTimeout is ample even on a busy machine.
const bootTimeout = 3 * time.Minute

// Options configures a host.
type Options struct {
	ReadOnlyGroups bool              // systemd accepts resource limits but doesn't enforce them
	Binds          map[string]string // paths of this machine to mount read-only, by their path inside
	Packages       []string          // more packages of this machine; with apt, the host can install others
	Release        string            // a Debian release to download, with Packages; default: this machine's packages
	Unfiltered     bool              // it has no seccomp filter, so its processes can read those of others
	// Weight multiplies the host's share of a busy machine. By default, the kernel gives all of its processes together
	// as much processor time as one browser or instance of another test.
	Weight int
}

// Host is a booted host.
type Host struct {
	Dir    string // on this machine; the host's /var/tmp is var-tmp in it, on a real file system
	name   string
	o      Options
	leader int // PID of the host's process 1
	nspawn *exec.Cmd
}

var booted atomic.Int32

// Boot boots a host and removes it when the test ends.
func Boot(t testing.TB, o Options) *Host {
	t.Helper()
	sweepDead()
	h := &Host{o: o, name: fmt.Sprintf("%s%d-%d", prefix, os.Getpid(), booted.Add(1))}
	h.Dir = filepath.Join("/var/tmp", h.name)
	t.Cleanup(func() { h.close(t) })
	if err := h.boot(t.Context()); err != nil {
		log, _ := os.ReadFile(filepath.Join(h.Dir, "console"))
		t.Fatalf("boot a host: %v\n%s", err, log)
	}
	return h
}

func (h *Host) boot(ctx context.Context) error {
	if err := os.MkdirAll(filepath.Join(h.Dir, "var-tmp"), 0o755); err != nil {
		return err
	}
	if err := buildHost(ctx, h.root(), h.o); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	return h.up(ctx)
}

func (h *Host) root() string { return filepath.Join(h.Dir, "root") }

// up starts a host that has been built, and returns once systemd is up.
func (h *Host) up(ctx context.Context) error {
	socket := filepath.Join(h.Dir, "notify")
	_ = os.Remove(socket) // left by an earlier boot
	notices, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer notices.Close()
	h.leader = 0
	if err := h.start(); err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = notices.SetReadDeadline(deadline)
	}
	return h.await(notices)
}

// start runs systemd-nspawn with the host's systemd.
func (h *Host) start() error {
	inGroup, err := script(h.Dir, "ingroup.sh")
	if err != nil {
		return err
	}
	console, err := os.Create(filepath.Join(h.Dir, "console"))
	if err != nil {
		return err
	}
	defer console.Close()
	args := []string{
		inGroup, h.name, "systemd-nspawn", "--quiet", "--directory=" + h.root(), "--machine=" + h.name,
		"--volatile=overlay", "--register=no", "--keep-unit", "--private-network", "--console=pipe",
		"--notify-ready=yes", "--bind=" + filepath.Join(h.Dir, "var-tmp") + ":/var/tmp",
	}
	for inside, here := range h.o.Binds {
		args = append(args, "--bind-ro="+here+":"+inside)
	}
	if h.o.ReadOnlyGroups {
		args = append(args, "--boot")
	} else {
		args = append(args, "/init.sh")
	}
	h.nspawn = exec.Command("bash", args...)
	h.nspawn.Env = append(os.Environ(),
		"NOTIFY_SOCKET="+filepath.Join(h.Dir, "notify"), "WEIGHT="+strconv.Itoa(max(h.o.Weight, 1)))
	if h.o.Unfiltered {
		h.nspawn.Env = append(h.nspawn.Env, "SYSTEMD_SECCOMP=0")
	}
	h.nspawn.Stdout, h.nspawn.Stderr = console, console
	return h.nspawn.Start()
}

// await waits until systemd reports that it is up.
func (h *Host) await(notices *net.UnixConn) error {
	buf := make([]byte, 4096)
	for {
		n, err := notices.Read(buf)
		if err != nil {
			return fmt.Errorf("wait for systemd: %w", err)
		}
		for line := range strings.Lines(string(buf[:n])) {
			line = strings.TrimSpace(line)
			if pid, ok := strings.CutPrefix(line, "X_NSPAWN_LEADER_PID="); ok {
				if h.leader, err = strconv.Atoi(pid); err != nil {
					return err
				}
			}
			if line == "READY=1" && h.leader != 0 {
				return nil
			}
		}
	}
}

// PID returns the process ID that the host's process 1 has on this machine. It can be used to move a network interface
// into the host.
func (h *Host) PID() int { return h.leader }

// Command returns a command that runs inside the host as a transient systemd service, in the host's cgroups and
// namespaces. The options are those of systemd-run.
func (h *Host) Command(ctx context.Context, options []string, args ...string) *exec.Cmd {
	enter := []string{
		"--target=" + strconv.Itoa(h.leader), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--root", "--wd",
		"systemd-run", "--quiet", "--pipe", "--wait", "--collect",
	}
	return exec.CommandContext(ctx, "nsenter", append(append(append(enter, options...), "--"), args...)...)
}

// Try runs a command inside the host and returns its standard output. The error contains its standard error.
func (h *Host) Try(ctx context.Context, args ...string) (string, error) {
	cmd := h.Command(ctx, nil, args...)
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, said.String())
	}
	return out.String(), nil
}

// Run is like Try, but a command that fails ends the test.
func (h *Host) Run(t testing.TB, args ...string) string {
	t.Helper()
	out, err := h.Try(t.Context(), args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Reboot restarts the host with a new boot ID. Only changes in /var/tmp survive. If graceful is true, systemd shuts
// down first. Otherwise all processes are killed, as in a power failure.
func (h *Host) Reboot(t testing.TB, graceful bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), bootTimeout)
	defer cancel()
	if graceful {
		_, _ = h.Try(ctx, "systemctl", "poweroff") // the shutdown may interrupt the command
		stop := context.AfterFunc(ctx, func() { killGroups(h.name) })
		_ = h.nspawn.Wait()
		if !stop() {
			t.Error("the host did not shut down in time")
		}
	} else {
		killGroups(h.name)
		_ = h.nspawn.Wait() // reports the kill
	}
	if err := sweepGroups(h.name); err != nil {
		t.Fatal(err)
	}
	sweepMounts(h.name)
	if err := h.up(ctx); err != nil {
		t.Fatalf("boot again: %v", err)
	}
}

// close kills all processes inside and removes the host.
func (h *Host) close(t testing.TB) {
	t.Helper()
	killGroups(h.name)
	if h.nspawn != nil && h.nspawn.Process != nil {
		_ = h.nspawn.Process.Kill() // killGroups misses it if it hasn't joined its cgroups yet
		_ = h.nspawn.Wait()         // reports the kill
	}
	if err := sweep(h.name); err != nil {
		t.Errorf("remove the host: %v", err)
	}
}
