package registry_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

type projectVerb func(context.Context, model.ProjectAppsInput) ([]string, int64, error)

// order applies a verb to apps, waits for a status, and returns the names of the selected apps.
func (s *shop) order(verb projectVerb, then model.ProjectStatus, apps ...string) string {
	s.t.Helper()
	names, _, err := verb(ctx, model.ProjectAppsInput{Name: "shop", Apps: apps})
	wantCode(s.t, err, "")
	s.reach(then, "")
	return strings.Join(names, " ")
}

// hasInstance checks the id, the generation and the status of the instances of an app.
func (s *shop) hasInstance(app, want string) {
	s.t.Helper()
	var all []string
	for _, replica := range s.ReplicasOf(s.View().AppAt("shop/" + app)) {
		i := s.View().AnyInstance(replica.InstanceID)
		all = append(all, fmt.Sprint(i.ID, " ", i.Generation, " ", i.Status))
	}
	same(s.t, "the instance of "+app, want, strings.Join(all, ", "))
}

// recordTurns collects the stops and starts that nodes report from now on.
func (s *shop) recordTurns() *[]string {
	var turns []string
	act := s.alter
	s.alter = func(n *model.Node, m *model.InstanceReportInput) {
		act(n, m)
		for _, r := range m.Services {
			service := s.View().Service(r.ID)
			if turn := fmt.Sprint(service.Command[0], " ", r.Status); service.Status != r.Status && !slices.Contains(turns, turn) {
				turns = append(turns, turn)
			}
		}
	}
	return &turns
}

func TestStopProject_KeepsInstancesAndFollowsDependencies(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.up(threeTiers("migrate", "web"))
		turns := s.recordTurns()
		s.order(s.Versions().StopApps, model.ProjectStopped)
		s.restartServer()
		s.pass(time.Minute)
		s.hasInstance("web", "i-3 1 STOPPED")
		same(t, "the selection", "db migrate web", s.order(s.Versions().StartApps, model.ProjectRunning, "web"))
		same(t, "the order", "web STOPPED, db STOPPED, db RUNNING, migrate STOPPED, web RUNNING", strings.Join(*turns, ", "))
		s.hasInstance("web", "i-3 2 RUNNING")

		s.order(s.Versions().StopApps, model.ProjectStopped)
		s.up(threeTiers("migrate", "web2"))
		s.hasInstance("db", "i-1 3 RUNNING")
		s.hasInstance("web", "i-6 1 RUNNING")

		s.order(s.Versions().StopApps, model.ProjectStopped)
		_, _, err := s.StopApp(ctx, "shop/web")
		wantCode(t, err, "")
		s.reach(model.ProjectStopped, "")
		s.hasInstance("web", "")
		s.down(false, model.ProjectRemoved)
	})
}

func TestStopProject_FreesPorts(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("web 8080"))
		s.order(s.Versions().StopApps, model.ProjectStopped)
		other := shopFile("web 8080")
		other.Name = "other"
		s.apply(other)
		s.pass(5 * time.Second)
		s.order(s.Versions().StartApps, model.ProjectDegraded)
		s.reach(model.ProjectDegraded, "already uses this port")
		_, _, err := s.StopApp(ctx, "other/web")
		wantCode(t, err, "")
		s.reach(model.ProjectRunning, "")
		s.hasInstance("web", "i-1 2 RUNNING")
	})
}

func TestRestartProject_TakesOnlyFilesAndSurvivesBadOnes(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		file := func(command, content string) model.ApplyProjectInput {
			in := shopFile("db="+command, "web db:HEALTHY:restart", "cron web:HEALTHY")
			in.Apps[0].App.Runtime.Secrets = []model.SecretMount{{Path: "/key", Value: []byte(content)}}
			return in
		}
		restart := func(content string) *model.ProjectPlan {
			in := file("ignored", content)
			in.Restart = &model.ProjectAppsInput{Name: "shop", Apps: []string{"db"}}
			return s.apply(in)
		}
		s.up(file("db", "one"))
		same(t, "the selection", "db web", s.order(s.Versions().RestartApps, model.ProjectRunning, "db"))
		same(t, "the plan", "db UPDATE, web RERUN", actionsOf(restart("two")))
		s.reach(model.ProjectRunning, "")
		s.hasInstance("db", "i-1 3 RUNNING")
		s.hasInstance("web", "i-2 3 RUNNING")
		s.hasInstance("cron", "i-3 1 RUNNING")
		same(t, "the next plan", "db KEEP, web KEEP, cron KEEP", actionsOf(s.up(file("db", "two"))))

		s.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			if m.ID == "i-1" && m.Generation == 4 {
				act(&m.Services[0], "fail")
			}
		}
		restart("broken")
		s.reach(model.ProjectFailed, "release 3 of db")
		s.hasInstance("db", "i-1 5 RUNNING")
	})
}

func TestApplyProject_RenewsOnlyAnonymousVolumes(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		anonymous := model.VolumeMount{Name: model.ProjectVolumeName("shop", "web/lib"), Path: "/lib"}
		in := shopFile("web @data", "proxy")
		for k := range in.Apps {
			in.Apps[k].App.Volumes = append(in.Apps[k].App.Volumes, anonymous)
		}
		s.up(in)
		disk := s.disks.volumes[s.nodes[0].UID]
		disk["data"], disk[anonymous.Name] = "written", "written"
		in.Apps[0].RenewVolumes, in.Apps[1].Skip = true, true
		s.refuses(in, model.Conflict, "shop/proxy uses it too")
		in.Apps[1].Skip = false
		same(t, "the plan", "web RERUN, proxy RERUN", actionsOf(s.apply(in)))
		s.restartServer()
		s.reach(model.ProjectRunning, "")
		if content, exists := disk[anonymous.Name]; !exists || content == "written" || disk["data"] != "written" {
			t.Errorf("the node has %v", disk)
		}
	})
}

func TestStartProject_LeavesALostNode(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096, 4096, 4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("web"))
		s.order(s.Versions().StopApps, model.ProjectStopped)
		s.silent[s.View().AnyInstance("i-1").NodeUID] = true
		s.pass(7 * time.Minute)
		s.reach(model.ProjectStopped, "")
		s.hasInstance("web", "i-1 1 LOST")
		s.order(s.Versions().StartApps, model.ProjectRunning)
		s.hasInstance("web", "i-2 1 RUNNING")
	})
}

func TestApplyProject_VolumesOfAnImage(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.putOCI(t, "app", "a", s.nodes[0].Architecture())
		in := shopFile("web")
		in.Apps[0].App.Image = new("app")
		s.up(in)
		s.order(s.Versions().RestartApps, model.ProjectRunning)
		s.hasInstance("web", "i-1 2 RUNNING")
		s.putOCI(t, "app", "b", s.nodes[0].Architecture())
		warns := func(w model.Warning) bool { return w.Code == model.WarnAnonymousVolume }
		same(t, "a warning", true, slices.ContainsFunc(s.up(in).Warnings, warns))
		a := s.View().AppAt("shop/web")
		same(t, "a refresh", true, slices.Contains(s.ReplicasOf(a)[0].Runtime.RefreshVolumes, "shop.web-1-data"))
		same(t, "those of the release", 0, len(s.Releases(a)[0].Spec.Runtime.RefreshVolumes))
	})
}
