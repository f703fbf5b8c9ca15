package applog_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// A log is deleted early only if the disk is short of space, and the server says that its app was removed.
func TestDiskReserve_LogsOfRemovedAppsMakeRoom(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 100)
	s := applog.Store{Dir: filepath.Join(dir, "logs")}
	for _, key := range []string{"app-1-1", "app-2-1"} {
		_, err := newWriter(s, key, 1, model.Stdout).Write([]byte("a line\n"))
		check(t, err)
	}
	firstIsRemoved := func([]string) ([]string, error) { return []string{"app-1-1", "../filler"}, nil }
	errAway := errors.New("the server is away")

	check(t, s.FreeSpace(firstIsRemoved))
	wantTexts(t, s, model.AppLogRequest{Key: "app-1-1"}, "a line")

	smalldisk.Fill(t, filepath.Join(dir, "filler"))
	if err := s.FreeSpace(func([]string) ([]string, error) { return nil, errAway }); !errors.Is(err, errAway) {
		t.Errorf("without an answer: %v", err)
	}
	wantTexts(t, s, model.AppLogRequest{Key: "app-1-1"}, "a line")

	check(t, s.FreeSpace(firstIsRemoved))
	wantTexts(t, s, model.AppLogRequest{Key: "app-1-1"})
	wantTexts(t, s, model.AppLogRequest{Key: "app-2-1"}, "a line")
	if _, err := os.Stat(filepath.Join(dir, "filler")); err != nil {
		t.Errorf("a path in the answer was deleted: %v", err)
	}
}
