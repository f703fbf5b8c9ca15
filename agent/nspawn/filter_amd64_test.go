package nspawn_test

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/bpf"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/internal/test/testhost"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// callsToCompare returns each number of each calling convention, and the arguments at which filters look.
func callsToCompare() (calls []systemCall) {
	const native, x32 = unix.AUDIT_ARCH_X86_64, 1 << 30
	for number := range uint32(600) {
		calls = append(calls,
			systemCall{number: number, arch: native},
			systemCall{number: number, arch: unix.AUDIT_ARCH_I386},
			systemCall{number: number | x32, arch: native},
			systemCall{number, native, [3]uint64{unix.CLONE_NEWUSER, unix.S_IFBLK, unix.S_IFCHR}},
			systemCall{number, native, [3]uint64{math.MaxUint64, math.MaxUint64, math.MaxUint64}})
	}
	for family := range uint64(unix.AF_MAX) {
		for _, kind := range []uint64{unix.SOCK_STREAM, unix.SOCK_RAW, unix.SOCK_PACKET} {
			for _, protocol := range []uint64{0, unix.NETLINK_AUDIT, 1<<32 | unix.NETLINK_AUDIT} {
				calls = append(calls, systemCall{unix.SYS_SOCKET, native, [3]uint64{family, kind, protocol}})
			}
		}
	}
	return calls
}

// expectedVerdict returns the verdict of the sole filter, given the one with the filters of systemd-nspawn. On Debian
// 13, no call may become allowed, which also proves the list of those that become allowed elsewhere.
func expectedVerdict(call systemCall, withNspawn int, isDebian13 bool) int {
	allowedByDebian13 := []uint32{
		unix.SYS_URETPROBE, unix.SYS_CACHESTAT, unix.SYS_STATMOUNT, unix.SYS_LISTMOUNT, unix.SYS_MSEAL,
		unix.SYS_LSM_GET_SELF_ATTR, unix.SYS_LSM_LIST_MODULES,
		unix.SYS_SETXATTRAT, unix.SYS_GETXATTRAT, unix.SYS_LISTXATTRAT, unix.SYS_REMOVEXATTRAT,
	}
	switch {
	case call.arch != unix.AUDIT_ARCH_X86_64, withNspawn == unix.SECCOMP_RET_ALLOW:
		return withNspawn
	case call.number == unix.SYS_LSM_SET_SELF_ATTR: // Debian 13 has EPERM
		return unix.SECCOMP_RET_ERRNO | int(unix.ENOSYS)
	case !isDebian13 && slices.Contains(allowedByDebian13, call.number):
		return unix.SECCOMP_RET_ALLOW
	}
	return withNspawn
}

// reportNspawnVersion wraps the installed systemd-nspawn, so that it prints another version.
func reportNspawnVersion(t *testing.T, version string) {
	installed, err := exec.LookPath("systemd-nspawn")
	noError(t, err)
	const wrapper = "#!/bin/sh\n[ \"$1\" = --version ] || exec %s \"$@\"\necho systemd %s\n"
	dir := t.TempDir()
	noError(t, os.WriteFile(filepath.Join(dir, "systemd-nspawn"), fmt.Appendf(nil, wrapper, installed, version), 0o755))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// filtersOfLaunch launches a machine, and returns the filters of its process 1.
func (h *host) filtersOfLaunch(t *testing.T, spec driver.Spec) [][]bpf.RawInstruction {
	d := h.open()
	defer remove(t, d)
	return installedFilters(t, run(t, d, spec).PID)
}

func TestFilter_ReplacesThoseOfNspawn(t *testing.T) {
	release, err := os.ReadFile("/usr/lib/os-release")
	noError(t, err)
	isDebian13 := strings.Contains(string(release), "VERSION_CODENAME=trixie")
	h := newHost(t)
	spec, calls := h.containerSpec(t, "a"), callsToCompare()
	for name, settings := range map[string]driver.Spec{
		"defaults":         {},
		"no capabilities":  {Runtime: model.Runtime{CapDrop: []string{"ALL"}, NoNewPrivileges: new(true)}},
		"SYS_ADMIN":        {Capabilities: []string{"SYS_ADMIN"}},
		"usual additions":  {Capabilities: []string{"NET_ADMIN", "SYS_PTRACE", "SYS_TIME", "IPC_LOCK"}},
		"all capabilities": {Capabilities: model.CapabilitySet(math.MaxUint64).Names()},
		"user namespace":   {Runtime: model.Runtime{UserNamespace: new(true)}},
	} {
		t.Run(name, func(t *testing.T) {
			spec.Capabilities, spec.Runtime = settings.Capabilities, settings.Runtime
			sole := h.filtersOfLaunch(t, spec)
			reportNspawnVersion(t, "999")
			both := h.filtersOfLaunch(t, spec)
			if len(sole) != 1 || len(both) < 2 {
				t.Fatalf("filters = %d, and %d with a later systemd; want 1 and more", len(sole), len(both))
			}
			got, withNspawn := evaluateFilters(t, sole, calls), evaluateFilters(t, both, calls)
			for i, call := range calls {
				if want := expectedVerdict(call, withNspawn[i], isDebian13); got[i] != want {
					t.Errorf("verdict for %+v = %#x, want %#x", call, got[i], want)
				}
			}
		})
	}
}

func TestFilter_OfNspawnStays(t *testing.T) {
	h := newHost(t)
	if filters := h.filtersOfLaunch(t, h.spec("a", "sleep 600")); len(filters) < 2 {
		t.Errorf("filters of a system image = %d, want those of systemd-nspawn", len(filters))
	}
	reportNspawnVersion(t, "unknown")
	if filters := h.filtersOfLaunch(t, h.containerSpec(t, "b")); len(filters) < 2 {
		t.Errorf("filters with an unknown version = %d, want those of systemd-nspawn", len(filters))
	}
}

// TestFilter_CoversEachProcess tries each way in which the driver starts a program. Checks and hooks use these too.
func TestFilter_CoversEachProcess(t *testing.T) {
	h := newHost(t)
	d, spec := h.open(), h.containerSpec(t, "a")
	spec.Command, spec.Idle = []string{"sh", "-c", "sleep 600"}, false
	for name, settings := range map[string]model.Runtime{
		"defaults":       {},
		"as process 1":   {Init: new(false)},
		"user namespace": {UserNamespace: new(true)},
	} {
		t.Run(name, func(t *testing.T) {
			spec.Runtime = settings
			defer remove(t, d)
			want := installedFilters(t, run(t, d, spec).PID)
			wantFilter := func(kind string, pid int) {
				if !reflect.DeepEqual(installedFilters(t, pid), want) {
					t.Errorf("the filters of the %s differ from those of process 1", kind)
				}
			}
			wantFilter("entrypoint", pid(t, h, spec.Machine, "payload"))
			wantFilter("service", startProcess(t, d, processSpec(spec.Machine, "sleep 600")).PID)
			for kind, command := range map[string]driver.ExecSpec{
				"command":                 {},
				"command with a terminal": {Window: &driver.Window{Rows: 24, Columns: 80}},
				"command with tools":      {Tools: true},
			} {
				command.Machine = spec.Machine
				h.duringCommand(t, d, command, func(pid int) { wantFilter(kind, pid) })
			}
		})
	}
}

// duringCommand runs a shell in a machine, and calls inspect with its PID while it waits.
func (h *host) duringCommand(t *testing.T, d *nspawn.Driver, command driver.ExecSpec, inspect func(pid int)) {
	marker := h.prefix + "command"
	command.Command = []string{"sh", "-c", "read line", marker}
	input, answer, err := os.Pipe()
	noError(t, err)
	defer input.Close()
	var running errgroup.Group
	running.Go(func() error {
		_, err := d.Exec(t.Context(), command, driver.Streams{Stdin: input, Stdout: io.Discard})
		return err
	})
	defer func() {
		fmt.Fprintln(answer)
		noError(t, errors.Join(answer.Close(), running.Wait()))
	}()
	await(t, d, command.Machine, func(driver.Status) bool { return len(processes(marker)) > 0 })
	inspect(processes(marker)[0])
}

func TestFilter_OnDebian12And13(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "mmdebstrap", tier.Internet)
	for _, release := range []string{"bookworm", "trixie"} {
		t.Run(release, func(t *testing.T) {
			// With curl, it shares the download of TestNesting_Docker.
			h := bootHost(t, testhost.Options{Release: release, Packages: []string{"curl"}, Unfiltered: true})
			runInside(t, h, []string{
				"TestFilter_Replaces", "TestFilter_OfNspawnStays", "TestFilter_Covers", "TestInit_",
			})
		})
	}
}
