package e2e_test

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// attached returns a launch with --attach and further arguments.
func (c *cloud) attached(args ...string) *exec.Cmd {
	return c.inside(slices.Concat(launchAttached, args)...)
}

// startUntilReady starts a command, and returns its further output after its first line.
func startUntilReady(t *testing.T, command *exec.Cmd) io.ReadCloser {
	t.Helper()
	out, err := command.StdoutPipe()
	check(t, err)
	check(t, command.Start())
	_, err = bufio.NewReader(iotest.OneByteReader(out)).ReadString('\n')
	check(t, err)
	return out
}

func wantExitCode(t *testing.T, command *exec.Cmd, want int) {
	t.Helper()
	if err := command.Wait(); command.ProcessState.ExitCode() != want {
		t.Errorf("%q has ended with %v, want the exit code %d", command.Args[2:], err, want)
	}
}

// volumeFile returns the text of a file in a volume, or "" if it is missing.
func (c *cloud) volumeFile(volume, name string) string {
	text, _ := os.ReadFile(filepath.Join(c.stateDir(), "volumes", volume, name))
	return string(text)
}

func (c *cloud) attachStreams(t *testing.T) {
	input := make([]byte, 20<<20) // far more than the log and all buffers hold
	_, _ = rand.Read(input)
	launch := c.attached("-i", "--name", "copy", "--", "sh", "-c", "echo ready; cat; echo done >&2")
	var notes strings.Builder
	launch.Stdin, launch.Stderr = bytes.NewReader(input), &notes
	out := startUntilReady(t, launch)

	<-time.After(time.Second) // a reader that pauses
	output, err := io.ReadAll(out)

	check(t, err)
	wantExitCode(t, launch, 0)
	if !bytes.Equal(output, input) || notes.String() != "done\n" {
		t.Errorf("%d of %d bytes have arrived, and the error output is %q", len(output), len(input), &notes)
	}
	says(t, c.muster("instance", "show", "copy"), "exited with status 0")

	onFullDisk := c.attached("--name", "unread", "--", "echo", "lost")
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	check(t, err)
	defer full.Close()
	onFullDisk.Stdout = full
	check(t, onFullDisk.Start())
	wantExitCode(t, onFullDisk, exitNoResult)
	c.until("the log has a copy", func() bool { return strings.Contains(c.muster("logs", "unread"), "lost") })
}

func (c *cloud) hangUp(t *testing.T) {
	const interrupted, brokenPipe = 130, 141
	c.muster("deploy", "idle", "--type", "NANO", "--wait", "--", "sleep", "1000")
	for _, prefix := range [][]string{launchAttached, {"muster", "run", "idle"}} {
		closedTerminal := c.inside(slices.Concat(prefix, []string{"--", "sh", "-c", "echo ready; exec sleep 1000"})...)
		startUntilReady(t, closedTerminal)
		check(t, closedTerminal.Process.Signal(syscall.SIGHUP))
		wantExitCode(t, closedTerminal, interrupted)

		closedPipe := c.inside(slices.Concat(prefix, []string{"--", "yes"})...)
		check(t, startUntilReady(t, closedPipe).Close())
		wantExitCode(t, closedPipe, brokenPipe)
	}
	c.muster("app", "remove", "idle", "--wait")

	for instance, err := range c.api.AllInstances(t.Context(), nil) {
		check(t, err)
		if instance.Desired != model.WantTerminated {
			t.Errorf("%s is left as %s", instance.ID, instance.Status)
		}
	}
}

// cutInput ends a session in the middle of its input. The command must not go on as it does after a whole input.
func (c *cloud) cutInput(t *testing.T) {
	script := []string{"--", "sh", "-c", "echo ready $$ >/data/pid; cat /data/pid; cat >/data/new; mv /data/new /data/db"}
	const mount = "--volume=rows:/data:shared"
	c.muster("instance", "launch", "--type", "SMALL", "--name", "box", mount, "--wait")
	prefixes := [][]string{
		append(slices.Clone(launchAttached), "-i", mount),
		{"muster", "exec", "box"},
		{"muster", "exec", "box", "--tools"}, // has a supervisor of its own
	}
	cuts := map[string]func(caller *exec.Cmd){
		"the caller is killed": func(caller *exec.Cmd) { check(t, caller.Process.Kill()) },
		"the agent is killed":  func(*exec.Cmd) { c.killAgent(); c.startAgent() },
	}
	for name, cut := range cuts {
		for _, prefix := range prefixes {
			c.until("commands run", func() bool { _, err := c.try("exec", "box", "--", "true"); return err == nil })
			caller := c.inside(slices.Concat(prefix, script)...)
			input, err := caller.StdinPipe()
			check(t, err)
			startUntilReady(t, caller)
			_, err = io.WriteString(input, name+prefix[len(prefix)-1])
			check(t, err)
			c.until("half of the input has arrived", func() bool { return c.volumeFile("rows", "new") == name+prefix[len(prefix)-1] })

			cut(caller)

			if caller.Wait() == nil {
				t.Errorf("%s: %q has succeeded", name, prefix)
			}
			c.until("the command has ended", func() bool { return exec.Command("pgrep", "-f", "mv /data/new").Run() != nil })
			if c.volumeFile("rows", "db") != "" {
				t.Fatalf("%s: the command of %q has taken half of its input for the whole", name, prefix)
			}
		}
	}
	c.muster("instance", "terminate", "box", "--wait")
}

// outliveAgent kills the agent of a job whose input is complete. The job runs on, once, and keeps its result.
func (c *cloud) outliveAgent(t *testing.T) {
	launch := c.attached("--name", "counted", "--volume", "runs:/data", "--", "sh", "-c",
		"cat; echo run | tee -a /data/runs; until [ -e /data/go ]; do sleep 0.1; done; seq 100000; exit 7")
	var notes strings.Builder
	launch.Stderr = &notes
	startUntilReady(t, launch)

	c.killAgent()
	wantExitCode(t, launch, exitNoResult)
	check(t, os.WriteFile(filepath.Join(c.stateDir(), "volumes", "runs", "go"), nil, 0o644))
	c.startAgent()

	says(t, notes.String(), "may still run")
	ended := c.awaitStatus(c.show("counted").ID, model.Terminated)
	if ended.ExitCode == nil || *ended.ExitCode != 7 || c.volumeFile("runs", "runs") != "run\n" {
		t.Errorf("after the runs %q, it has ended as %+v", c.volumeFile("runs", "runs"), ended)
	}
}

// expireAlone has a job ignore its stop signal while neither the server nor the agent runs.
func (c *cloud) expireAlone(t *testing.T) {
	c.muster("instance", "launch", "--type", "SMALL", "--name", "late", "--volume", "late:/data", "--ephemeral",
		"--max-lifetime", "6s", "--stop-grace", "1s", "--wait", "--",
		"sh", "-c", "trap 'echo signal >/data/note' TERM; while :; do sleep 0.1; done")
	c.killAgent()
	check(t, c.server.Process.Kill())
	_ = c.server.Wait() // it was killed

	c.until("the job has ended", func() bool { return c.left()["processes"] == 0 })

	c.startServer()
	c.startAgent()
	ended := c.awaitStatus(c.show("late").ID, model.Terminated)
	says(t, ended.StatusReason, "maximum lifetime of 6s")
	says(t, c.volumeFile("late", "note"), "signal")
}

// TestAttach_BehavesLikePodman runs the same commands with the same input in both, and compares all that comes back.
func TestAttach_BehavesLikePodman(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "podman", "runc")
	c := newCloud(t)
	dir := t.TempDir()
	podman := fmt.Sprintf("podman --root %s/store --runroot /run/podman --storage-driver vfs --runtime runc "+
		"--cgroup-manager cgroupfs --events-backend none", dir)
	parent := fmt.Sprint("muster-podman-", os.Getpid())
	t.Cleanup(func() {
		check(t, exec.Command("find", "/sys/fs/cgroup", "-depth", "-type", "d", "-path", "*/"+parent+"*", "-delete").Run())
	})
	// Its files in /run and /var/lib end with the mount namespace.
	inPrivate := func(script string, args ...string) *exec.Cmd {
		script = "for dir in /run /var/lib /dev/shm; do mount -t tmpfs none $dir; done; cd " + dir + "; " + script
		return exec.Command("unshare", append([]string{"--mount", "--net", "sh", "-ec", script, "sh"}, args...)...)
	}
	build := "install -D /bin/busybox root/bin/busybox; for p in sh cat seq; do ln -s busybox root/bin/$p; done; " +
		"touch root/plain; tar -cf root.tar -C root .; " + podman + " import --change ENV=PATH=/bin root.tar box; " +
		podman + " save --format oci-dir --output image box"
	if said, err := inPrivate(build).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	c.muster("image", "import", "box", dir+"/image")
	input := make([]byte, 100_000_000)
	_, _ = rand.Read(input)
	describe := func(command *exec.Cmd, stdin []byte) string {
		sum, notes := sha256.New(), new(strings.Builder)
		command.Stdin, command.Stdout, command.Stderr = bytes.NewReader(stdin), sum, notes
		_ = command.Run() // the exit code is compared
		code := command.ProcessState.ExitCode()
		if code == 126 || code == 127 { // each has its own message
			notes.Reset()
		}
		return fmt.Sprintf("exit code %d, output %x, error output %q", code, sum.Sum(nil), notes)
	}
	for _, test := range []struct {
		command []string
		stdin   []byte
	}{
		{command: []string{"cat"}, stdin: input},
		{command: []string{"sh", "-c", "seq 1000000; echo failed >&2; exit 3"}},
		{command: []string{"/plain"}},
		{command: []string{"missing"}},
		{command: []string{"sh", "-c", "sh -c 'kill -KILL $$' 2>&-; exit"}}, // process 1 of podman ignores its own signals
		{command: []string{"sh", "-c", "exec 2>&-; sh -c 'kill $$'; exit"}},
	} {
		run := "exec " + podman + ` run --rm -i --network none --cgroup-parent /` + parent +
			` --log-driver none --ulimit nofile=1024 --ulimit nproc=4096 box "$@"`
		want := describe(inPrivate(run, test.command...), test.stdin)
		got := describe(c.attached(append([]string{"-i", "--image", "box", "--"}, test.command...)...), test.stdin)
		if got != want {
			t.Errorf("%q:\n got %s\nwant %s", test.command, got, want)
		}
	}
}
