package isolate_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMain(m *testing.M) {
	tier.Default(tier.Full, tier.Root)
	os.Exit(isolate.Run(m, isolate.Options{}))
}

// TestRun_GivesNamespaces also fails on request, for TestRun_ReportsFailures.
func TestRun_GivesNamespaces(t *testing.T) {
	switch os.Getenv("FAULT") {
	case "error":
		t.Error("as requested")
	case "exit":
		os.Exit(3)
	case "race":
		fmt.Fprintln(os.Stderr, "WARNING: DATA RACE")
	}
	if links, err := net.Interfaces(); err != nil || links[0].Flags&net.FlagUp == 0 {
		t.Errorf("the interfaces are %v: %v", links, err)
	}
	for _, kind := range []string{"net", "mnt"} {
		own, _ := os.Readlink("/proc/self/ns/" + kind)
		if parent, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/%s", os.Getppid(), kind)); err != nil || own == parent {
			t.Errorf("it shares %s with its parent: %v", own, err)
		}
	}
}

func TestRun_ReportsFailures(t *testing.T) {
	for _, fault := range []string{"error", "exit", "race"} {
		t.Setenv("FAULT", fault)
		out, err := exec.Command(os.Args[0], "-test.run=.", "-test.skip=Failures").CombinedOutput()
		if err == nil || strings.Count(string(out), "--- FAIL: TestRun_GivesNamespaces") != 1 {
			t.Errorf("%s: %v: %s", fault, err, out)
		}
	}
}
