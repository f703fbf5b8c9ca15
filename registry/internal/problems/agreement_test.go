package problems_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestSeverity_AllViewsAgreeOnEachStatus(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.Up(fixture.ShopFile("web"))
		keepHost(p, true, model.HostInput{Host: "a.localhost"})
		p.RunFor(time.Minute)
		board := healthtest.NewBoard(t, p.Server, model.HealthFilter{})
		write := func(change func(state.View, *state.Writes)) { // no time passes, so no controller corrects it
			t.Helper()
			p.CommitChange(change)
			board.WantAgreement()
		}
		for _, status := range []model.AppStatus{
			model.AppDeploying, model.AppDegraded, model.AppPaused, model.AppFailed, model.AppStopping, model.AppStopped,
			model.AppCompleted, model.AppRemoving, model.AppRunning,
		} {
			write(func(v state.View, w *state.Writes) {
				app := new(*v.AppAt("web"))
				app.Status = status
				w.App(app, "")
			})
		}
		for _, status := range []model.ProjectStatus{
			model.ProjectDeploying, model.ProjectDegraded, model.ProjectFailed, model.ProjectStopped, model.ProjectRemoving,
			model.ProjectRemoved, model.ProjectRunning,
		} {
			for _, result := range []model.VersionResult{model.VersionPending, model.VersionBroken, model.VersionWorked} {
				write(func(v state.View, w *state.Writes) {
					project := new(*state.Projects.Get(v, "shop"))
					project.Applied = new(*project.Applied)
					project.Applied.Status, project.Applied.Verdict = status, &model.VersionVerdict{Result: result, Reason: "500"}
					fixture.NoError(t, state.Projects.Put(w, "shop", project, nil, ""))
				})
			}
		}
		node := p.Join(t, "table", 4, 4096)
		write(func(_ state.View, w *state.Writes) { writeEachStatus(w, node.UID) })
		for _, edit := range []func(*model.Node){
			func(n *model.Node) { n.Schedulable = false },
			func(n *model.Node) { n.Drain = &model.Drain{} },
			func(n *model.Node) { n.Conditions = []model.NodeCondition{{Code: model.DiskFull}} },
			func(n *model.Node) { n.Status = model.Unhealthy },
			func(n *model.Node) { n.Drain = &model.Drain{Done: &n.StatusSince} },
			func(n *model.Node) { n.Status, n.Conditions = model.Healthy, nil },
		} {
			write(func(v state.View, w *state.Writes) {
				next := v.NodeByUID(node.UID).Clone()
				edit(next)
				w.Node(next, "")
			})
		}
		if lines := board.WantAgreement(); lines < 100 {
			t.Errorf("only %d objects were compared", lines)
		}
	})
}

// writeEachStatus writes instances of each status with a waiting service, and running ones with a service of each
// status and health.
func writeEachStatus(w *state.Writes, node model.NodeUID) {
	number := int64(100)
	add := func(ofInstance model.InstanceStatus, ofService model.ServiceStatus, health model.ServiceHealth) {
		number++
		id, name := model.InstanceID(fmt.Sprint("i-", number)), fmt.Sprint(ofInstance, "-", ofService, "-", health)
		for _, status := range pathTo(ofInstance, model.InstanceStatuses()) {
			w.Instance(&model.Instance{
				ID: id, Name: name, Machine: name, Type: model.Nano, NodeUID: node, Status: status, Desired: model.WantRunning,
			}, "")
		}
		for _, status := range pathTo(ofService, model.ServiceStatuses()) {
			w.Service(&model.Service{
				ID: model.ServiceIDOf(number), Name: name, InstanceID: id, Status: status, Health: health, Desired: model.WantRunning,
				Command: []string{}, EnvNames: []string{}, Env: model.Map{}, Checks: []model.Check{},
				CheckResults: []model.CheckResult{}, RegisterWhenStable: []model.RegistrationSpec{},
			}, "")
		}
	}
	for _, health := range []model.ServiceHealth{model.HealthOK, model.HealthWarning, model.HealthBad, model.HealthUnknown} {
		for _, status := range model.ServiceStatuses() {
			add(model.Running, status, health)
		}
		for _, status := range model.InstanceStatuses() {
			add(status, model.ServicePending, health)
		}
	}
}

// pathTo returns the fewest statuses by which a new object can reach one.
func pathTo[S interface {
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

func TestSeverity_FiltersLists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		h.ReportStatus(t, model.Running, fixture.ServiceReport(h.Deploy(t, nil), model.ServiceRunning, model.HealthBad))
		for severity, want := range map[model.Severity][]int{"OK": {1, 0, 0}, "WARNING": {0, 1, 0}, "CRITICAL": {0, 0, 1}} {
			only, seen := []model.Severity{severity}, h.Seen(fixture.Ctx)
			nodes, _ := seen.Nodes(&model.NodeFilter{Severity: only}, model.PageInput{})
			instances, _ := seen.Instances(&model.InstanceFilter{Severity: only}, model.PageInput{})
			services, _ := seen.Services(&model.ServiceFilter{Severity: only}, model.PageInput{})
			fixture.Equal(t, string(severity), want, []int{len(nodes.Edges), instances.Count(), len(services.Edges)})
			_, err := h.WatchServices(t.Context(), &model.ServiceFilter{Severity: only}, watch.Request{})
			fixture.WantCode(t, err, model.Invalid)
		}
	})
}

func TestSeverity_AnUpdateWithoutAReadyReplicaBecomesCritical(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.Up(fixture.ShopFile("web @data"))
		board := healthtest.NewBoard(t, p.Server, model.HealthFilter{})
		p.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
			for k := range m.Services {
				m.Services[k].Health, m.Services[k].Checks = model.HealthUnknown, nil
			}
		}
		update := fixture.ShopFile("web=web2 @data")
		update.Apps[0].App.Deadline = new(time.Hour)
		p.Apply(update)
		p.RunFor(10 * time.Minute)
		board.WantAgreement()
		fixture.Equal(t, "the app", model.SeverityCritical, p.AppVerdict(fixture.Ctx, p.View().AppAt("shop/web")).Severity)
		fixture.Equal(t, "the project", model.SeverityWarning, *p.EventSeverity(fixture.Ctx, board.Lines["project:shop"]))
	})
}
