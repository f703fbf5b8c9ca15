package store_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/internal/test/rowtest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// sharedLog applies each entry to its stores at once.
type sharedLog struct {
	stores  []*store.Store
	entries [][]byte
}

func (l *sharedLog) Append(ctx context.Context, entry []byte) error {
	l.entries = append(l.entries, entry)
	for _, s := range l.stores {
		if taken, err := s.Apply(ctx, uint64(len(l.entries)), entry); err != nil || !taken {
			return fmt.Errorf("taken: %t: %w", taken, err)
		}
	}
	return nil
}

// replicaOf opens a replica with a copy of a store.
func replicaOf(t *testing.T, from *store.Store, o store.Options) *store.Store {
	t.Helper()
	o.Replica = true
	s, file := open(t, o), filepath.Join(t.TempDir(), "copy")
	if err := errors.Join(from.Snapshot(t.Context(), file), s.Install(t.Context(), file)); err != nil {
		t.Fatal(err)
	}
	return s
}

// fillAll gives every field a value that is not zero. All texts are the same, so that references hold.
func fillAll(v reflect.Value, text string, r *rand.Rand) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(epochStart().Add(time.Duration(r.Int64N(1e15))).In(time.FixedZone("", 3600))))
	case v.CanInt():
		v.SetInt(1 + r.Int64N(100))
	case v.CanUint():
		v.SetUint(1 + r.Uint64N(100))
	case v.CanFloat():
		v.SetFloat(r.Float64())
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillAll(v.Elem(), text, r)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillAll(v.Index(0), text, r)
	case v.Kind() == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillAll(key, text, r)
		fillAll(value, text, r)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fillAll(field, text, r)
		}
	}
}

// everyWrite makes each kind of write once, with a row in each table.
func everyWrite(t *testing.T, s *store.Store, text string, r *rand.Rand) {
	t.Helper()
	ctx, at := t.Context(), epochStart().Add(time.Duration(r.Int64N(1e15)))
	j := newJournal(load(t, s))
	b, node := j.batch(), aNode(r.IntN(3))
	rows := reflect.ValueOf(b).Elem()
	for field := range rows.Type().Fields() {
		if field.Type.Kind() == reflect.Slice && !strings.HasPrefix(field.Name, "Deleted") && field.Name != "Changes" {
			fillAll(rows.FieldByIndex(field.Index), text, r)
		}
	}
	b.Audit[0].ID, b.Sequences = 0, map[string]int64{text: r.Int64()}
	commit(t, s, b)
	commit(t, s, j.batch(node, node))
	_, _, compacted := s.Compact(ctx, model.Retention{Keep: 1 + r.IntN(3), MaxAge: -1, BatchRows: 2})
	err := errors.Join(compacted,
		s.SaveLastSeen(ctx, map[model.NodeUID]time.Time{node.UID: at}),
		s.SaveLastUsed(ctx, map[model.KeyID]time.Time{model.KeyID(text): at}),
		func() error { _, err := s.EnsureSecret(ctx, text, text); return err }(),
		s.SaveAuthority(ctx, []byte(text)), s.SaveVolumeBackupKey(ctx, text), s.SaveFeedLayout(ctx, text),
		s.SaveBackup(ctx, &model.Backup{At: at, Target: text}),
		s.SaveRegistryLogin(ctx, model.RegistryLogin{Host: text}), s.DeleteRegistryLogin(ctx, "text0"),
		s.SaveUptime(ctx, []model.UptimeRow{{GroupID: text, Day: 1, Body: text}, {GroupID: "text0", Day: 1}}, at),
		s.ForgetAudit(ctx, at), s.ForgetRequests(ctx, at))
	if err != nil {
		t.Fatal(err)
	}
}

// Stores that get the same entries are equal, and equal to a single store that has made the same writes by itself.
func TestReplica_EntriesHaveEveryColumn(t *testing.T) {
	tier.Require(t, tier.Full)
	for seed := range uint64(5) {
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		single := open(t, store.Options{Dir: dirs[0]})
		log := &sharedLog{}
		for _, dir := range dirs[1:] {
			log.stores = append(log.stores, replicaOf(t, single, store.Options{Dir: dir}))
		}
		leader := log.stores[0]
		leader.Replicate(log)
		for _, s := range []*store.Store{single, leader} {
			r := rand.New(rand.NewPCG(seed, 1))
			for k := range 8 {
				everyWrite(t, s, fmt.Sprint("text", k, []string{"", "'é\x00?"}[k%2]), r)
			}
		}
		want := rowtest.Tables(t, dirs[0])
		for _, dir := range dirs[1:] {
			if diff := cmp.Diff(want, rowtest.Tables(t, dir)); diff != "" {
				t.Fatalf("seed %d:\n%s", seed, diff)
			}
		}
		ctx := t.Context()
		if err := errors.Join(leader.TakeOver(ctx), leader.BeginEpoch(ctx, "test", nil), leader.EncryptAll(ctx)); err != nil {
			t.Fatal(err)
		}
		after := rowtest.Tables(t, dirs[1])
		if diff := cmp.Diff(after, rowtest.Tables(t, dirs[2])); diff != "" || after["counter"] == want["counter"] {
			t.Fatalf("seed %d, after a new term and epoch:\n%s", seed, diff)
		}
		for table, sum := range after {
			if strings.HasPrefix(sum, "0 rows") && table != "audit" && table != "requests" {
				t.Errorf("the test writes nothing to %s", table)
			}
		}
	}
}

func TestReplica_AppliesOnlyWhatFits(t *testing.T) {
	ctx, leader := t.Context(), open(t, store.Options{Dir: t.TempDir()})
	dir := t.TempDir()
	follower := replicaOf(t, leader, store.Options{Dir: dir})
	newer := replicaOf(t, leader, store.Options{Dir: t.TempDir()}.WithMigrations(withAnother(t, "ALTER TABLE nodes ADD COLUMN more text;")))
	log := &sharedLog{stores: []*store.Store{leader, follower, newer}}
	leader.Replicate(log)
	j := newJournal(load(t, leader))
	commit(t, leader, j.batch(aNode(1)))

	if err := leader.Commit(ctx, j.batch(anInstance(1, aNode(9)))); err == nil || len(log.entries) != 1 {
		t.Errorf("a batch that the database refuses: %v, and %d entries", err, len(log.entries))
	}
	before := rowtest.Tables(t, dir)
	for _, s := range log.stores { // as if a former leader's entry came late
		if taken, err := s.Apply(ctx, 2, log.entries[0]); taken || err != nil || s.Applied() != 2 {
			t.Errorf("an entry for another state: %t, %v, %d", taken, err, s.Applied())
		}
	}
	newer.Replicate(&sharedLog{stores: []*store.Store{follower}, entries: make([][]byte, 2)})
	if err := newer.TakeOver(ctx); model.CodeOf(err) != model.Conflict || !strings.Contains(err.Error(), "upgrade") {
		t.Errorf("an entry of a newer version: %v", err)
	}
	file := filepath.Join(t.TempDir(), "copy")
	if err := errors.Join(newer.Snapshot(ctx, file), follower.Install(ctx, file)); model.CodeOf(err) != model.Conflict {
		t.Errorf("the database of a newer version: %v", err)
	}
	if diff := cmp.Diff(before, rowtest.Tables(t, dir)); diff != "" || follower.Applied() != 2 {
		t.Errorf("the follower has changed:\n%s", diff)
	}
}

func TestReplica_AFormerLeaderSaysThatAnotherLeads(t *testing.T) {
	former := open(t, store.Options{Dir: t.TempDir()})
	successor := replicaOf(t, former, store.Options{Dir: t.TempDir()})
	successor.Replicate(&sharedLog{stores: []*store.Store{former, successor}})
	if err := successor.TakeOver(t.Context()); err != nil {
		t.Fatal(err)
	}
	const want = "another server leads the cluster now"
	if _, err := former.Load(t.Context()); model.CodeOf(err) != model.Conflict || err.Error() != want {
		t.Errorf("load: %v, want %s", err, want)
	}
}

// A replica that is killed after an Install has a write-ahead log that belongs to its database.
func TestReplica_OpensAfterAnInstall(t *testing.T) {
	ctx, leader := t.Context(), open(t, store.Options{Dir: t.TempDir()})
	leader.Replicate(&sharedLog{stores: []*store.Store{leader}})
	j, dir, file := newJournal(load(t, leader)), t.TempDir(), filepath.Join(t.TempDir(), "copy")
	commit(t, leader, j.batch(aNode(1)))
	follower := replicaOf(t, leader, store.Options{Dir: dir})
	for round := range 3 {
		killed := copied(t, dir, store.FileName, store.FileName+"-wal")
		if _, err := store.Open(ctx, store.Options{Dir: killed, Replica: true}); err == nil || !strings.Contains(err.Error(), "is a copy of the data directory") {
			t.Fatalf("round %d: a copy opens with %v", round, err)
		}
		if alone := load(t, open(t, store.Options{Dir: killed, Restored: "test"})); len(alone.Nodes) != 1+20*round || len(alone.FormerEpochs) != 1 {
			t.Fatalf("round %d: %d nodes, %d former epochs", round, len(alone.Nodes), len(alone.FormerEpochs))
		}
		if round == 1 {
			checkpoint(t, follower)
		}
		for k := range 20 {
			commit(t, leader, j.batch(aNode(2+20*round+k)))
		}
		if err := errors.Join(leader.Snapshot(ctx, file), follower.Install(ctx, file)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestReplica_RefusesTheClockAndRandomNumbers(t *testing.T) {
	leader, log := open(t, store.Options{Dir: t.TempDir()}), &sharedLog{}
	leader.Replicate(log)
	for _, value := range []string{"random()", "CURRENT_TIMESTAMP", "strftime('%s')", "unixepoch()", "DATE('now')"} {
		err := leader.Write(t.Context(), "UPDATE sequences SET name = "+value)
		if err == nil || !strings.Contains(err.Error(), "must not use the clock") || len(log.entries) > 0 {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestChecksum_DiffersOnlyIfTheStateDoes(t *testing.T) {
	ctx, leader := t.Context(), open(t, store.Options{Dir: t.TempDir()})
	follower := replicaOf(t, leader, store.Options{Dir: t.TempDir()})
	leader.Replicate(&sharedLog{stores: []*store.Store{leader, follower}})
	everyWrite(t, leader, "text", rand.New(rand.NewPCG(1, 1)))
	checksum := func(s *store.Store) [2]uint64 {
		index, sum, err := s.Checksum(ctx)
		if err != nil || index != s.Applied() {
			t.Fatalf("the index is %d: %v", index, err)
		}
		return [2]uint64{index, sum}
	}
	if checksum(leader) != checksum(follower) {
		t.Error("equal stores have different checksums")
	}
	if err := follower.Write(ctx, "UPDATE objects SET body = body || ' '"); err != nil {
		t.Fatal(err)
	}
	if checksum(leader) == checksum(follower) {
		t.Error("a changed row leaves the checksum as it is")
	}
}
