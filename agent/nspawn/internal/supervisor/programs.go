package supervisor

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/pid1/program"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// newInitPath returns a path for muster-init in a machine. Through a link, an image can direct the mount of a volume to
// any path that it knows, and its own program would then run unconfined. At a random path, such a launch fails. A
// system that boots has all privileges of muster-init anyway.
func newInitPath(r machine.Record) string {
	if r.Boot {
		return pid1.Program
	}
	return filepath.Join(pid1.Dir, rand.Text(), machine.InitName)
}

// checkInitMounts fails if a link has directed a volume to / or /proc of a container. muster-init executes itself
// through /proc for each process, and may have more capabilities than those.
func (s *supervisor) checkInitMounts() error {
	inside := fmt.Sprintf("/proc/%d/root", s.progress.Leader.PID)
	mounted, mountedErr := os.Stat(s.Path("root"))
	root, rootErr := os.Stat(inside)
	proc, procErr := os.Lstat(inside + "/proc")
	var system unix.Statfs_t
	if err := errors.Join(mountedErr, rootErr, procErr, unix.Statfs(inside+"/proc", &system)); err != nil {
		if !machine.Stays(s.progress.Leader) {
			return machine.ErrMachineEnded
		}
		return fmt.Errorf("check its /proc: %w", err)
	}
	if !os.SameFile(mounted, root) || !proc.IsDir() || system.Type != unix.PROC_SUPER_MAGIC {
		return errors.New("a symbolic link in its image or a volume replaces / or /proc: remove the link")
	}
	return nil
}

// placeInit puts muster-init at a path. A machine that could get past a read-only mount has its own copy.
func placeInit(path string, policy pid1.Policy) error {
	const bypassing = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_DAC_READ_SEARCH
	if policy.Own&bypassing == 0 && mountInit(path) == nil {
		return nil
	}
	return os.WriteFile(path, []byte(program.Binary()), 0o755)
}

func mountInit(path string) error {
	shared, err := machine.OpenProgram(machine.InitName, program.Binary())
	if err != nil {
		return err
	}
	defer shared.Close()
	if err := os.WriteFile(path, nil, 0o700); err != nil {
		return err
	}
	return unix.MoveMount(int(shared.Fd()), "", unix.AT_FDCWD, path, unix.MOVE_MOUNT_F_EMPTY_PATH)
}
