package e2e_test

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// noticed is the maximum time to detect a dead peer, on every hop. Clients need the longest: 50 s without a message.
const noticed = 90 * time.Second

// lasting is a command that runs until its session ends.
type lasting struct {
	caller *exec.Cmd
	said   strings.Builder
	ended  chan struct{} // closed when the caller has
	line   string        // the process in the instance, as /proc has it
}

func (c *connections) begin(t *testing.T) *lasting {
	t.Helper()
	seconds := strconv.Itoa(100_000 + rand.IntN(100_000))
	l := &lasting{ended: make(chan struct{}), line: "sleep\x00" + seconds + "\x00"}
	until(t, "the agent runs commands", func() bool { return c.script(t, "muster exec $I -- true").Run() == nil })
	l.caller = c.script(t, "exec muster exec $I -- sleep "+seconds)
	l.caller.Stderr = &l.said
	if err := l.caller.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { defer close(l.ended); _ = l.caller.Wait() }()
	t.Cleanup(func() { _ = l.caller.Process.Kill(); <-l.ended })
	until(t, "the command runs", l.runs)
	return l
}

// runs reports whether the command's process is there.
func (l *lasting) runs() bool {
	commands, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range commands {
		if text, _ := os.ReadFile(path); string(text) == l.line {
			return true
		}
	}
	return false
}

// isKilled waits until the command's process is gone.
func (l *lasting) isKilled(t *testing.T) {
	t.Helper()
	began := time.Now()
	for l.runs() {
		if time.Since(began) > noticed {
			t.Fatalf("the command runs on after %s", noticed)
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Logf("the command was killed after %s", time.Since(began).Round(time.Second))
}

// isTold waits until the caller has ended with an error.
func (l *lasting) isTold(t *testing.T) {
	t.Helper()
	began := time.Now()
	select {
	case <-l.ended:
	case <-time.After(noticed):
		t.Fatalf("the caller waits on after %s", noticed)
	}
	t.Logf("the caller ended after %s: %s", time.Since(began).Round(time.Second), l.said.String())
	if code := l.caller.ProcessState.ExitCode(); code != exitExecFailed || l.said.Len() == 0 {
		t.Errorf("it ended with %d, and said %q", code, l.said.String())
	}
}

// cut takes a host off the network while do runs.
func (c *connections) cut(t *testing.T, k int, do func()) {
	t.Helper()
	c.net.link(t, k, "down")
	defer c.net.link(t, k, "up")
	do()
}

// freeze stops a process while do runs.
func freeze(t *testing.T, process *exec.Cmd, do func()) {
	t.Helper()
	if err := process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = process.Process.Signal(syscall.SIGCONT) }()
	do()
}

func (c *connections) callerIsCutOff(t *testing.T) {
	l := c.begin(t)
	c.cut(t, c.light[1].k, func() { l.isKilled(t) })
}

func (c *connections) agentIsFrozen(t *testing.T) {
	l := c.begin(t)
	freeze(t, c.light[0].agent, func() { l.isTold(t) })
	l.isKilled(t) // once it continues
}

func (c *connections) nodeIsCutOff(t *testing.T) {
	l := c.begin(t)
	c.cut(t, c.light[0].k, func() {
		l.isTold(t)
		l.isKilled(t)
	})
}

func (c *connections) serverIsFrozen(t *testing.T) {
	l := c.begin(t)
	freeze(t, c.server, func() {
		l.isTold(t)
		l.isKilled(t)
	})
}
