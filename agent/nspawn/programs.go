package nspawn

import (
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/internal/pid1/program"
	"github.com/muster-cloud/muster/agent/internal/shim"
	shimprogram "github.com/muster-cloud/muster/agent/internal/shim/program"
)

// programsDir has one copy of muster-shim and muster-init for all machines, which therefore share their memory.
const programsDir = "/run/muster-agent/programs"

// storePrograms is for the agent, so that the memory of the copies counts against no machine.
func storePrograms() {
	_, _ = storeProgram(shim.Name, shimprogram.Binary()) // supervisors work without them
	_, _ = storeProgram(initName, program.Binary())
}

// openProgram returns the shared copy of a program, as sealProgram does.
func openProgram(name, binary string) (*os.File, error) {
	path, err := storeProgram(name, binary)
	if err != nil {
		return nil, err
	}
	return sealProgram(path)
}

// storeProgram writes a program unless it exists, and returns its path. It deletes other versions, which remain in
// memory while they run. It spares new ones, in case the host has agents of two versions.
func storeProgram(name, binary string) (string, error) {
	content := unsafe.Slice(unsafe.StringData(binary), len(binary)) // a conversion would copy megabytes
	path := fmt.Sprintf("%s/%s-%08x", programsDir, name, crc32.ChecksumIEEE(content))
	if exists(path) {
		return path, nil
	}
	if err := os.MkdirAll(programsDir, 0o700); err != nil {
		return "", err
	}
	others, _ := filepath.Glob(programsDir + "/" + name + "-*") // the pattern is valid
	for _, other := range others {
		if info, err := os.Stat(other); err == nil && time.Since(info.ModTime()) > time.Hour {
			_ = os.Remove(other)
		}
	}
	unfinished := path + "." + rand.Text()
	defer os.Remove(unfinished)
	syscall.ForkLock.RLock() // the file could not be executed while a new child has it open
	err := os.WriteFile(unfinished, content, 0o700)
	syscall.ForkLock.RUnlock()
	if err != nil {
		return "", err
	}
	if err := os.Link(unfinished, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return path, nil
}

// sealProgram returns a read-only mount of a file that is attached nowhere. It can be executed also if /run is noexec.
func sealProgram(path string) (*os.File, error) {
	fd, err := unix.OpenTree(unix.AT_FDCWD, path, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("mount %s: %w", path, err)
	}
	sealed := os.NewFile(uintptr(fd), path)
	attributes := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY, Attr_clr: unix.MOUNT_ATTR_NOEXEC}
	if err := unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH, &attributes); err != nil {
		return nil, errors.Join(fmt.Errorf("make the mount of %s read-only: %w", path, err), sealed.Close())
	}
	return sealed, nil
}

// sealedCommand returns the command of a supervisor. The program has to stay open until the command has started.
func sealedCommand(sealed *os.File, args, env []string) *exec.Cmd {
	return &exec.Cmd{
		// Through the entry of this process, because in the child the descriptor may already be another file.
		Path:        fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), sealed.Fd()),
		Args:        args,
		Env:         env,
		Dir:         "/",
		SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
}

// placeInit puts muster-init into initDir. A machine that could get past a read-only mount has its own copy.
func placeInit(policy pid1.Policy) error {
	const bypassing = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_DAC_READ_SEARCH
	path := filepath.Join(initDir, initName)
	if policy.Own&bypassing == 0 && mountInit(path) == nil {
		return nil
	}
	return os.WriteFile(path, []byte(program.Binary()), 0o700)
}

func mountInit(path string) error {
	shared, err := openProgram(initName, program.Binary())
	if err != nil {
		return err
	}
	defer shared.Close()
	if err := os.WriteFile(path, nil, 0o700); err != nil {
		return err
	}
	return unix.MoveMount(int(shared.Fd()), "", unix.AT_FDCWD, path, unix.MOVE_MOUNT_F_EMPTY_PATH)
}

func openShim() (*os.File, error) { return openProgram(shim.Name, shimprogram.Binary()) }
