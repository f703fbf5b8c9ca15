package backup_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
)

func TestSeries_KeepsDaysTheirFilesAndOtherLines(t *testing.T) {
	ctx, now := t.Context(), time.Date(2027, 3, 10, 12, 0, 0, 0, time.UTC)
	target, err := backup.OpenTarget(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	own := backup.Series{Target: target, Cluster: "c1", Epoch: "e2", KeepDays: 2, KeepOthers: true}
	former := backup.Series{Target: target, Cluster: "c1", Epoch: "e1"}
	add := func(s backup.Series, hours time.Duration, object string) {
		name := backup.NameAt(s.Cluster, s.Epoch, now.Add(-hours*time.Hour))
		err := errors.Join(s.Pool().Retain(ctx, name, []string{"base", object}),
			s.Pool().Folder().Put(ctx, "base", 1, strings.NewReader("x")),
			s.Pool().Folder().Put(ctx, object, 1, strings.NewReader("x")),
			os.WriteFile(filepath.Join(target.String(), name), []byte("x"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	leaves := func(s backup.Series, want ...string) {
		t.Helper()
		_, pruned := own.Prune(ctx, now, 1)
		pruned = errors.Join(pruned, own.PrunePool(ctx))
		sizes, err := s.Pool().Sizes(ctx)
		maps.DeleteFunc(sizes, func(name string, _ int64) bool { return strings.HasSuffix(name, ".list") })
		if got := slices.Sorted(maps.Keys(sizes)); !slices.Equal(got, want) || pruned != nil || err != nil {
			t.Errorf("the pool of %s has %v, want %v: %v, %v", s.Epoch, got, want, pruned, err)
		}
	}
	for hours, object := range map[time.Duration]string{1: "newest", 2: "today", 24: "yesterday", 25: "early", 48: "old"} {
		add(own, hours, object)
	}
	add(former, 1000, "ancient")
	leaves(own, "base", "newest", "yesterday")
	leaves(former, "ancient", "base")
	if size, err := own.OthersSize(ctx); size != int64(3+len("base\nancient")) {
		t.Errorf("the former line has %d bytes, %v", size, err)
	}
	own.KeepOthers = false
	leaves(former)
}
