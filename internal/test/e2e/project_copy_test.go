package e2e_test

import (
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// A copy has the rows of its backup, gets a host and a destructive migration, and leaves only a person's volume behind.
func TestCopies_APreviewRunsOnTheBackup(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := startRealStack(t, "undo", "web", "toolbox", "postgres")
	s.fails("muster project backup undo", "project", "copy", "undo", "try")
	const psql = "PGPASSWORD=only-for-this-test psql -U postgres"
	s.in("undo/web", psql+` -h db -c "INSERT INTO orders VALUES ('coffee')"`)
	s.runLogged("project", "backup", "undo")
	s.in("undo/web", psql+` -h db -c "INSERT INTO orders VALUES ('cake')"`)
	rows := func(app, host string) string {
		return s.mustCLI("exec", app, "--", "sh", "-c",
			psql+" -h "+host+` -Atc "SELECT string_agg(item, '+') || '.' FROM orders"`)
	}

	s.runLogged("project", "copy", "undo", "try", "--for", "2d")
	for _, host := range []string{"db", "db.undo.internal", "undo-db-1"} {
		says(t, rows("try/web", host), "tea+coffee.")
	}
	if log := s.mustCLI("logs", "try/web"); strings.Contains(log, "refused") {
		t.Errorf("web has started before the database of its migration: %s", log)
	}
	says(t, s.mustCLI("project", "list"), "copy of undo")
	s.runLogged("project", "show", "try")

	up, logins := []string{"up", "-p", "try", "-f", s.source + "/compose.yaml", "--wait"}, t.TempDir()+"/logins"
	check(t, os.WriteFile(logins, []byte("ann:only-for-this-test\n"), 0o600))
	s.fails("needs a login", append(up, "--host", "web=try.internal")...)
	s.runLogged(append(up, "--host", "web=try.internal,logins="+logins)...)
	for _, n := range s.light {
		visit := func(args ...string) string {
			out, _ := n.on(append(append([]string{"curl"}, args...), "-skm10", "--noproxy", "*", "-w", "%{http_code}",
				"--resolve", "try.internal:443:"+addressOf(n.k), "https://try.internal/")...).Output()
			return string(out)
		}
		until(t, "the copy is served", func() bool { return strings.Contains(visit("-u", "ann:only-for-this-test"), "coffee") })
		says(t, visit(), "401")
		says(t, s.mustCLI("exec", "try/web", "--", "sh", "-c", "timeout 20 wget -O- "+addressOf(n.k)+" 2>&1 || true"), "refused")
	}
	s.fails("misspelt", append(up, "-f", s.source+"/rename.yaml")...)
	says(t, rows("undo/web", "db"), "tea+coffee+cake.")
	s.runLogged("why")

	p, err := s.api.Project(t.Context(), "try")
	check(t, err)
	data := p.Copy.Volumes[0]
	s.mustCLI("app", "stop", "try/db", "--wait")
	s.mustCLI("volume", "restore", data.From, "--as", data.Name)
	s.runLogged("down", "-p", "try")
	if left := s.mustCLI("volume", "list"); strings.Count(left, "\ntry.") != 1 || strings.Contains(left, ".kept-") {
		t.Errorf("want only the volume that was restored by hand:\n%s", left)
	}
}
