package e2e_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// A migration renames a column and its release fails, as do a plain rollback and a second attempt.
func TestCopies_UndoBringsTheSiteBack(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "undo", "web", "toolbox", "postgres")
	s.request("/", "", "tea")
	host := s.host()
	s.in("undo/web", `PGPASSWORD=only-for-this-test psql -h db -U postgres -c "INSERT INTO orders VALUES ('coffee')"`)

	update := []string{"up", "-f", s.source + "/compose.yaml", "-f", s.source + "/rename.yaml", "--backup", "--wait"}
	const advice = "muster project rollback undo --with-data"
	s.fails(advice, update...)
	s.fails(advice, "project", "rollback", "undo", "--wait")
	s.fails(advice, update...)
	why, _ := s.cli("why", "undo")
	says(t, why, advice)
	s.fails("add --yes", "project", "rollback", "undo", "--with-data")

	s.runLogged("project", "rollback", "undo", "--with-data", "--yes")
	host.killed(t)
	state, err := s.api.WaitForProject(t.Context(), "undo", nil)
	check(t, err)
	if state.Status != model.ProjectRunning {
		t.Fatalf("the project is %+v", state)
	}
	s.request("/", "", "tea\ncoffee")
	says(t, s.mustCLI("volume", "list"), ".kept-")

	s.fails(advice, update...)
	s.runLogged("project", "rollback", "undo", "--with-data", "--yes", "--wait")
	s.request("/", "", "tea\ncoffee")
}
