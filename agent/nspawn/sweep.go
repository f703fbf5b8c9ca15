package nspawn

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
)

const (
	// Prefixes of names of directories that are being created or deleted. A crash can leave such directories behind.
	making = ".new-"
	gone   = ".gone-"
	// unowned is a file that marks a new disk until its machine exists.
	unowned = "unowned"
)

// markUnowned creates the directory of a new disk, with the mark.
func markUnowned(disk string) error {
	if err := os.MkdirAll(disk, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(disk, unowned), nil, 0o600)
}

// markOwned removes the mark, because a machine has the disk.
func markOwned(disk string) error { return machine.RemoveIfExists(filepath.Join(disk, unowned)) }

// sweep deletes, once per driver, what a crash left of machines that were being created or removed.
func (d *Driver) sweep() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.sweepLocked()
}

func (d *Driver) sweepLocked() error {
	if !d.recorded {
		d.recorded = d.recordOlderMounts() == nil // machines have to stop and start on a full disk too
	}
	if d.swept {
		return nil
	}
	for _, pattern := range []string{"machines/" + making, "machines/" + gone, "disks/" + gone} {
		paths, err := filepath.Glob(filepath.Join(d.opts.StateDir, pattern+"*"))
		if err != nil {
			return err
		}
		for _, path := range paths {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(d.sweepLocks(), d.sweepDisks()); err != nil {
		return err
	}
	d.swept = true
	return nil
}

// recordOlderMounts notes what an older agent has left, before this one changes any of it.
func (d *Driver) recordOlderMounts() error {
	names, err := d.names()
	if err != nil {
		return err
	}
	volumes, err := d.Volumes(context.Background())
	if err != nil {
		return err
	}
	var machines []machine.Machine
	for _, name := range names {
		machines = append(machines, d.machine(name))
	}
	mounts.NoteOlderImageVolumes(d.opts.StateDir, machines)
	return mounts.RecordOlder(d.opts.StateDir, machines, volumes)
}

// sweepLocks deletes lock files that belong to no machine.
func (d *Driver) sweepLocks() error {
	entries, err := os.ReadDir(filepath.Join(d.opts.StateDir, "locks"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		m := d.machine(entry.Name())
		if machine.Exists(m.Dir()) {
			continue
		}
		lock, err := m.TryLock()
		if err != nil {
			return err
		}
		if lock == nil { // another call is removing the machine
			continue
		}
		if err := errors.Join(os.Remove(m.LockPath()), lock.Close()); err != nil {
			return err
		}
	}
	return nil
}

// sweepDisks deletes new disks whose machines were never created. It keeps other disks without a machine, because they
// belong to machines with damaged records.
func (d *Driver) sweepDisks() error {
	marks, err := filepath.Glob(filepath.Join(d.opts.StateDir, "disks", "*", unowned))
	if err != nil || len(marks) == 0 {
		return err
	}
	names, err := d.names()
	if err != nil {
		return err
	}
	owned := map[string]bool{}
	for _, name := range names {
		if r, err := d.machine(name).Record(); err == nil { // the disk of a damaged record has no mark
			owned[r.Disk] = true
		}
	}
	for _, mark := range marks {
		remove := os.RemoveAll
		if owned[filepath.Dir(mark)] {
			remove = markOwned
		}
		if err := remove(filepath.Dir(mark)); err != nil {
			return err
		}
	}
	return nil
}

// finishRemovals deletes the files of machines and processes that were removed while the disk was read-only.
func (d *Driver) finishRemovals(ctx context.Context) (err error) {
	processes := filepath.Join(d.opts.StateDir, "processes")
	for _, state := range []string{processes, d.opts.StateDir} {
		entries, _ := os.ReadDir(filepath.Join(machine.UnsavedRoot, state, "machines")) // usually missing
		if len(entries) == 0 || isReadOnly(d.opts.StateDir) {
			continue
		}
		for _, entry := range entries {
			m := machine.Machine{State: state, Name: entry.Name()}
			switch {
			case !m.Removed():
			case state == processes:
				err = errors.Join(err, d.RemoveProcess(ctx, machine.RefOf(m.Name)))
			default:
				err = errors.Join(err, d.Remove(ctx, m.Name))
			}
			if !machine.Exists(m.Dir()) { // in case the directory was deleted by hand
				err = errors.Join(err, m.ForgetUnsaved())
			}
		}
	}
	return err
}
