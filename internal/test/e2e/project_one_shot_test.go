package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// TestProject_OneShots runs a migration before its dependent. A second one fails, and the project is rolled back.
func TestProject_OneShots(t *testing.T) {
	s := newAppSite(t, 1)
	service := func(name, script string, after ...model.Dependency) model.ProjectAppInput {
		return model.ProjectAppInput{DependsOn: after, App: model.DeployAppInput{Name: name, AppSettings: model.AppSettings{
			Command:   []string{"/bin/sh", "-c", script},
			Volumes:   []model.VolumeMount{{Name: "shop.data", Path: "/data"}},
			Restart:   &model.RestartPolicy{When: model.RestartNever},
			StableFor: new(time.Duration),
		}}}
	}
	apply := func(version, status string, want model.ProjectStatus) {
		t.Helper()
		_, err := s.api.ApplyProject(t.Context(), model.ApplyProjectInput{Name: "shop", Apps: []model.ProjectAppInput{
			service("web", "echo web "+version+" sees $(cat /data/runs); exec sleep 100000",
				model.Dependency{App: "migrate", Condition: model.DependencyCompleted}),
			service("migrate", "echo migrating; echo run-"+version+" >>/data/runs; exit "+status),
		}})
		check(t, err)
		p, err := s.api.WaitForProject(t.Context(), "shop", nil)
		if err != nil || p.Status != want {
			t.Fatalf("the project is %+v, want %s: %v", p, want, err)
		}
	}
	logs := func(app, text string) {
		until(t, app+" has logged "+text, func() bool { return strings.Contains(s.mustCLI("logs", app), text) })
	}
	apply("1", "0", model.ProjectRunning)
	logs("shop/web", "web 1 sees run-1")
	logs("shop/migrate", "migrating")
	says(t, s.mustCLI("why", "shop/migrate"), "is COMPLETED")

	apply("2", "3", model.ProjectFailed)
	says(t, s.mustCLI("project", "show", "shop"), "release 2 of migrate has failed")
	says(t, s.mustCLI("why", "shop"), "its dependency migrate has failed")
	says(t, s.mustCLI("project", "rollback", "shop", "--wait"), "shop returns to version 1, as version 3")
	says(t, s.mustCLI("project", "history", "shop"), "rollback to version 1")
	says(t, s.mustCLI("exec", "shop/web", "--", "/bin/sh", "-c", "echo runs: $(cat /data/runs)."), "runs: run-1 run-2.")

	_, err := s.api.RemoveProject(t.Context(), model.RemoveProjectInput{Name: "shop", Volumes: true})
	check(t, err)
	_, err = s.api.WaitForProject(t.Context(), "shop", nil)
	check(t, err)
	if left := s.mustCLI("volume", "list"); strings.Contains(left, "shop.data") {
		t.Errorf("the volume is left: %s", left)
	}
}
