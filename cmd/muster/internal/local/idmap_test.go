package local_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/internal/sys/thread"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const nobody = 65534

// TestServers_OfADynamicUser finds a server whose files belong to nobody, and to the server in its own mounts: this is
// how systemd 257 runs a unit with DynamicUser=. Only root can do that, and only root finds such a server.
func TestServers_OfADynamicUser(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	if os.Geteuid() != 0 {
		t.Fatal("this test mounts file systems: run it as root")
	}
	for name, c := range map[string]struct {
		mount func(t *testing.T, dir string) error // in the server's mount namespace
		want  int
	}{
		"the server's file":         {mapToRoot, 1},
		"nobody's file":             {func(*testing.T, string) error { return nil }, 0},
		"another file at that path": {hide, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("TMPDIR", "/var/tmp") // /tmp may be a tmpfs or an overlay, which not every kernel can map
			lookup, _ := environment(t)
			state := t.TempDir()
			keyFile := filepath.Join(state, "admin.key")
			path, _ := announce(t, lookup, keyFile)
			for _, own := range []string{state, keyFile} {
				if err := os.Chown(own, nobody, nobody); err != nil {
					t.Fatal(err)
				}
			}
			announceFor(t, path, process(t, func() error { return c.mount(t, state) }))
			if servers := found(lookup, keyFile); len(servers) != c.want {
				t.Errorf("it found %+v", servers)
			}
		})
	}
}

// process starts a process in a mount namespace that mount prepares.
func process(t *testing.T, mount func() error) (pid int) {
	t.Helper()
	cmd := exec.Command("sleep", "infinity")
	err := thread.Run(func() error {
		if err := unix.Unshare(unix.CLONE_FS | unix.CLONE_NEWNS); err != nil {
			return err
		}
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			return err
		}
		if err := mount(); err != nil {
			return err
		}
		return cmd.Start()
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return cmd.Process.Pid
}

// mapToRoot mounts dir over itself, so that nobody's files in it are root's.
func mapToRoot(t *testing.T, dir string) error {
	t.Helper()
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: nobody, HostID: 0, Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: nobody, HostID: 0, Size: 1}},
	}
	if err := holder.Start(); err != nil {
		return err
	}
	defer func() { _ = holder.Process.Kill(); _ = holder.Wait() }()
	users, err := os.Open("/proc/" + strconv.Itoa(holder.Process.Pid) + "/ns/user")
	if err != nil {
		return err
	}
	defer users.Close()
	tree, err := unix.OpenTree(unix.AT_FDCWD, dir, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return err
	}
	defer unix.Close(tree)
	mapped := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_IDMAP, Userns_fd: uint64(users.Fd())}
	if err := unix.MountSetattr(tree, "", unix.AT_EMPTY_PATH, &mapped); err != nil {
		return err
	}
	return unix.MoveMount(tree, "", unix.AT_FDCWD, dir, unix.MOVE_MOUNT_F_EMPTY_PATH)
}

// hide mounts another directory over dir, with a key file of root's.
func hide(t *testing.T, dir string) error {
	t.Helper()
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, "admin.key"), nil, 0o600); err != nil {
		return err
	}
	return unix.Mount(other, dir, "", unix.MS_BIND, "")
}

// announceFor changes an announcement to that of another process.
func announceFor(t *testing.T, path string, pid int) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var s local.Server
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		t.Fatal(err)
	}
	s.PID = pid
	if s.Started, err = strconv.ParseUint(strings.Fields(string(stat))[21], 10, 64); err != nil {
		t.Fatal(err)
	}
	if text, err = json.Marshal(s); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}
