package health_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Whatever status an app or a project has, a subscriber, a new subscriber, the queries and why give each object the
// same severity. The test writes each status straight to the state, and lets no time pass in which a controller could
// correct it.
func TestSeverity_AllViewsAgreeOnEachStatusOfAnAppOrProject(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.deployAndWait(t, shopProject(appSpec{Name: "web"}))
		cluster.deployWebApp(t, model.HostInput{Host: "a.localhost"}) // the app "web", outside of that project
		cluster.RunFor(time.Minute)
		subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})

		for _, status := range []model.AppStatus{
			model.AppDeploying, model.AppDegraded, model.AppPaused, model.AppFailed, model.AppStopping,
			model.AppStopped, model.AppCompleted, model.AppRemoving, model.AppRunning,
		} {
			cluster.CommitChange(func(v state.View, w *state.Writes) {
				app := *appstate.AppAt(v, "web")
				app.Status = status
				appstate.WriteApp(w, &app, "")
			})
			wantAllViewsAgree(t, subscriber)
		}

		// The severity of a project also depends on whether its newest version has worked.
		for _, status := range []model.ProjectStatus{
			model.ProjectDeploying, model.ProjectDegraded, model.ProjectFailed, model.ProjectStopped,
			model.ProjectRemoving, model.ProjectRemoved, model.ProjectRunning,
		} {
			for _, result := range []model.VersionResult{
				model.VersionPending,
				model.VersionBroken,
				model.VersionWorked,
			} {
				cluster.CommitChange(func(v state.View, w *state.Writes) {
					project := *state.Projects.Get(v, "shop")
					applied := *project.Applied
					applied.Status, applied.Verdict = status, &model.VersionVerdict{Result: result, Reason: "500"}
					project.Applied = &applied
					fixture.NoError(t, state.Projects.Put(w, "shop", &project, nil, ""))
				})
				wantAllViewsAgree(t, subscriber)
			}
		}
	})
}

// A subscriber, a new subscriber, the queries and why give the same severity to instances and services of every status
// and health, in each state of their node. The test writes those straight to the state.
func TestSeverity_AllViewsAgreeOnEachStatusOfAnInstanceOrService(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.deployAndWait(t, shopProject(appSpec{Name: "web"})) // a bystander on another node
		cluster.RunFor(time.Minute)
		const cpus, memoryMB = 4, 4096
		// No simulated agent reports for n4, so nothing corrects what the test writes.
		node := cluster.Join(t, "n4", cpus, memoryMB)
		subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})

		cluster.CommitChange(func(_ state.View, w *state.Writes) {
			writeInstancesAndServicesOfEachStatus(w, node.UID)
		})
		wantAllViewsAgree(t, subscriber)

		for _, step := range []struct {
			name string
			edit func(*model.Node)
		}{
			{name: "is cordoned", edit: func(n *model.Node) { n.Schedulable = false }},
			{name: "drains", edit: func(n *model.Node) { n.Drain = &model.Drain{} }},
			{
				name: "has a full disk",
				edit: func(n *model.Node) { n.Conditions = []model.NodeCondition{{Code: model.DiskFull}} },
			},
			{name: "is unhealthy", edit: func(n *model.Node) { n.Status = model.Unhealthy }},
			{
				name: "has finished its drain",
				edit: func(n *model.Node) { n.Drain = &model.Drain{Done: &n.StatusSince} },
			},
			{name: "is healthy again", edit: func(n *model.Node) { n.Status, n.Conditions = model.Healthy, nil }},
		} {
			t.Log("the node", step.name)
			cluster.editNode(node.ID, step.edit)

			// The combinations give over 100 objects. Fewer would mean that the comparison has skipped some.
			if compared := wantAllViewsAgree(t, subscriber); compared < 100 {
				t.Errorf("only %d objects were compared, want at least 100", compared)
			}
		}
	})
}

// writeInstancesAndServicesOfEachStatus writes instances of each status with a waiting service, and running ones with a
// service of each status and health.
func writeInstancesAndServicesOfEachStatus(w *state.Writes, node model.NodeUID) {
	number := int64(100)
	add := func(ofInstance model.InstanceStatus, ofService model.ServiceStatus, health model.ServiceHealth) {
		number++
		id, name := model.InstanceIDOf(number), fmt.Sprint(ofInstance, "-", ofService, "-", health)
		for _, status := range shortestPathTo(ofInstance, model.InstanceStatuses()) {
			w.Instance(&model.Instance{
				ID:      id,
				Name:    name,
				Machine: name,
				Type:    model.Nano,
				NodeUID: node,
				Status:  status,
				Desired: model.WantRunning,
			}, "")
		}
		for _, status := range shortestPathTo(ofService, model.ServiceStatuses()) {
			w.Service(&model.Service{
				ID:              model.ServiceIDOf(number),
				Name:            name,
				InstanceID:      id,
				Status:          status,
				Health:          health,
				Desired:         model.WantRunning,
				Command:         []string{},
				EnvNames:        []string{},
				Env:             model.Map{},
				CheckResults:    []model.CheckResult{},
				ServiceSettings: model.ServiceSettings{Checks: []model.Check{}, RegisterWhenStable: []model.RegistrationSpec{}},
			}, "")
		}
	}
	for _, health := range []model.ServiceHealth{
		model.HealthOK,
		model.HealthWarning,
		model.HealthBad,
		model.HealthUnknown,
	} {
		for _, status := range model.ServiceStatuses() {
			add(model.Running, status, health)
		}
		for _, status := range model.InstanceStatuses() {
			add(status, model.ServicePending, health)
		}
	}
}

// shortestPathTo returns the fewest statuses by which a new object can reach one.
func shortestPathTo[S interface {
	~string
	MayBecome(S) bool
}](goal S, all []S) []S {
	for paths := [][]S{{""}}; ; paths = paths[1:] {
		path := paths[0]
		if path[len(path)-1] == goal {
			return path[1:]
		}
		for _, next := range all {
			if path[len(path)-1].MayBecome(next) && !slices.Contains(path, next) {
				paths = append(paths, append(slices.Clone(path), next))
			}
		}
	}
}

// The lists of nodes, instances and services can be filtered by severity. Here a service is unhealthy, so it is
// CRITICAL, and its instance and its node are OK. The subscription to services refuses that filter.
func TestSeverity_FiltersLists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithInstance(t, registry.Options{})
		service, _, err := server.Services.DeployService(fixture.Ctx, fixture.Web(server.TheInstance.ID))
		fixture.NoError(t, err)
		reportServiceHealth(t, server, service, model.HealthBad)

		type matches struct{ Nodes, Instances, Services int }
		for _, test := range []struct {
			severity model.Severity
			want     matches
		}{
			{severity: model.SeverityOK, want: matches{Nodes: 1, Instances: 1}},
			{severity: model.SeverityWarning, want: matches{}},
			{severity: model.SeverityCritical, want: matches{Services: 1}},
		} {
			only, lists := []model.Severity{test.severity}, server.Seen(fixture.Ctx)

			nodes, _ := lists.Nodes(&model.NodeFilter{Severity: only}, model.PageInput{})
			instances, _ := lists.Instances(&model.InstanceFilter{Severity: only}, model.PageInput{})
			services, _ := lists.Services(&model.ServiceFilter{Severity: only}, model.PageInput{})
			_, errOfSubscription := server.Subscriptions.WatchServices(t.Context(), &model.ServiceFilter{Severity: only},
				watch.Request{})

			got := matches{Nodes: len(nodes.Edges), Instances: instances.Count(), Services: len(services.Edges)}
			fixture.Equal(t, "the objects that are "+string(test.severity), test.want, got)
			fixture.WantCode(t, errOfSubscription, model.Invalid)
		}
	})
}

// An app with a volume stops its old replica before it starts the new one. If that one is not ready for minutes, the
// app is CRITICAL and its project WARNING in all views, although the update's deadline has not passed.
func TestSeverity_AnUpdateWithoutAReadyReplicaBecomesCritical(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.deployAndWait(t, shopProject(appSpec{Name: "web", Command: "serve-v1", Volume: "data"}))
		subscriber := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})
		cluster.editReports(func(report *model.InstanceReportInput) { // no replica is ready from now on
			for index := range report.Services {
				report.Services[index].Health, report.Services[index].Checks = model.HealthUnknown, nil
			}
		})

		update := shopProject(appSpec{Name: "web", Command: "serve-v2", Volume: "data"})
		update.Apps[0].App.Deadline = new(time.Hour)
		cluster.startUpdate(t, update)
		cluster.RunFor(10 * time.Minute)

		wantAllViewsAgree(t, subscriber)
		ofApp := cluster.Insight.AppVerdict(fixture.Ctx, appstate.AppAt(cluster.View(), "shop/web")).Severity
		ofProject := *cluster.Insight.EventSeverity(fixture.Ctx, subscriber.lastEventOf("project:shop"))
		fixture.Equal(t, "the severity of the app", model.SeverityCritical, ofApp)
		fixture.Equal(t, "the severity of the project", model.SeverityWarning, ofProject)
	})
}
