package e2e_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestVolumes_MissingDisk takes the disk of a volume away, brings it back, replaces it, and loses it. The disk is a
// ramfs, which has no extended attributes.
func TestVolumes_MissingDisk(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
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
	s.fails("--empty", "volume", "accept", "notes")
	command(t, "mount", "--bind", disk, place)
	s.mustCLI("app", "start", "notes", "--wait")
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

// TestVolumes_MovedWhileInUse mounts a copy over the volume of a running app, and later a blank disk in its place.
func TestVolumes_MovedWhileInUse(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newBackupSite(t, 2, "--heartbeat-interval", "1s")
	volumes, disk := filepath.Join(s.light[1].state, "volumes"), t.TempDir()
	onNode := func(script string) { command(t, "sh", "-ec", script, volumes, disk) }
	onNode(`mkdir -p "$0"; mount --bind "$0" "$0"; mount --make-shared "$0"; mkdir "$0/notes"`) // shared, as by systemd
	defer onNode(`umount --lazy "$0"`)
	s.createKey()
	s.awaitVolume(model.VolumePresent)
	s.mustCLI("deploy", "notes", "--type", "NANO", "--volume", "notes:/data", "--stable-for", "0s", "--drain-for", "0s",
		"--wait", "--", "sleep", "3600")
	s.in("notes", "echo early >/data/rows")
	onNode(`cp -a "$0/notes/." "$1"; mount --bind "$1" "$0/notes"`)
	s.in("notes", "echo late >/data/rows")
	s.awaitVolume(model.VolumeReplaced)
	s.fails("still uses the previous directory", "volume", "backup", "notes")
	s.fails("muster app stop notes", "volume", "accept", "notes")
	onNode(`umount "$0/notes"`)
	s.awaitVolume(model.VolumePresent)
	s.backUp("notes")

	s.mustCLI("app", "stop", "notes", "--wait")
	onNode(`rm -r "$0/notes"; mkdir "$0/notes"; mount -t tmpfs -o mode=700 none "$0/notes"; mkdir "$0/notes/lost+found"`)
	s.awaitVolume(model.VolumeReplaced)
	until(t, "the refusal names the disk", func() bool { // the agent may have looked between mkdir and mount
		out, err := s.cli("volume", "backup", "notes")
		if err == nil {
			t.Fatalf("the blank disk was backed up: %s", out)
		}
		return strings.Contains(out, "the disk in its place is empty")
	})
	s.mustCLI("app", "start", "notes")
	s.mustCLI("app", "recover", "notes")
	if got := s.in("notes", "echo $(cat /data/rows; ls -A /data; stat -c %a /data)"); got != "late lost+found rows 755" {
		t.Errorf("the app has %q", got)
	}
	onNode(`mountpoint "$0/notes"; test -e "$0/notes/rows"`)
}

// awaitVolume waits until the volume notes has a status, and a size if it is present. It returns its id.
func (s *backupSite) awaitVolume(status model.VolumeStatus) (id string) {
	s.t.Helper()
	until(s.t, "the volume is "+string(status), func() bool {
		for o, err := range s.api.AllVolumes(s.t.Context(), nil) {
			if err == nil && o.Name == "notes" && o.Status == status && (status != model.VolumePresent || o.Size != nil) {
				id = o.ID
				return true
			}
		}
		return false
	})
	return id
}
