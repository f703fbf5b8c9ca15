package e2e_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// TestVolumes_MissingDisk takes the disk of a volume away, brings it back, replaces it, and loses it. The disk is a
// ramfs, which has no extended attributes.
func TestVolumes_MissingDisk(t *testing.T) {
	s := newBackupSite(t, 1, "--heartbeat-interval", "1s")
	disk, place := t.TempDir(), filepath.Join(s.light[0].state, "volumes", "notes")
	command(t, "mount", "-t", "ramfs", "none", disk)
	t.Cleanup(func() { command(t, "sh", "-c", `umount -q "$0"; umount "$1"`, place, disk) })
	command(t, "mkdir", "-p", place)
	command(t, "mount", "--bind", disk, place)
	s.createKey()
	s.mustCLI("deploy", "notes", "--type", "NANO", "--volume", "notes:/data", "--stable-for", "0s", "--drain-for", "0s",
		"--node", s.light[0].id(), "--wait", "--", "sleep", "3600")
	if files := s.in("notes", "ls -A /data; echo customers >/data/rows"); files != "" {
		t.Errorf("the new volume has %q", files)
	}
	s.backUp("notes")
	firstID := s.awaitVolume(model.VolumePresent)
	changeDisk := func(status model.VolumeStatus, script string) {
		s.mustCLI("app", "stop", "notes", "--wait")
		command(t, "sh", "-ec", script, place, disk)
		s.awaitVolume(status)
		s.mustCLI("app", "start", "notes")
	}
	wantData := func() {
		t.Helper()
		until(t, "notes runs", func() bool {
			a, err := s.api.App(t.Context(), "notes")
			return err == nil && a.Status == model.AppRunning
		})
		if rows := s.in("notes", "cat /data/rows"); rows != "customers" {
			t.Fatalf("the app has %q", rows)
		}
	}

	changeDisk(model.VolumeReplaced, `umount "$0"`)
	s.fails("mount its disk", "volume", "backup", "notes")
	s.fails("used by the app notes", "volume", "remove", "notes")
	if list := s.mustCLI("volume", "list"); !regexp.MustCompile(`replaced +- +notes .* ago`).MatchString(list) {
		t.Errorf("the list is\n%s", list)
	}
	command(t, "mount", "--bind", disk, place)
	wantData()

	changeDisk(model.VolumeReplaced, `umount "$0"; cp "$1/rows" "$0"`)
	until(t, "why names the remedy", func() bool {
		why, err := s.api.Why(t.Context(), "notes", 1)
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(why.Remedies, func(r model.Remedy) bool { return r.Command == "mount -a" })
	})
	s.mustCLI("volume", "accept", "notes")
	wantData()

	changeDisk(model.VolumeMissing, `rm -r "$0"`)
	s.mustCLI("app", "recover", "notes")
	wantData()
	backups := s.mustCLI("volume", "list-backups", "notes", "-o", "json")
	if id := s.awaitVolume(model.VolumePresent); id == firstID || !strings.Contains(backups, firstID) {
		t.Errorf("the volume had the id %q and has %q; its backups are %s", firstID, id, backups)
	}
}

// awaitVolume waits until the volume notes has a status, and a size if it is present. It returns its id.
func (s *backupSite) awaitVolume(status model.VolumeStatus) (id string) {
	s.t.Helper()
	until(s.t, "the volume is "+string(status), func() bool {
		for o, err := range s.api.AllVolumes(s.t.Context(), nil) {
			if err == nil && o.Name == "notes" && o.Status == status && (status != model.VolumePresent || o.Size != nil) {
				id = o.ID
			}
		}
		return id != ""
	})
	return id
}
