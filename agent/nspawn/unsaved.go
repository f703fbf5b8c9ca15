package nspawn

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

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
