package e2e_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// A slow migration meets a closed terminal, a second up that also changes the database, and a killed server.
func TestCopies_AMigrationRunsOnceAndLosesNoRow(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "migration", "web", "toolbox", "postgres")
	sql := func(query string) string {
		return strings.TrimSpace(s.mustCLI("exec", "migration/shell", "--", "psql", "-Atc", query))
	}
	until(t, "there are orders", func() bool { return sql("SELECT count(*) > 3 FROM orders") == "t" })

	files := []string{"-f", s.source + "/compose.yaml", "-f", s.source + "/cents.yaml"}
	first := s.beside("muster", slices.Concat([]string{"compose"}, files, []string{"up", "-d"})...)
	check(t, first.Start())
	until(t, "web is being stopped", func() bool {
		runs := func(o *client.Service) bool { return o.Desired == model.WantRunning }
		return !slices.ContainsFunc(s.replicas("migration/web"), runs)
	})
	check(t, first.Process.Signal(syscall.SIGHUP))
	_ = first.Wait() // it ends by that signal
	until(t, "the migration has begun", func() bool { return sql("SELECT count(*) FROM steps") == "1" })

	s.runLogged(slices.Concat([]string{"up"}, files, []string{"-f", s.source + "/later.yaml"})...)
	s.fails("--acknowledge MIGRATION_INTERRUPTED", "project", "rollback", "migration")
	s.fails("--acknowledge MIGRATION_INTERRUPTED", "down", "-p", "migration", "--yes")
	check(t, s.server.Process.Kill())
	_ = s.server.Wait() // it ends by that signal
	s.server = s.net.command(hostServer, s.serverArgs...)
	s.server.Stdout, s.server.Stderr = s.log, s.log
	check(t, s.server.Start())
	s.afterClose = func() {
		_ = s.server.Process.Kill()
		_ = s.server.Wait()
	}
	until(t, "the later release waits", func() bool {
		o, err := s.api.App(t.Context(), "migration/db")
		return err == nil && o.Status == model.AppDeploying
	})
	until(t, "the migration is released", func() bool { // the agents may not have returned yet
		_, err := s.cli("exec", "migration/shell", "--", "psql", "-c", "INSERT INTO steps VALUES ('released')")
		return err == nil
	})

	state, err := s.api.WaitForProject(t.Context(), "migration", nil)
	if err != nil || state.Status != model.ProjectRunning {
		t.Fatalf("the project is %+v: %v", state, err)
	}
	until(t, "there are new orders", func() bool { return sql("SELECT max(price) FROM accepted") == "500" })
	for query, want := range map[string]string{
		"SELECT string_agg(name, ' ') FROM steps WHERE name != 'released'":       "began ended",
		"SELECT DISTINCT price FROM orders":                                      "500",
		"SELECT (SELECT count(*) FROM accepted) - (SELECT count(*) FROM orders)": "0",
	} {
		if got := sql(query); got != want {
			t.Errorf("%s gives %q, want %q", query, got, want)
		}
	}
}
