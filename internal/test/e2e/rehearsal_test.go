package e2e_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// rehearsalStack has a page that reads PostgreSQL for each request, and a table with a duplicate.
type rehearsalStack struct{ *realStack }

func startRehearsalStack(t *testing.T) rehearsalStack {
	s := rehearsalStack{startRealStack(t, "rehearsal", "web", "toolbox", "postgres")}
	s.sql("INSERT INTO orders VALUES ('coffee'), ('coffee')")
	s.request("/", "", "coffee")
	return s
}

func (s rehearsalStack) sql(statement string) string {
	return strings.TrimSpace(s.mustCLI("exec", "rehearsal/web", "--", "psql", "-Atc", statement))
}

// update returns the arguments that rehearse a change of the services.
func (s rehearsalStack) update(services string) []string {
	check(s.t, os.WriteFile(s.source+"/next.yaml", []byte("services: {"+services+"}"), 0o644))
	return []string{"up", "-f", s.source + "/compose.yaml", "-f", s.source + "/next.yaml", "--rehearse", "--wait"}
}

func (s rehearsalStack) migration(statement string) []string {
	return s.update(fmt.Sprintf("migrate: {command: [psql, -c, %q]}", statement))
}

// begin starts a command. wait checks whether it has succeeded, and its output.
func (s rehearsalStack) begin(args []string) (process *os.Process, wait func(succeeds bool, texts ...string)) {
	var out bytes.Buffer
	up := s.beside("muster", args...)
	up.Stdout, up.Stderr = &out, &out
	check(s.t, up.Start())
	return up.Process, func(succeeds bool, texts ...string) {
		s.t.Helper()
		err := up.Wait()
		s.t.Logf("%s%v", &out, err)
		says(s.t, out.String(), texts...)
		if succeeds != (err == nil) {
			s.t.FailNow()
		}
	}
}

func (s rehearsalStack) awaitStep(status model.RehearsalStatus) (o model.Rehearsal) {
	until(s.t, "the rehearsal is "+string(status), func() bool {
		if all, _ := s.api.Rehearsals(s.t.Context(), s.name); len(all) > 0 {
			o = all[0]
		}
		return o.Status == status
	})
	return o
}

// visit requests the page until stop is called, and allows no failure.
func (s rehearsalStack) visit() (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	address := "http://" + addressOf(s.host().k) + ":8000/"
	var visiting sync.WaitGroup
	visiting.Go(func() {
		visits := 0
		for ; delay.Sleep(ctx, 500*time.Millisecond); visits++ {
			var page []byte
			response, err := s.browser.Get(address)
			if err == nil {
				page, err = io.ReadAll(response.Body)
				_ = response.Body.Close()
			}
			if string(page) != "tea\ncoffee\ncoffee\n" {
				s.t.Errorf("the original has answered %q, %v", page, err)
			}
		}
		s.t.Logf("%d visits", visits)
	})
	return func() {
		cancel()
		visiting.Wait()
	}
}

// importNextPostgres imports the installed server with another version of its catalog, as a major release has.
func (s *realStack) importNextPostgres(sql func(string) string) {
	version, err := strconv.ParseUint(strings.TrimSpace(sql("SELECT catalog_version_no FROM pg_control_system()")), 10, 32)
	check(s.t, err)
	encode := func(n uint64) []byte { return binary.NativeEndian.AppendUint32(nil, uint32(n)) }
	s.mustCLI("image", "import", "postgres-next", stackLayout(s.t, "postgres", func(root string) {
		path := newestMatch(root + "/usr/lib/postgresql/*/bin/postgres")
		program, err := os.ReadFile(path)
		check(s.t, err)
		check(s.t, os.Remove(path)) // it may be a hard link
		check(s.t, os.WriteFile(path, bytes.ReplaceAll(program, encode(version), encode(version+1)), 0o755))
	}))
}

func TestCopies_RehearsalStopsWhatFailsOnTheRealData(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRehearsalStack(t)
	s.afterClose = func() { killProcess(s.server) }
	s.importNextPostgres(s.sql)
	defer s.visit()()

	_, wait := s.begin(s.migration("CREATE UNIQUE INDEX ON orders (item)"))
	wait(false, "rehearsal.1 failed: migrate", "(coffee) is duplicated", "rehearsal was not updated")
	_, wait = s.begin(s.update("db: {image: postgres-next}"))
	wait(false, "rehearsal.2 failed: db", "database files are incompatible with server")

	good := s.migration("CREATE INDEX by_item ON orders (item); SELECT pg_sleep(2)")
	up, wait := s.begin(good)
	s.awaitStep(model.RehearsalControl)
	s.fails("rehearsal rehearsal --cancel", good...)
	check(t, up.Signal(os.Interrupt))
	wait(false, "the rehearsal is cancelled")
	says(t, s.mustCLI("project", "rehearsal", s.name), "rehearsal.3 cancelled")

	_, wait = s.begin(good)
	s.awaitStep(model.RehearsalControl)
	for _, host := range s.light {
		host.killed(t)
	}
	s.awaitStep(model.RehearsalTrying)
	killProcess(s.server)
	s.server = s.net.command(hostServer, s.serverArgs...)
	s.server.Stdout, s.server.Stderr = s.log, s.log
	check(t, s.server.Start())
	wait(true, "rehearsal.4 passed", "it is version 2", "HTTP 200", "succeeded", "of which migration")

	if indexes := s.sql("SELECT indexname FROM pg_indexes WHERE tablename = 'orders'"); indexes != "by_item" {
		t.Errorf("the original has the indexes %q", indexes)
	}
	says(t, s.mustCLI("project", "rehearsal", "rehearsal.1", "--log"), "(coffee) is duplicated")
	s.runLogged("project", "rehearsal", s.name, "--list")
	for _, noun := range []string{"project", "app", "volume"} {
		if list := s.mustCLI(noun, "list"); strings.Contains(list, "-rehearsal") {
			t.Errorf("a copy is left:\n%s", list)
		}
	}
}

func TestCopies_RehearsalTime(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRehearsalStack(t)
	megabytes := load.Size(20, 1000)
	// Four rows of random bytes fill a page of 8 KiB.
	s.sql(fmt.Sprintf(`CREATE TABLE bulk AS SELECT n, (SELECT string_agg(sha512(int8send(n*30+k)), '')
		FROM generate_series(0, 29) k) FROM generate_series(1, %d) n`, megabytes*1e6/2048))
	s.sql("CHECKPOINT")
	size := s.sql("SELECT pg_size_pretty(pg_relation_size('bulk'))")
	defer s.visit()()
	rehearse := func(index int, circumstances string) {
		s.runLogged(s.migration(fmt.Sprintf("CREATE UNIQUE INDEX bulk%d ON bulk (n)", index))...)
		o := s.awaitStep(model.RehearsalEnded)
		whole, own := o.EndedAt.Sub(o.CreatedAt), o.ControlTime+o.UpdateTime
		t.Logf("a table of %s, %s: %.0f s in all, of which %.0f s are backup and restore, and %.0f s the apps' own; "+
			"%.0f s beyond the apps' own (aim: 30 s)",
			size, circumstances, whole.Seconds(), o.CopyTime.Seconds(), own.Seconds(), (whole - own).Seconds())
	}
	rehearse(1, "with the first backup, on another machine")
	if load.IsFull() {
		rehearse(2, "with a later backup, on another machine")
	}
	for _, host := range s.light {
		if _, err := os.Stat(host.state + "/volumes/rehearsal.data"); err != nil {
			s.mustCLI("node", "cordon", host.id())
		}
	}
	rehearse(3, "with a later backup, on the same machine")
	log, err := os.ReadFile(s.log.Name())
	check(t, err)
	if taken := strings.Count(string(log), "a restore has taken the local copy"); taken != 1 {
		t.Errorf("%d restores have taken the local copy of their backup, want the last one", taken)
	}
	if left, _ := filepath.Glob(s.dir + "/light*/volumes/.backup-held/*"); len(left) > 0 {
		t.Errorf("local copies are left: %v", left)
	}
}
