package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// TestStore_CheckDisk fills a real disk, and makes room again.
func TestStore_CheckDisk(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	if err := unix.Mount("muster-test", dir, "tmpfs", 0, "size=8m"); err != nil {
		t.Fatalf("mount a small disk: %v; run this test as root", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	s := open(t, store.Options{Dir: dir})
	j := newJournal(load(t, s))
	check := func(when string, low, failed bool) model.Disk {
		t.Helper()
		d, err := s.CheckDisk(t.Context())
		if err != nil || d.Path != dir || d.Size != 8<<20 || d.Low() != low || (d.Failure != "") != failed {
			t.Errorf("%s: %+v, %v; want low %t, failed %t", when, d, err, low, failed)
		}
		return d
	}
	check("with room", false, false)
	fill := filepath.Join(dir, "fill")
	if err := os.WriteFile(fill, make([]byte, 8<<20), 0o600); err == nil {
		t.Fatal("8 MiB fitted beside the database")
	}
	check("before anything was written", true, true)
	big := aNode(1)
	big.Labels["text"] = strings.Repeat("x", 1<<20)
	err := s.Commit(t.Context(), j.batch(big))
	if model.CodeOf(err) != model.Unavailable {
		t.Fatalf("a commit without room: %v", err)
	}
	check("after a commit failed", true, true)
	if err := os.Remove(fill); err != nil {
		t.Fatal(err)
	}
	check("with room again", false, false)
	if state := load(t, s); len(state.Nodes) != 0 {
		t.Errorf("the refused commit left %d nodes", len(state.Nodes))
	}
	commit(t, s, newJournal(load(t, s)).batch(big))
}
