package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// mountSmallDisk gives the volumes of the first node a disk of 4 GiB with ext4.
func (s *backupSite) mountSmallDisk() (unmount func()) {
	dir, image := s.light[0].state+"/volumes", s.t.TempDir()+"/disk"
	command(s.t, "truncate", "--size=4G", image)
	command(s.t, "mkfs.ext4", "-q", "-m0", "-O", "^has_journal", image)
	command(s.t, "mount", "--mkdir", "-o", "loop", image, dir)
	command(s.t, "rmdir", dir+"/lost+found")
	return func() { command(s.t, "umount", "--lazy", dir) }
}

// fillSmallDisk leaves less than a tenth of that disk free.
func (s *backupSite) fillSmallDisk() {
	command(s.t, "fallocate", "--length=3650M", s.light[0].state+"/volumes/.filler")
}

// restoredFiles returns the checksums of some files in a backup of notes, as plain restic restores them.
func (s *backupSite) restoredFiles(id, names string) string {
	out := s.t.TempDir()
	s.restic("restore", id, "--target", out)
	return command(s.t, "sh", "-ec", "cd "+out+"/notes; cksum "+names)
}

// expectBackup makes a backup, and compares some files in it with the volume.
func (s *backupSite) expectBackup(names string) {
	s.t.Helper()
	want := command(s.t, "sh", "-ec", "cd "+s.light[0].state+"/volumes/notes; cksum "+names)
	if got := s.restoredFiles(s.backUp("notes"), names); got != want {
		s.t.Errorf("the backup has\n%s, and the volume\n%s", got, want)
	}
}

// awaitSettled waits until the present files count as unchanged in a backup that begins.
func awaitSettled(t *testing.T) {
	now := time.Now()
	until(t, "the times of the files are past", func() bool { return time.Since(now) > 2100*time.Millisecond })
}

func TestBackups_WithoutReflinksOnlyChangedFilesAreCopied(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	defer s.mountSmallDisk()()
	s.deployNotes()
	s.key = s.createKey()
	s.in("notes", "cd /data; mkdir dir; echo old >same; echo kept >dir/f; touch -d @1 same; truncate -s 60M still; echo x >>still")
	awaitSettled(t)
	s.expectBackup("m same still dir/f")

	s.in("notes", "cd /data; echo new >same; touch -d @1 same; mv dir moved")
	before := mebibytesRead(t, s.light[0].agent.Process.Pid)
	s.expectBackup("m same still moved/f")
	if read := mebibytesRead(t, s.light[0].agent.Process.Pid) - before; read > 30 {
		t.Errorf("the backup has read %d MiB, although the large file is unchanged", read)
	}

	// Without its index, restic reads the files again for which the copy has only stand-ins.
	s.in("notes", "echo newer >/data/same")
	largest := command(t, "sh", "-c", "ls -S "+s.target+"/notes/data/*/* | head -n 1")
	check(t, os.Remove(strings.TrimSpace(largest)))
	s.restic("rebuild-index")
	s.expectBackup("m same still")

	s.fillSmallDisk()
	s.prints("had no disk space for a local snapshot", "volume", "backup", "notes")
	check(t, os.Remove(s.light[0].state+"/volumes/.filler"))
	s.expectBackup("m same still")
	s.restic("forget", "--group-by=host", "--keep-last=3") // the earlier ones may have needed the deleted file
	s.restic("check", "--read-data")
}

// writingRestic runs a script before the next snapshot, which is after the pause. Its argument is the real restic.
const writingRestic = `#!/bin/sh
if [ "$3" = backup ] && [ -e "$0.once" ]; then sh "$0.once"; rm "$0.once"; fi
exec %s "$@"`

func TestBackups_WithoutReflinksUnchangedFilesAddNothing(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	dir, program := t.TempDir(), strings.TrimSpace(command(t, "sh", "-c", "command -v restic"))
	check(t, os.WriteFile(dir+"/restic", fmt.Appendf(nil, writingRestic, program), 0o700))
	check(t, os.Setenv("PATH", dir+":"+os.Getenv("PATH"))) // the test has its own process
	s := newBackupSite(t, 1)
	s.deployNotes()
	s.key = s.createKey()
	s.in("notes", "cd /data; mkdir many few; echo old >few/f; for n in $(seq 2000); do echo $n >many/$n; done")
	awaitSettled(t)
	stored := func() int { return len(command(t, "sh", "-c", "cat "+s.target+"/notes/data/*/*")) }
	s.backUp("notes")
	s.backUp("notes")
	before, want := stored(), command(t, "sh", "-ec", "cd "+s.light[0].state+"/volumes/notes; cksum few/* many/7")

	s.in("notes", "echo new >/data/top")
	check(t, os.WriteFile(dir+"/restic.once", []byte("echo late >"+s.light[0].state+"/volumes/notes/few/g"), 0o600))
	if got := s.restoredFiles(s.backUp("notes"), "few/* many/7"); got != want {
		t.Errorf("the backup has\n%s, and during the pause the volume had\n%s", got, want)
	}
	s.expectBackup("top few/g many/7")
	if added := stored() - before; added > 30<<10 {
		t.Errorf("two backups have added %d bytes", added)
	}
}

func TestBackups_RepairTheirRepository(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	s.deployNotes()
	s.key = s.createKey()
	damage := func(pattern string) {
		files, _ := filepath.Glob(s.target + "/notes/" + pattern)
		for _, name := range files {
			command(t, "sh", "-ec", `printf damage | dd of="$0" bs=1 seek=40 conv=notrunc status=none`, name)
		}
	}
	awaitRepair := func() {
		t.Helper()
		s.fails("has failed", "volume", "verify", "notes")
		s.expectBackup("m")
		s.prints("restorable", "volume", "verify", "notes")
	}
	s.in("notes", "head -c 100000 /dev/urandom >/data/gone")
	first := s.backUp("notes")
	s.in("notes", "rm /data/gone")
	s.backUp("notes")

	for _, pattern := range []string{"keys/*", "config", "index/*"} {
		damage(pattern)
		awaitRepair()
		s.restic("check")
	}
	damage("data/*/*")
	awaitRepair()
	list := s.mustCLI("volume", "list-backups", "notes")
	for line := range strings.Lines(list) {
		if strings.HasPrefix(line, first) && !strings.Contains(line, "damaged") {
			t.Errorf("the backup with lost data is not marked:\n%s", list)
		}
	}
	s.mustCLI("deploy", "notes", "--backup-keep", "2", "--backup-keep-days", "0")
	for range 2 {
		s.backUp("notes")
	}
	s.restic("check", "--read-data")
	if kept, _ := filepath.Glob(s.target + "/notes/damaged/*"); len(kept) == 0 {
		t.Error("the damaged files were not kept")
	}
	t.Log(list)
}
