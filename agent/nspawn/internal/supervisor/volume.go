package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/volume/upload"
)

// mountError is the failure of a mount that the launch has asked for. It says nothing about other launches on the node.
type mountError struct{ error }

// stagedAt returns where the supervisor mounts a machine's n-th bind, for systemd-nspawn to mount it from there.
func stagedAt(n int) string {
	return filepath.Join(machine.RuntimeDir, "muster.volumes", strconv.Itoa(n))
}

// stageBinds mounts the binds of a machine in the supervisor's own mount namespace. It follows no links, because other
// machines can write to allowed directories, and could replace a directory by a link after the check.
func stageBinds(r machine.Record) error {
	for n, b := range r.Binds {
		if err := stageBind(b, stagedAt(n)); err != nil {
			return mountError{fmt.Errorf("mount %s at %s: %w", filepath.Join(b.Root, b.Rel), b.At, err)}
		}
	}
	return nil
}

func stageBind(b machine.Bind, target string) error {
	fd, err := b.Open()
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	if info.Mode&unix.S_IFMT == unix.S_IFDIR {
		err = os.Mkdir(target, 0o700)
	} else {
		err = os.WriteFile(target, nil, 0o600)
	}
	if err != nil {
		return err
	}
	err = unix.Mount("/proc/self/fd/"+strconv.Itoa(fd), target, "", unix.MS_BIND|unix.MS_REC, "")
	if err != nil || !b.Private {
		return err
	}
	return unix.Mount("", target, "", unix.MS_PRIVATE, "")
}

// attachMounts prepares the staged binds for systemd-nspawn. Nothing may change the root's links afterwards.
func (s *supervisor) attachMounts() (err error) {
	if s.mounts, err = mounts.Resolve(s.Machine, s.record, stagedAt); err != nil {
		return err
	}
	s.progress.MountTargets = s.mounts.Targets()
	s.progress.Problems = append(s.progress.Problems, s.mounts.Problems...)
	return s.mounts.Attach()
}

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
