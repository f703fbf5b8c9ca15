package server_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// A place that is away is a condition until a backup is there; old backups go, and nothing else.
func TestBackup_ScheduleRetriesAndPrunes(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	place := filepath.Join(t.TempDir(), "away")
	s := open(t, server.Options{Backup: server.BackupOptions{To: place, Every: 100 * time.Millisecond, Keep: 2}})
	defer run(t, s)()
	c := connect(t, s)
	late := func() bool {
		h, err := c.ClusterHealth(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, condition := range h.Conditions {
			if condition.Name == model.BackupLate && strings.Contains(condition.Reason, place) {
				return true
			}
		}
		return false
	}
	eventually(t, "the missing backup is a condition", late)
	if last, err := c.LastBackup(t.Context()); err != nil || last != nil {
		t.Errorf("the last backup is %+v, %v", last, err)
	}
	if err := os.Mkdir(place, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(place, "muster-notes.backup"), "mine", 0o600)
	eventually(t, "the condition ends", func() bool { return !late() })
	last, err := c.LastBackup(t.Context())
	if err != nil || last == nil || !strings.HasPrefix(last.Target, place) {
		t.Fatalf("the last backup is %+v, %v", last, err)
	}
	first := last.Target
	eventually(t, "the first one is removed", func() bool {
		_, err := os.Stat(first)
		return os.IsNotExist(err)
	})
	if _, err := os.Stat(filepath.Join(place, "muster-notes.backup")); err != nil {
		t.Error("a file of somebody else was removed")
	}
}

// A full disk of backups is freed by a lower --backup-keep, as the server's message says: old backups are removed
// although no new one can be written.
func TestBackup_PrunesWhenNoneCanBeWritten(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	data, place := t.TempDir(), filepath.Join(t.TempDir(), "away")
	s := open(t, server.Options{DataDir: data, Backup: server.BackupOptions{To: place, Every: 100 * time.Millisecond, Keep: 2}})
	defer run(t, s)()
	info, err := connect(t, s).ServerInfo(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	full := t.TempDir()
	var names []string
	for i := range 4 {
		names = append(names, backup.NameAt(info.ClusterUID, info.Epoch, time.Now().Add(time.Duration(i-9)*time.Hour)))
		write(t, filepath.Join(full, names[i]), "old", 0o600)
	}
	moved := data + ".moved" // so that the database cannot be copied, and every backup fails
	if err := os.Rename(data, moved); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := os.Rename(moved, data); err != nil {
			t.Error(err)
		}
	}()
	if err := os.Rename(full, place); err != nil {
		t.Fatal(err)
	}
	left := func() string {
		entries, err := os.ReadDir(place)
		if err != nil {
			t.Fatal(err)
		}
		var left []string
		for _, e := range entries {
			left = append(left, e.Name())
		}
		return strings.Join(left, " ")
	}
	eventually(t, "the oldest two are removed", func() bool { return left() == strings.Join(names[2:], " ") })
}

// A trial restore runs with the settings of the original, and so writes to the same target.
func TestBackup_RestoredCopyLeavesTheOriginalsBackups(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	place := t.TempDir()
	schedule := server.BackupOptions{To: place, Every: time.Hour, Keep: 1}
	written := func(s *server.Server, after string) (path string) {
		c := connect(t, s)
		eventually(t, "a backup is written", func() bool {
			last, err := c.LastBackup(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if last != nil {
				path = last.Target
			}
			return path != "" && path != after
		})
		return path
	}
	original := open(t, server.Options{Backup: schedule})
	defer run(t, original)()
	first := written(original, "")
	from, err := os.Open(first)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	dir := t.TempDir()
	if _, err := restore.Into(t.Context(), from, dir, restore.Options{}); err != nil {
		t.Fatal(err)
	}
	schedule.Every = 100 * time.Millisecond
	trial := open(t, server.Options{DataDir: dir, Backup: schedule})
	defer run(t, trial)()
	second := written(trial, first)
	eventually(t, "the copy prunes its own backup", func() bool {
		_, err := os.Stat(second)
		return os.IsNotExist(err)
	})
	if _, err := os.Stat(first); err != nil {
		t.Errorf("the backup of the original: %v", err)
	}
}

func TestBackup_IsWrittenWhenANodeRevealsARestore(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	place := t.TempDir()
	s := open(t, server.Options{Backup: server.BackupOptions{To: place, Every: time.Hour, Keep: 1}})
	defer run(t, s)()
	c := connect(t, s)
	written := func(count int) func() bool {
		return func() bool {
			names, _ := filepath.Glob(filepath.Join(place, "*.backup"))
			return len(names) == count
		}
	}
	eventually(t, "the first backup is written", written(1))
	in := model.RegisterNodeInput{
		ID: "a", Hostname: "a", Addr: "127.0.0.1", Port: 1, Role: model.Compute, CPUCount: 1, MemoryMB: 1024, Incarnation: 1,
	}
	joined, err := c.RegisterNode(t.Context(), in)
	if err != nil {
		t.Fatal(err)
	}
	in.UID = &joined.Node.UID
	info, err := c.ServerInfo(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	in.Epoch = "another.0..0." + info.ClusterUID[:6] + ".1" // the label of an epoch that began with a restore
	if _, err := c.RegisterNode(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new epoch has a backup", written(2))
}

func TestBackup_TheErrorOfALostDatabaseHasTheRestoreCommand(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	o := server.Options{Listen: "127.0.0.1:0", DataDir: t.TempDir(), Backup: server.BackupOptions{To: t.TempDir()}}
	s := open(t, o)
	stop := run(t, s)
	eventually(t, "a backup is recorded", func() bool {
		_, err := os.Stat(filepath.Join(o.DataDir, "newest-backup.json"))
		return err == nil
	})
	if err := errors.Join(stop(), s.Close(), os.Remove(filepath.Join(o.DataDir, "muster.db"))); err != nil {
		t.Fatal(err)
	}
	written, _ := filepath.Glob(filepath.Join(o.Backup.To, "*.backup"))
	_, err := server.Open(t.Context(), o)
	says(t, err, "mv "+o.DataDir+"/* "+o.DataDir+".old && muster backup restore "+written[0]+" --data-dir "+o.DataDir+".")
}
