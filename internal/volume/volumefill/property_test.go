package volumefill_test

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	_ "github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// history is a random life of a local path with a database beside a configuration.
type history struct {
	*site
	random   *rand.Rand
	edits    int
	versions []*volumefill.Plan // since the last down
	rows     string             // that the live database must have
	served   bool               // the service has written them
	sent     []string           // the rows of all local databases so far
}

// TestFill_NeverMixesDatabases checks that the live database is wholly the service's or wholly a local one, and that
// each local change arrives or is named.
func TestFill_NeverMixesDatabases(t *testing.T) {
	seeds := 12
	if os.Getenv(load.Variable) == "full" {
		seeds = 500
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{site: newSite(t, "mkdir src"), random: rand.New(rand.NewPCG(uint64(seed), 0))}
			h.insertRows("src")
			h.editText("src")
			h.copyDirectory("src", "backup")
			h.deploy()
			for range 30 {
				h.takeStep()
				if got := h.readRows("node"); got != h.rows {
					t.Fatalf("the live database has %s, want %s", got, h.rows)
				}
			}
		})
	}
}

func (h *history) takeStep() {
	steps := strings.Fields("up up up up local-rows local-rows local-text service-rows service-text down rollback " +
		"rollback back-up export restore")
	step := steps[h.random.IntN(len(steps))]
	h.t.Log(step)
	switch running := len(h.versions) > 0; {
	case step == "up":
		h.deploy()
	case step == "local-rows":
		h.insertRows("src")
	case step == "local-text":
		h.editText("src")
	case step == "service-rows" && running:
		h.insertRows("node")
		h.rows, h.served = h.readRows("node"), true
	case step == "service-text" && running:
		h.editText("node")
	case step == "down":
		h.versions, h.deployed = nil, model.VolumeFill{}
	case step == "rollback" && running:
		h.rollBack(h.versions[h.random.IntN(len(h.versions))])
		if got := h.readRows("node"); !h.served && slices.Contains(h.sent, got) {
			h.rows = got
		}
	case step == "back-up":
		h.copyDirectory("src", "backup")
	case step == "export":
		h.copyDirectory("node/", "backup")
	case step == "restore":
		h.copyDirectory("backup", "src")
	}
}

// deploy answers a refusal in one of the ways that a user has.
func (h *history) deploy() {
	p, err := h.prepare()
	if _, refused := errors.AsType[*volumefill.Conflict](err); refused || h.rows != "" && h.random.IntN(10) == 0 {
		answer := h.random.IntN(3)
		if answer == 0 {
			return
		}
		h.options = volumefill.Options{KeepData: answer == 1, ReplaceData: answer == 2}
		p, err = h.prepare()
		h.options.ReplaceData = false
	}
	h.check(err)
	h.t.Log("replaces", p.Replaces, "sends", p.Changed, "withholds", p.Withheld, "leaves", p.Kept)
	h.check(p.Upload(h.t.Context(), h))
	h.expect(h.apply(p), "[]")
	h.versions = append(h.versions, p)
	local := h.readRows("src")
	h.sent = append(h.sent, local)
	if p.Replaces {
		h.expect(h.readRows(p.KeptAs), h.rows)
	}
	isDatabase := func(name string) bool { return strings.HasPrefix(name, "app.db") }
	named := slices.ContainsFunc(slices.Concat(p.Withheld, p.Kept), isDatabase)
	if p.Replaces || !h.served && !named {
		h.rows, h.served = local, false
	}
	here, _ := os.ReadFile("src/config.yml")
	there, _ := os.ReadFile("node/config.yml")
	if !bytes.Equal(here, there) && !bytes.HasPrefix(there, []byte("node")) && !slices.Contains(p.Withheld, "config.yml") {
		h.t.Fatalf("the volume has the configuration %s instead of %s", there, here)
	}
}

func (h *history) editText(dir string) {
	h.edits++
	h.check(os.WriteFile(dir+"/config.yml", fmt.Append(nil, dir, h.edits), 0o644))
}

func (h *history) copyDirectory(from, to string) {
	h.check(errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from))))
}

func (h *history) openDatabase(dir string) *sql.DB {
	db, err := sql.Open("sqlite3", dir+"/app.db?_journal_mode=WAL&_sync=OFF")
	h.check(err)
	return db
}

// insertRows often leaves the files as a kill does, with the new rows only in the journal.
func (h *history) insertRows(dir string) {
	h.edits++
	db := h.openDatabase(dir)
	_, err := db.Exec(`create table if not exists notes(batch, text);
		with recursive n(i) as (select 1 union all select i+1 from n where i < 20)
		insert into notes select ?, zeroblob(500) from n`, fmt.Sprint(dir, h.edits))
	h.check(err)
	killed := map[string][]byte{}
	if h.random.IntN(2) == 0 {
		for _, name := range []string{"/app.db", "/app.db-wal", "/app.db-shm"} {
			killed[name], err = os.ReadFile(dir + name)
			h.check(err)
		}
	}
	h.check(db.Close())
	for name, content := range killed {
		h.check(os.WriteFile(dir+name, content, 0o644))
	}
}

// readRows examines a copy, because SQLite writes even when it reads.
func (h *history) readRows(dir string) (rows string) {
	h.t.Helper()
	h.copyDirectory(dir+"/", "examined")
	db := h.openDatabase("examined")
	defer db.Close()
	h.check(db.QueryRow("pragma integrity_check").Scan(&rows))
	h.expect(rows, "ok")
	h.check(db.QueryRow("select count(*) || ' rows of ' || group_concat(distinct batch) from notes").Scan(&rows))
	return rows
}
