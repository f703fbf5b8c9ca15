package restic_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/restic"
	"github.com/muster-cloud/muster/model"
)

func TestRetain(t *testing.T) {
	var backups []model.VolumeBackup // every 8 hours, back from noon of day 9
	for k := range 12 {
		at := time.Date(2030, 1, 9, 12-8*k, 0, 0, 0, time.UTC)
		backups = append(backups, model.VolumeBackup{ID: fmt.Sprint(at.Day(), "/", at.Hour()), At: at})
	}
	for _, c := range []struct {
		newest, days int
		always, want []string
	}{
		{2, 0, nil, []string{"9/12", "9/4"}},
		{1, 3, nil, []string{"9/12", "8/20", "7/20"}},
		{4, 2, []string{"6/4"}, []string{"9/12", "9/4", "8/20", "8/12", "6/4"}},
	} {
		kept, expired := restic.Retain(backups, c.newest, c.days, c.always)
		var got []string
		for _, b := range kept {
			got = append(got, b.ID)
		}
		if !slices.Equal(got, c.want) || len(kept)+len(expired) != len(backups) {
			t.Errorf("%+v keeps %v, and deletes %v", c, got, expired)
		}
	}
}

func TestMarkChanged_RenewsOnlyTheCtimeOfChangedFiles(t *testing.T) {
	volume := t.TempDir()
	file := filepath.Join(volume, "dir", "mapped")
	if err := os.Mkdir(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mkfifo(filepath.Join(volume, "pipe"), 0o600); err != nil { // opening it would block
		t.Fatal(err)
	}
	marked := func(since time.Time) (stat unix.Stat_t) {
		if err := restic.MarkChanged(volume, since); err != nil {
			t.Fatal(err)
		}
		if err := unix.Stat(file, &stat); err != nil {
			t.Fatal(err)
		}
		return stat
	}
	before := marked(time.Now().Add(time.Hour))
	after := before
	for deadline := time.Now().Add(time.Minute); after.Ctim == before.Ctim && time.Now().Before(deadline); {
		after = marked(time.Time{}) // until the kernel's clock has ticked
	}
	if after.Ctim == before.Ctim || after.Mtim != before.Mtim {
		t.Errorf("the times %v and %v have become %v and %v", before.Ctim, before.Mtim, after.Ctim, after.Mtim)
	}
	if later := marked(time.Unix(after.Ctim.Unix()).Add(1)); later.Ctim != after.Ctim {
		t.Error("a file that has not changed was marked")
	}
}

func TestNewest_SkipsTheHalfOfAnInterruptedJob(t *testing.T) {
	now := time.Now()
	backup := func(id string, age time.Duration) model.VolumeBackup {
		return model.VolumeBackup{ID: id, At: now.Add(-age)}
	}
	data := []model.VolumeBackup{backup("future", -time.Hour), backup("whole", 2*time.Hour), backup("half", time.Hour)}
	restic.NewestFirst(data, now)
	lists := map[string]restic.List{"data": {Backups: data, With: map[string][]string{"half": {"log"}, "whole": {"log"}}}}
	if got := data[restic.Newest(lists, "data")].ID; got != "half" {
		t.Errorf("alone, the newest is %s", got)
	}
	lists["log"] = restic.List{Backups: []model.VolumeBackup{backup("log", 2*time.Hour)}}
	if got := data[restic.Newest(lists, "data")].ID; got != "whole" {
		t.Errorf("with its log, the newest is %s", got)
	}
}

func TestSettle_TrustsNoTimesInMemory(t *testing.T) {
	if since, err := restic.Settle("/dev/shm"); err != nil || !since.IsZero() {
		t.Errorf("files from before %v count as unchanged, %v", since, err)
	}
}
