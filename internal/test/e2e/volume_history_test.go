package e2e_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestBackups_OfAFormerVolume gives the name of a volume to a new one, and then returns to the former data.
func TestBackups_OfAFormerVolume(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	s.deployNotes("--backup-keep", "1", "--backup-keep-days", "0", "--backup-pause", "0s")
	s.createKey()
	s.in("notes", "echo precious >/data/text")
	former := s.backUp("notes")
	s.mustCLI("app", "stop", "notes", "--wait")
	s.mustCLI("volume", "remove", "notes", "--force")
	until(t, "the volume is gone", func() bool { return !strings.Contains(s.mustCLI("volume", "list"), "removing") })
	s.mustCLI("app", "start", "notes", "--wait")
	empty := s.backUp("notes")
	s.fails("--backup "+former+" for the previous volume", "volume", "restore", "notes", "--stop-apps")
	s.mustCLI("volume", "restore", "notes", "--backup", former, "--stop-apps")
	says(t, s.mustCLI("app", "list"), "RUNNING")
	s.prints("precious", "exec", "notes", "--", "cat", "/data/text")
	if out := s.mustCLI("volume", "restore", "notes", "--as", "copy"); !strings.Contains(out, former) {
		t.Errorf("after the return to %s: %s", former, out)
	}
	s.backUp("notes")
	if list := s.mustCLI("volume", "list-backups", "notes"); strings.Contains(list, former) || !strings.Contains(list, empty) {
		t.Errorf("%s of the restored volume should have expired, and not %s of the other one:\n%s", former, empty, list)
	}
}

// TestBackups_AreReadWithoutRoom verifies a backup on a disk that is too small for a copy.
func TestBackups_AreReadWithoutRoom(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	volumes := s.light[0].state + "/volumes"
	command(t, "mkdir", "-p", volumes)
	command(t, "mount", "-t", "tmpfs", "-o", "size=200m", "none", volumes)
	defer command(t, "umount", "--lazy", volumes)
	s.deployNotes()
	s.createKey()
	s.backUp("notes")
	s.prints("the files were only read", "volume", "verify", "notes")
	command(t, "find", s.target, "-size", "+400k", "-exec",
		"dd", "if=/dev/zero", "of={}", "seek=400", "count=1", "conv=notrunc", ";")
	s.fails("cannot be restored", "volume", "verify", "notes")
}
