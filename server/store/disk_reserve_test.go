package store_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/test/smalldisk"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// On a full disk, ordinary requests fail first, then background work such as health changes, and last the requests that
// free space. The server still starts after all of them. An app takes all free space after each step. The disk counts
// as failed from the first refusal of a request.
func TestDiskReserve_LastsForHealthForFreeingSpaceAndForAStart(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := t.TempDir()
	smalldisk.Mount(t, dir, 1200)
	s := open(t, store.Options{Dir: dir})
	diskreserve.Fill(dir)
	j, nodes := newJournal(load(t, s)), 0
	addNode := func(audit ...*model.AuditEntry) error {
		smalldisk.Fill(t, dir+"/app")
		n := aNode(nodes)
		n.Labels["text"] = strings.Repeat("x", 40<<10)
		b := j.batch(n)
		b.Audit = audit
		err := s.Commit(t.Context(), b)
		if err == nil {
			nodes++
		}
		return err
	}
	act := func(action string) []*model.AuditEntry {
		return []*model.AuditEntry{{At: epochStart(), Action: action, Outcome: model.AuditDone}}
	}
	hasFailed := func() bool {
		disk, err := s.CheckDisk(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return disk.Failure != ""
	}
	smalldisk.Fill(t, dir+"/app")
	if hasFailed() {
		t.Error("the disk counts as failed, although its reserve is whole")
	}
	for _, writer := range []struct {
		name  string
		audit []*model.AuditEntry
	}{
		{"ordinary requests", act("deployApp")},
		{"background work", nil},
		{"requests that free space", act("removeApp")},
	} {
		before := nodes
		j = newJournal(load(t, s))
		var err error
		for err == nil {
			err = addNode(writer.audit...)
		}
		if model.CodeOf(err) != model.Unavailable || nodes-before < 20 {
			t.Fatalf("%s ended after %d commits: %v", writer.name, nodes-before, err)
		}
		if !hasFailed() {
			t.Errorf("the disk does not count as failed, although %s are refused", writer.name)
		}
	}
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		smalldisk.Fill(t, dir+"/app")
		s = open(t, store.Options{Dir: dir})
	}
	if got := len(load(t, s).Nodes); got != nodes {
		t.Errorf("%d of %d acknowledged nodes are stored", got, nodes)
	}
}
