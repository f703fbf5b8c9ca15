package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// knock is a script that prints which of some addresses accept a connection.
func knock(addresses ...string) string {
	return `r=; for a in ` + strings.Join(addresses, " ") +
		`; do busybox nc -w 5 ${a%:*} ${a#*:} -e true && r="$r $a"; done; echo "reached [$r ]"`
}

// TestIsolation_OnTwoNodes runs the same programs in an open and in an isolated project. Each calls out at its start.
func TestIsolation_OnTwoNodes(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newAppSite(t, 2)
	says(t, s.mustCLI("project", "isolate", "copy"), "copy is isolated")
	own := []string{"db:80", "db-1:80", "db-2:80"}
	all := append([]string{addressOf(s.light[0].k) + ":8080", addressOf(s.light[1].k) + ":8080", "db.shop.internal:80"}, own...)
	app := func(name, script string, after ...model.Dependency) model.ProjectAppInput {
		return model.ProjectAppInput{DependsOn: after, App: model.DeployAppInput{Name: name, AppSettings: model.AppSettings{
			Command:   []string{"/bin/sh", "-c", script},
			Restart:   &model.RestartPolicy{When: model.RestartNever},
			StableFor: new(time.Duration),
		}}}
	}
	for _, c := range []struct {
		project string
		reaches []string
	}{{"shop", all}, {"copy", own}} {
		db := app("db", "echo rows >/tmp/index.html; exec busybox httpd -f -h /tmp")
		db.App.Replicas, db.App.Port = new(2), new(80)
		_, err := s.api.ApplyProject(t.Context(), model.ApplyProjectInput{Name: c.project, Close: new(false), Apps: []model.ProjectAppInput{
			db,
			app("migrate", knock(all...), model.Dependency{App: "db", Condition: model.DependencyHealthy}),
			app("web", knock(all...)+"; exec sleep 100000", model.Dependency{App: "migrate", Condition: model.DependencyCompleted}),
		}})
		check(t, err)
		want, web := "reached [ "+strings.Join(c.reaches, " ")+" ]", c.project+"/web"
		says(t, s.prints("reached", "logs", c.project+"/migrate"), want)
		says(t, s.prints("reached", "logs", web), want)
		says(t, s.mustCLI("exec", web, "--", "sh", "-c", knock(all...)), want)
		s.becomes(model.AppID(web), model.AppRunning, "")
		s.mustCLI("job", "create", "bill", "--app", web, "--schedule", "@yearly", "--", "sh", "-c", knock(all...))
		s.mustCLI("job", "run", c.project+"/bill")
		says(t, s.prints("reached", "job", "logs", c.project+"/bill"), want)
	}
	if db := s.replicas("copy/db"); db[0].Node.ID == db[1].Node.ID {
		t.Error("both replicas are on one node")
	}
	says(t, s.mustCLI("exec", "shop/web", "--", "sh", "-c", knock("db.copy.internal:80")), "reached [ ]")
	says(t, s.mustCLI("why", "copy/web", "--to", "db.shop.internal:80"), "the project copy is isolated")
	s.prints("NXDOMAIN", "exec", "copy/web", "--", "busybox", "nslookup", "payments.example", "127.0.0.11")

	forward := s.beside("muster", "forward", "copy/db", "7000:80")
	check(t, forward.Start())
	defer killProcess(forward)
	until(t, "the forwarded port answers", func() bool {
		out, _ := s.beside("busybox", "wget", "-Y", "off", "-qO-", "http://127.0.0.1:7000/").Output()
		return string(out) == "rows\n"
	})
}
