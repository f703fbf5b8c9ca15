package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/volume/upload"
)

// stageFiles unpacks and stages the mounted files, after the volumes. Each start gets new copies, so these need not
// survive a crash.
func stageFiles(m machine.Machine, r machine.Record) error {
	binds := r.FileBinds()
	for _, b := range binds {
		if err := errors.Join(os.RemoveAll(b.Root), os.Mkdir(b.Root, 0o700)); err != nil {
			return err
		}
	}
	for n, b := range binds {
		file := r.Spec.Runtime.MountFiles[n]
		stored := filepath.Join(m.State, machine.MountedFilesDir, file.ID)
		err := upload.UnpackMount(context.Background(), stored, filepath.Join(b.Root, b.Rel), file)
		if err == nil {
			b.Root, err = filepath.EvalSymlinks(b.Root)
		}
		if err == nil {
			err = stageBind(b, stagedAt(len(r.Binds)+n))
		}
		if err != nil {
			return fmt.Errorf("unpack the mounted file %s: %w", b.At, err)
		}
	}
	return nil
}
