package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Files in the directory of a disk.
const (
	// StandaloneFile marks the disk of an instance that was not launched for a service. Such an instance has /tmp on its
	// disk, and if it boots, set-user-id programs work in it. Disks of older agents lack the file, and keep their behaviour.
	StandaloneFile = "standalone"
	// FirstBootFile has a FirstBoot, until a supervisor has applied it.
	FirstBootFile = "first-boot.json"
)

// RoutineBootFile is in the directory of a machine whose boot runs no user data.
const RoutineBootFile = "routine-boot"

// FirstBoot has what to write to a disk before it boots for the first time.
type FirstBoot struct {
	SSHKeys  []string `json:"sshKeys,omitempty"`
	UserData []byte   `json:"userData,omitempty"`
}

// shutdownTime is the time that systemd gives a unit to stop by default.
const shutdownTime = 90 * time.Second

// IsContainer reports whether the machine runs a container image, with Docker's defaults.
func (r Record) IsContainer() bool { return r.Init != nil && !r.Init.System }

// IsBootedSystem reports whether the machine is a plain instance that boots, and so belongs to its owner.
func (r Record) IsBootedSystem() bool { return r.Standalone && r.Boot }

// HasOwnEtc reports whether the owner's changes of hostname and resolv.conf stay. A rescue must not undo them either.
func (r Record) HasOwnEtc() bool {
	isRescuedSystem := r.Standalone && r.Spec.Rescue && !r.IsContainer()
	return r.IsBootedSystem() || isRescuedSystem
}

// AllowsSetuid reports whether set-user-id programs gain privileges under process 1.
func (r Record) AllowsSetuid() bool {
	if OrZero(r.Spec.Runtime.NoNewPrivileges) {
		return false
	}
	if r.Boot {
		return r.Standalone
	}
	return r.IsContainer()
}

// HasTmpOnDisk reports whether /tmp is the directory of the image, and not a file system in memory.
func (r Record) HasTmpOnDisk() bool { return r.IsContainer() || r.Standalone }

// StopGraceOr returns the time that the machine gets to stop. fallback is the agent's default.
func (r Record) StopGraceOr(fallback time.Duration) time.Duration {
	if r.Boot && r.Standalone {
		fallback = max(fallback, shutdownTime)
	}
	return r.Spec.Runtime.StopGraceOr(fallback)
}

// HasExecutedSystemd reports whether the leader runs neither systemd-nspawn nor muster-init any more.
func (p Progress) HasExecutedSystemd() bool {
	// In the order in which it executes them.
	nspawn, err := os.Stat(fmt.Sprintf("/proc/%d/exe", p.Nspawn.PID))
	exe := fmt.Sprintf("/proc/%d/exe", p.Leader.PID)
	now, gone := os.Stat(exe)
	if err != nil || gone != nil || os.SameFile(nspawn, now) {
		return false
	}
	program, err := os.Readlink(exe)
	return err == nil && filepath.Base(program) != InitName
}

// ExpectsSignal reports whether a process blocks or handles a signal. Process 1 would never see it otherwise.
func ExpectsSignal(p Process, sig unix.Signal) bool {
	blocked, _ := strconv.ParseUint(StatusField(p.PID, "SigBlk"), 16, 64)
	caught, _ := strconv.ParseUint(StatusField(p.PID, "SigCgt"), 16, 64)
	return (blocked|caught)>>(sig-1)&1 == 1
}
