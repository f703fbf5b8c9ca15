package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/volume/reflink"
)

// mountXFS mounts a new file system with reflinks.
func mountXFS(t *testing.T, dir string) (unmount func()) {
	image := filepath.Join(t.TempDir(), "disk")
	command(t, "truncate", "--size=3G", image)
	command(t, "mkfs.xfs", "-q", image)
	command(t, "mount", "--mkdir", "-o", "loop", image, dir)
	return func() { command(t, "umount", "--lazy", dir) }
}

// describeTree lists everything that a copy must preserve.
func describeTree(t *testing.T, dir string) (lines []string) {
	listed := command(t, "sh", "-c", `cd "$0" && { find . -printf '%p %M %U:%G %n %T@ %l\n'; `+
		`find . -type f -exec cksum {} +; } | sort`, dir)
	for line := range strings.Lines(listed) {
		value := make([]byte, 64)
		n, _ := unix.Lgetxattr(filepath.Join(dir, strings.Fields(line)[0]), "user.note", value)
		lines = append(lines, line+string(value[:max(n, 0)]))
	}
	return lines
}

// awaitTick waits until the clock of file times has passed the present moment.
func awaitTick(t *testing.T) {
	now := time.Now().UnixNano()
	until(t, "the clock ticks", func() bool {
		var tick unix.Timespec
		return unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &tick) == nil && tick.Nano() > now
	})
}

func TestReflinks_CloneOnlyWhatHasChanged(t *testing.T) {
	dir := t.TempDir()
	defer mountXFS(t, dir)()
	from, to := dir+"/from", dir+"/to"
	command(t, "mkdir", from)
	c := reflink.New(from, to)
	update := func(script string, want int) {
		t.Helper()
		command(t, "sh", "-ec", `cd "$0"; `+script, from)
		awaitTick(t)
		if created, err := c.Update(t.Context()); err != nil || created != want {
			t.Fatalf("after %q, %d files were created, want %d: %v", script, created, want, err)
		}
		if diff := cmp.Diff(describeTree(t, from), describeTree(t, to)); diff != "" {
			t.Fatalf("after %q:\n%s", script, diff)
		}
	}
	update("mkdir -p d/e z; echo 1 >d/e/f; echo 2 >h; ln h z/h; echo 3 >m; mkfifo p; ln -s nowhere l", 5)
	update(":", 0)
	update("echo 4 >>d/e/f", 1)
	update("chown 7:8 h d; chmod 6750 h d", 1)
	update("mv z a", 1)
	update("rm -r d l p; ln -s .. d; mkdir l", 1)
	if err := errors.Join(
		unix.Setxattr(from, "user.note", []byte("a"), 0), unix.Setxattr(from+"/m", "user.note", []byte("b"), 0),
	); err != nil {
		t.Fatal(err)
	}
	update(": attributes", 1)

	f, err := os.OpenFile(from+"/m", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	mapped, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Munmap(mapped) }()
	for range 2 {
		mapped[0]++
		update(": a write to mapped memory", 1)
	}
}

// changeLargeFile writes a count into a large file, and then into another file.
const changeLargeFile = `cd /data; n=100000
while :; do n=$((n+1)); echo $n 1<>large; echo $n 1<>z; usleep 20000; done`

// mebibytesRead returns how much a process and its ended children have read.
func mebibytesRead(t *testing.T, pid int) (n int) {
	if _, err := fmt.Sscanf(command(t, "cat", fmt.Sprintf("/proc/%d/io", pid)), "rchar: %d", &n); err != nil {
		t.Fatal(err)
	}
	return n >> 20
}

func TestBackups_WithReflinksResticRunsAfterThePause(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := &backupSite{target: t.TempDir()}
	s.appSite = newAppSite(t, 1, "--volume-backup-to", s.target)
	volumes := s.light[0].state + "/volumes"
	defer mountXFS(t, volumes)()
	s.key = s.createKey()
	large := load.Size(2, 1024)
	s.mustCLI("deploy", "notes", "--volume", "notes:/data", "--user", "0", "--type", "MICRO", "--stable-for", "0s",
		"--wait", "--", "sh", "-c", changeLargeFile)
	command(t, "sh", "-ec", fmt.Sprintf(`cd %s/notes; head -c %dM /dev/urandom >>large
		echo old >same; touch -d @1 same; echo still >still; truncate -s 20M still`, volumes, large))
	s.backUp("notes")

	command(t, "sh", "-ec", "cd "+volumes+"/notes; echo new >same; touch -d @1 same")
	out := t.TempDir()
	before := mebibytesRead(t, s.light[0].agent.Process.Pid)
	id := s.backUp("notes")
	if read := mebibytesRead(t, s.light[0].agent.Process.Pid) - before; read < large || read >= large+20 {
		t.Errorf("the backup has read %d MiB, and the changed files have %d MiB", read, large)
	}
	if said := s.restic("restore", id, "--target", out); !strings.Contains(said, ".backup-copy") {
		t.Errorf("the backup is not of a clone: %s", said)
	}
	var first, second int
	_, _ = fmt.Sscan(command(t, "head", "-qn1", out+"/notes/large", out+"/notes/z"), &first, &second)
	if second == 0 || first != second && first != second+1 {
		t.Errorf("the counts %d and %d are not from one moment", first, second)
	}
	if got := command(t, "sh", "-c", "cd "+out+"/notes; head -qn1 same still; stat -c %Y same"); got != "new\nstill\n1\n" {
		t.Errorf("a change that kept size and time is restored as %q", got)
	}
	if _, err := os.Stat(volumes + "/.backup-copy"); err == nil {
		t.Error("the clone is left")
	}

	command(t, "mount", "--mkdir", "-t", "tmpfs", "none", volumes+"/notes/wal")
	command(t, "sh", "-c", "cd "+volumes+"/notes; truncate -s 7 large; echo precious >wal/segment")
	if got := s.restic("dump", s.backUp("notes"), "/notes/wal/segment"); got != "precious\n" {
		t.Errorf("the backup has %q of a file that cannot be cloned", got)
	}
}
