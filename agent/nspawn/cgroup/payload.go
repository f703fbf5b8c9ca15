package cgroup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// On v2, systemd-nspawn moves a machine into the group payload, which becomes the root of its cgroup namespace.
// Programs read their limits there or in their own group, so each of these repeats the limits of the machine.
const (
	payloadGroup = "payload"
	initGroup    = "init.scope" // in payloadGroup, for process 1; a booted systemd uses this name
)

// ForProcess returns the group for a process in the machine that has this group. It shows the limits, unless these are
// zero. It creates nothing.
func (g Group) ForProcess(name string, l Limits) Group {
	down := g.Below(name)
	// Machines and processes that earlier releases started have their groups beside the payload.
	if payload := g.Below(payloadGroup); g.V2 && payload.Below(initGroup).exists() && !down.exists() {
		down = payload.Below(name)
		down.Base = g.Dirs[unified]
	}
	down.Limits = l
	return down
}

func (g Group) exists() bool {
	_, err := os.Stat(g.Dirs[unified])
	return err == nil
}

// HoldPayload makes a machine on v2 stop as soon as systemd-nspawn moves it into its group, until ReleasePayload. The
// limits cannot be set earlier, and a command would read them too soon.
func (g Group) HoldPayload() error {
	dir := g.Below(payloadGroup).Dirs[unified]
	return errors.Join(os.MkdirAll(dir, 0o755), write(filepath.Join(dir, freezeFile), "1"))
}

// ReleasePayload sets the limits of memory and processes in the group of HoldPayload, and lets the machine continue. It
// returns false if systemd-nspawn has not moved all processes yet.
func (g Group) ReleasePayload(l Limits) (bool, error) {
	payload := g.Below(payloadGroup)
	if left, err := os.ReadFile(filepath.Join(g.Dirs[unified], "cgroup.procs")); err != nil || len(left) > 0 {
		return false, err
	}
	err := payload.Create()
	if errors.Is(err, unix.EBUSY) {
		return false, nil
	}
	return true, errors.Join(err, payload.LimitSpace(l), payload.Thaw())
}

// LimitPayload repeats the limits at the root of a machine's cgroup namespace. On v1, that is the group itself.
func (g Group) LimitPayload(l Limits) error {
	if !g.V2 {
		return nil
	}
	payload := g.Below(payloadGroup)
	payload.Limits = l
	return payload.Create()
}

// DividePayload moves the processes of a machine from the root of its cgroup namespace into a group below it, because
// only a group without processes can have groups with limits. On v1 it does nothing.
func (g Group) DividePayload(l Limits) (err error) {
	if !g.V2 {
		return nil
	}
	payload := g.Below(payloadGroup)
	leaf := payload.Below(initGroup)
	leaf.Limits = l
	defer func() { err = errors.Join(err, payload.Thaw()) }()
	// Frozen, they neither fork nor see the new group without its limits.
	if err := errors.Join(g.HoldPayload(), os.MkdirAll(leaf.Dirs[unified], 0o755)); err != nil {
		return err
	}
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(time.Millisecond) {
		pids, _ := os.ReadFile(filepath.Join(payload.Dirs[unified], "cgroup.procs"))
		for pid := range strings.FieldsSeq(string(pids)) {
			_ = write(filepath.Join(leaf.Dirs[unified], "cgroup.procs"), pid) // it may be ending; Create notices others
		}
		if err := leaf.Create(); !errors.Is(err, unix.EBUSY) || time.Now().After(deadline) {
			return err
		}
	}
}
