package nspawn_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/vishvananda/netlink"
	"go.uber.org/goleak"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestMain runs each test in its own process and namespaces. The test binary is the supervisors' too.
//
// The launcher systemd works only in the namespaces of process 1. On a host that exists only for the tests,
// MUSTER_TEST_NETNS keeps them there, one at a time.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "shim" {
		os.Exit(nspawn.Shim(os.Args[2:], nil))
	}
	if len(os.Args) > 1 && os.Args[1] == "agent" {
		os.Exit(agent(os.Args[2], os.Args[3], os.Args[4]))
	}
	if len(os.Args) > 1 && os.Args[1] == "start-process" {
		os.Exit(startOne(os.Args[2], os.Args[3], os.Args[4]))
	}
	if len(os.Args) > 1 && os.Args[1] == "list" {
		os.Exit(list(os.Args[2], os.Args[3]))
	}
	if len(os.Args) > 1 && os.Args[1] == "run-command" {
		os.Exit(runCommand(os.Args[2], os.Args[3]))
	}
	if os.Getenv("MUSTER_TEST_NETNS") != "" {
		if err := loopback(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		goleak.VerifyTestMain(m)
		return
	}
	sweepDead()
	longest := []string{
		"TestSystemd_SameTests", "TestSystemd_Conforms", "TestDriver_Conforms", "TestSystemd", "TestVolumes_AreSeeded",
	}
	tier.Default(tier.Full, tier.Root)
	downloading := []string{"TestFilter_OnDebian12And13", "TestLinks_OnDebian12And13"}
	os.Exit(isolate.Run(m, isolate.Options{First: longest, HostNetwork: downloading, Around: isolate.FindLeaks}))
}

// agent launches one machine, says how, and stays until it is killed.
func agent(state, group, text string) int {
	var spec driver.Spec
	err := json.Unmarshal([]byte(text), &spec)
	if err == nil {
		var status driver.Status
		status, err = nspawn.New(nspawn.Options{StateDir: state, CgroupPrefix: group, Launcher: testLauncher()}).Launch(context.Background(), spec)
		err = errors.Join(err, json.NewEncoder(os.Stdout).Encode(status))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	select {}
}

// startOne starts one process, says how, and stays until it is killed.
func startOne(state, group, text string) int {
	var spec driver.ProcessSpec
	err := json.Unmarshal([]byte(text), &spec)
	if err == nil {
		var status driver.ProcessStatus
		status, err = nspawn.New(nspawn.Options{StateDir: state, CgroupPrefix: group, Launcher: testLauncher()}).StartProcess(context.Background(), spec)
		err = errors.Join(err, json.NewEncoder(os.Stdout).Encode(status))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	select {}
}

// list prints the machines of a state directory, as the next agent finds them.
func list(state, group string) int {
	all, err := nspawn.New(nspawn.Options{StateDir: state, CgroupPrefix: group}).List(context.Background())
	if err = errors.Join(err, json.NewEncoder(os.Stdout).Encode(all)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// loopback sets lo up, as every real host has it.
func loopback() error {
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	return netlink.LinkSetUp(lo)
}
