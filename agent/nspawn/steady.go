package nspawn

import (
	"errors"
	"iter"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// settleTime is the age of a file after which each change gives it another time, also with coarse timestamps.
const settleTime = 2 * time.Second

// steadyMachine has the decoded records of a machine that runs without a fault. Health checks and several loops of the
// agent need them every few seconds. Their maps and slices are shared, and must not be changed.
type steadyMachine struct {
	status   driver.Status
	record   machine.Record
	progress machine.Progress
	files    [2]fileVersion
	unsaved  string // path of its records in memory
}

// fileVersion identifies the content of a file.
type fileVersion struct {
	path    string
	inode   uint64
	changed unix.Timespec
}

func versionOf(path string) fileVersion {
	var info unix.Stat_t
	_ = unix.Stat(path, &info) // a missing file has no inode
	return fileVersion{path, info.Ino, info.Ctim}
}

func (v fileVersion) isSettled() bool { return time.Since(time.Unix(v.changed.Unix())) > settleTime }

func (v fileVersion) isCurrent() bool { return v == versionOf(v.path) }

// steadyRecords returns the records that observeSteady has decoded, or nil if they may have changed.
func (d *Driver) steadyRecords(m machine.Machine) *steadyMachine {
	value, _ := d.steady.Load(m.Name)
	s, known := value.(*steadyMachine)
	if known && (!s.files[0].isCurrent() || !s.files[1].isCurrent() || unix.Access(s.unsaved, unix.F_OK) == nil) {
		d.steady.Delete(m.Name)
		return nil
	}
	return s
}

// supervisedRecords is steadyRecords, but also nil if the supervisor has ended.
func (d *Driver) supervisedRecords(m machine.Machine) *steadyMachine {
	s := d.steadyRecords(m)
	if s == nil {
		return nil
	}
	if held, err := m.Held(); !held || err != nil {
		d.steady.Delete(m.Name)
		return nil
	}
	return s
}

// observeSteady is observe, but does not decode the same records of a running machine again.
func (d *Driver) observeSteady(m machine.Machine) (status driver.Status, lost bool, err error) {
	if s := d.supervisedRecords(m); s != nil {
		return s.status, false, nil
	}
	// The versions are taken before reading.
	files := [2]fileVersion{versionOf(m.Path("machine.json")), versionOf(m.Path(machine.ProgressFile))}
	settled := files[0].isSettled() && files[1].isSettled()
	status, lost, err = observe(m)
	isStarting := status.Booting || awaitsUserData(status)
	if err != nil || lost || status.State != driver.Running || status.Damage != "" || isStarting || !settled {
		return status, lost, err
	}
	if r, p, err := d.records(m); err == nil {
		d.steady.Store(m.Name, &steadyMachine{status, r, p, files, m.UnsavedPath("")})
	}
	return status, false, nil
}

// records returns what a machine was launched with, and what runs of it.
func (d *Driver) records(m machine.Machine) (machine.Record, machine.Progress, error) {
	if s := d.steadyRecords(m); s != nil {
		return s.record, s.progress, nil
	}
	r, err := m.Record()
	p, unknown := m.Progress()
	return r, p, errors.Join(err, unknown)
}

// lastRecord returns the record of a machine, and whether it has started. It trusts the last List, which the agent
// calls after each change and each heartbeat.
func (d *Driver) lastRecord(m machine.Machine) (_ machine.Record, started bool) {
	if s, known := d.steady.Load(m.Name); known {
		return s.(*steadyMachine).record, true
	}
	r, p, err := d.records(m)
	return r, err == nil && p.Running
}

// runningRecords yields the machines that run, without those whose records are damaged, which List reports.
func (d *Driver) runningRecords() iter.Seq2[machine.Machine, machine.Record] {
	return func(yield func(machine.Machine, machine.Record) bool) {
		names, _ := d.names() // List reports the error
		for _, name := range names {
			m := d.machine(name)
			if r, runs := d.lastRecord(m); runs && !m.Has("exit.json") && !yield(m, r) {
				return
			}
		}
	}
}
