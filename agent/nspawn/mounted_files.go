package nspawn

import (
	"path/filepath"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// MountedFilesDir implements driver.MountedFiles.
func (d *Driver) MountedFilesDir() string {
	return filepath.Join(d.opts.StateDir, machine.MountedFilesDir)
}
