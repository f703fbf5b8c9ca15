package shim_test

import (
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/agent/internal/shim"
)

const execsLeft = "TEST_EXECS_LEFT"

// With execsLeft, the test binary executes itself that many times, and never from its main thread, which init keeps.
func init() {
	left, err := strconv.Atoi(os.Getenv(execsLeft))
	if err != nil {
		return
	}
	if left == 0 {
		_, _ = os.Stdout.WriteString("done")
		os.Exit(0)
	}
	failed := make(chan error)
	go func() { failed <- syscall.Exec(os.Args[0], os.Args, []string{execsLeft + "=" + strconv.Itoa(left-1)}) }()
	panic(<-failed)
}

// A supervisor changes its program before it cleans up. Whoever waits for its end must wait for that too.
func TestProcess_IsAliveWhileItChangesItsProgram(t *testing.T) {
	out, err := os.Create(t.TempDir() + "/out")
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stdout = []string{execsLeft + "=30"}, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Wait() }()
	p, err := shim.Identify(cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	for p.Alive() {
		runtime.Gosched()
	}
	if text, _ := os.ReadFile(out.Name()); string(text) != "done" {
		t.Error("the process counts as ended, but it still runs")
	}
}
