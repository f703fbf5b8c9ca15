package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// copied copies the files of a running server's directory, as a kill leaves them.
func copied(t *testing.T, from string, names ...string) string {
	t.Helper()
	to := t.TempDir()
	for _, name := range names {
		data, err := os.ReadFile(filepath.Join(from, name))
		if err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(to, name), string(data))
	}
	return to
}

const walName = "muster.db-wal"

func checkpoint(t *testing.T, s *store.Store) {
	t.Helper()
	if whole, err := s.Checkpoint(t.Context()); err != nil || !whole {
		t.Fatalf("checkpoint: whole %v, %v", whole, err)
	}
}

func TestCheckpoint_MakesTheDatabaseFileWhole(t *testing.T) {
	dir := t.TempDir()
	s := open(t, store.Options{Dir: dir})
	j := newJournal(load(t, s))
	for n := range 50 {
		commit(t, s, j.batch(aNode(n)))
	}
	checkpoint(t, s)
	alone := open(t, store.Options{Dir: copied(t, dir, store.FileName)})
	if nodes := len(load(t, alone).Nodes); nodes != 50 {
		t.Errorf("the database file alone has %d nodes", nodes)
	}
}

// A server can be killed at any moment between commits and checkpoints, and starts again.
func TestOpen_AcceptsWhatAKillLeaves(t *testing.T) {
	tier.Require(t, tier.Full)
	dir := t.TempDir()
	s := open(t, store.Options{Dir: dir})
	j := newJournal(load(t, s))
	for n := range 60 {
		commit(t, s, j.batch(aNode(n)))
		if n%7 == 0 {
			checkpoint(t, s)
		}
		killed := open(t, store.Options{Dir: copied(t, dir, store.FileName, walName)})
		if nodes := len(load(t, killed).Nodes); nodes != n+1 {
			t.Fatalf("after %d nodes it has %d", n+1, nodes)
		}
		if err := killed.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOpen_RefusesALogOfAnotherDatabase(t *testing.T) {
	dir := t.TempDir()
	s := open(t, store.Options{Dir: dir})
	j := newJournal(load(t, s))
	copies := []string{copied(t, dir, store.FileName, walName)} // the file has nothing yet
	for n := range 40 {
		commit(t, s, j.batch(aNode(n)))
		if n%10 == 9 {
			checkpoint(t, s)
			commit(t, s, j.batch(aNode(100+n))) // begins another log
			copies = append(copies, copied(t, dir, store.FileName, walName))
		}
	}
	other := t.TempDir()
	made(t, other, 3)
	copies = append(copies, copied(t, other, store.FileName))
	for which, database := range copies {
		for log := range copies[:len(copies)-1] {
			mixed := copied(t, database, store.FileName)
			data, err := os.ReadFile(filepath.Join(copies[log], walName))
			if err != nil {
				t.Fatal(err)
			}
			write(t, filepath.Join(mixed, walName), string(data))
			before := contents(t, mixed)
			again, err := store.Open(t.Context(), store.Options{Dir: mixed})
			if err == nil {
				if err := again.Close(); err != nil {
					t.Error(err)
				}
			}
			if which == log {
				if err != nil {
					t.Errorf("database %d with its own log: %v", which, err)
				}
				continue
			}
			if model.CodeOf(err) != model.Conflict || !strings.Contains(err.Error(), "does not belong to the database") {
				t.Errorf("database %d with the log of %d: %v", which, log, err)
			}
			same(t, before, contents(t, mixed))
		}
	}
}

func TestOpen_RefusesToBeginBesideRemains(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  model.Code
	}{
		"an empty directory":       {nil, ""},
		"an admin key":             {map[string]string{"admin.key": "x"}, model.Conflict},
		"an image":                 {map[string]string{"images/a": "x"}, model.Conflict},
		"an image, empty database": {map[string]string{"images/a": "x", "muster.db": ""}, model.Conflict},
		"something else":           {map[string]string{"notes": "x"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.Mkdir(filepath.Join(dir, "images"), 0o700); err != nil {
				t.Fatal(err)
			}
			for name, text := range c.files {
				write(t, filepath.Join(dir, name), text)
			}
			s, err := store.Open(t.Context(), store.Options{Dir: dir, Remains: []string{"images", "admin.key"}})
			if err == nil {
				defer s.Close()
			}
			if model.CodeOf(err) != c.want {
				t.Errorf("got %v", err)
			}
		})
	}
}

// A copy that was made while the file had nothing but its header is a database without tables.
func TestOpen_RefusesAnEmptyCopyBesideRemains(t *testing.T) {
	dir := t.TempDir()
	fill(t, open(t, store.Options{Dir: dir}), 3, 3)
	alone := copied(t, dir, store.FileName)
	write(t, filepath.Join(alone, "admin.key"), "x")
	o := store.Options{Dir: alone, Remains: []string{"admin.key"}, RestoreAdvice: "run muster backup restore"}
	s, err := store.Open(t.Context(), o)
	if err == nil {
		_ = s.Close()
	}
	if model.CodeOf(err) != model.Conflict || !strings.Contains(err.Error(), "muster backup restore") {
		t.Errorf("got %v", err)
	}
}
