package e2e_test

import (
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// deployIdle runs the app notes, which leaves its volume alone. It returns the directory of that volume.
func (s *backupSite) deployIdle(more ...string) string {
	s.key = s.createKey()
	s.mustCLI(append(append([]string{
		"deploy", "notes", "--type", "NANO", "--volume", "notes:/data", "--stable-for", "0s", "--drain-for", "0s",
		"--backup-pause", "0s", "--wait",
	}, more...), "--", "sleep", "3600")...)
	return s.light[0].state + "/volumes/notes"
}

func TestBackups_AFailedOneFreesItsSpace(t *testing.T) {
	s := newBackupSite(t, 1)
	volume := s.deployIdle()
	command(t, "sh", "-c", "echo precious >"+volume+"/rows")
	s.backUp("notes")
	if list := s.restic("snapshots"); !strings.Contains(list, "muster-volume:") {
		t.Errorf("the backup does not name the id of its volume: %s", list)
	}
	before := s.used()
	failsAndFrees := func() {
		t.Helper()
		s.fails("is full", "volume", "backup", "notes")
		if grown := s.used() - before; grown > 10_000 {
			t.Fatalf("%d bytes are left", grown)
		}
	}
	command(t, "sh", "-c", "head -c 38M /dev/urandom >"+volume+"/mistake")
	failsAndFrees()

	// The data of a backup whose agent was killed leaves no room even for a lock.
	command(t, "sh", "-c", "truncate -s 1M "+volume+"/mistake; cd "+s.target+"/notes/data; mkdir -p 00; "+
		"! cat /dev/zero >00/"+strings.Repeat("0", 64))
	failsAndFrees()
	s.backUp("notes")
	s.restic("check", "--read-data")
}

func TestBackups_TheCommandAfterRunsInEveryCase(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 1)
	lock := s.deployIdle() + "/locked"
	s.backUp("notes")
	s.mustCLI("deploy", "notes", "--before-backup", `sh -c "touch /data/locked; sleep 600"`,
		"--after-backup", "rm /data/locked", "--wait")
	locked := func() bool { _, err := os.Stat(lock); return err == nil }

	command(t, "mv", s.target+"/notes/config", s.target+"/notes/aside")
	command(t, "rm", "-r", s.target+"/notes/spare") // from which the backup would repair that
	command(t, "touch", lock)
	s.fails("has lost its config file", "volume", "backup", "notes")
	if locked() {
		t.Fatal("it has not run after a failure of the repository")
	}
	command(t, "mv", s.target+"/notes/aside", s.target+"/notes/config")

	s.mustCLI("volume", "backup", "notes", "--detach")
	until(t, "the first command has run", locked)
	s.mustCLI("app", "stop", "notes", "--wait")
	s.mustCLI("app", "start", "notes", "--wait")
	until(t, "it has run in the next replica", func() bool { return !locked() })
}
