// Package checkout plays a reader of the manual, who types its commands in a clone of the repository and uses the
// playground. A test that uses it runs in a folder of internal/test, and in [program.InOwnHome].
package checkout

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/internal/test/ssetest"
	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/wait"
)

// Checkout is a directory with the program and the examples, in which a reader types commands.
type Checkout struct {
	t         *testing.T
	Dir       string
	terminals map[string]string // the output files of the commands that keep running
	events    *ssetest.Stream   // of the page's subscription
	interrupt func()            // ends the newest command that keeps running
}

// In returns a checkout that is only a directory, without the program and the examples.
func In(t *testing.T, dir string) *Checkout {
	return &Checkout{t: t, Dir: dir, terminals: map[string]string{}}
}

// New returns a checkout in which `make run` starts real instances. They are killed at the end of the test.
func New(t *testing.T) *Checkout {
	c := In(t, t.TempDir())
	output(t, "sh", "-ec", `mkdir "$0/bin"; ln -s "$(command -v muster)" "$0/bin"; cp -r ../../../examples "$0"`, c.Dir)
	prefix := fmt.Sprint(testproc.Prefix, os.Getpid())
	t.Cleanup(func() { // instances outlive `make run`
		isOfCheckout := func(p testproc.Process) bool { return strings.Contains(p.Command, c.Dir) }
		testproc.SignalAll(testproc.Tree(isOfCheckout), syscall.SIGKILL)
		testproc.SweepGroups(prefix)
	})
	for name, value := range map[string]string{"CGROUP_PREFIX": prefix, "ID": "vm", "CPUS": "2"} {
		t.Setenv("MUSTER_"+name, value)
	}
	return c
}

// NewShared returns a checkout that every user can write.
func NewShared(t *testing.T) *Checkout {
	dir, err := os.MkdirTemp("/var/tmp", "muster-checkout-")
	mustSucceed(t, err)
	prefix := fmt.Sprint(testproc.Prefix, os.Getpid())
	t.Cleanup(func() {
		testproc.SweepGroups(prefix)
		_ = os.RemoveAll(dir)
	})
	output(t, "sh", "-ec", `install -D "$(command -v muster)" "$0/bin/muster"; chmod 1777 "$0"`, dir)
	t.Setenv("MUSTER_CGROUP_PREFIX", prefix)
	t.Setenv("MUSTER_RUN_DIR", dir+"/run")
	t.Setenv("HOME", dir)
	return In(t, dir)
}

// startCluster runs the last line of the recipe of `make run`, whose other lines install and build.
func (c *Checkout) startCluster() {
	if len(c.terminals) > 0 {
		return
	}
	makefile, err := os.ReadFile("../../../Makefile")
	mustSucceed(c.t, err)
	recipe := regexp.MustCompile(`(?s)\nrun:.*?@exec \$\(BIN\)(.*?)\n`).FindSubmatch(makefile)
	c.OpenTerminal("make run", "bin/muster"+string(recipe[1]))
}

// OpenTerminal starts a command that keeps running, and interrupts it at the end of the test.
func (c *Checkout) OpenTerminal(name, line string) {
	out := testproc.NewLog(c.t)
	words := strings.Fields(line)
	process := exec.Command(words[0], words[1:]...)
	process.Dir = c.Dir
	process.Stdout = out
	process.Stderr = out
	mustSucceed(c.t, process.Start())
	c.terminals[name] = out.Name()
	c.interrupt = func() {
		_ = process.Process.Signal(os.Interrupt)
		_ = process.Wait()
	}
	c.t.Cleanup(c.interrupt)
}

// StartDev returns what muster dev has printed once it is ready, and a function that ends it by a signal.
func (c *Checkout) StartDev(prefix, flags string) (string, func(os.Signal) error) {
	out := testproc.NewLog(c.t)
	process := exec.Command("sh", "-c", "exec "+prefix+"bin/muster dev --launch --ephemeral "+flags)
	process.Dir, process.Stdout, process.Stderr = c.Dir, out, out
	mustSucceed(c.t, process.Start())
	end := func(s os.Signal) error {
		_ = process.Process.Signal(s)
		return process.Wait()
	}
	c.t.Cleanup(func() { _ = end(os.Interrupt) })
	return c.AwaitText("cat "+out.Name(), "Ctrl-C stops it"), end
}

// AwaitText repeats a command until it prints a text, and returns that output.
func (c *Checkout) AwaitText(line, text string) string {
	c.t.Helper()
	var out []byte
	if !wait.Poll(func() bool {
		process := exec.Command("sh", "-c", line)
		process.Dir = c.Dir
		out, _ = process.CombinedOutput()
		return strings.Contains(string(out), text)
	}) {
		c.t.Fatalf("%s does not print %q:\n%s", line, text, out)
	}
	return string(out)
}
