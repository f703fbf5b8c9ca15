package insight_test

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	corefixture "github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// deployWeb deploys the app web with one replica, and waits until it runs.
func (c *appCluster) deployWeb(labels model.Map) {
	input := fixture.WebApp(1)
	input.Labels = labels
	fixture.NoError(c.T, fixture.ErrOf(c.registry.Apps.DeployApp(fixture.Ctx, input)))
	c.Advance(time.Minute)
}

// A selector finds the nodes, instances, services and apps with its labels, in events and in the overview. So the board
// of a team shows the failure of its app.
func TestLabels_SelectEverythingThatHasThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newAppCluster(t, "n1", "n2")
		shop := model.Map{"team": "shop"}
		board := c.Subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		c.deployWeb(shop)
		c.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "other", Node: "n1"})
		fixture.NoError(t, fixture.ErrOf3(c.Fleet.LabelNode(fixture.Ctx, model.LabelInput{ID: "n2", Set: shop})))

		c.ReportedHealth["svc-1"] = model.HealthBad
		c.Advance(30 * time.Second)

		board.CatchUp(t)
		n2 := string(c.View().LiveNode("n2").UID)
		want := map[string]string{n2: "HEALTHY OK", "i-1": "RUNNING OK", "svc-1": "RUNNING CRITICAL", "app-1": "DEGRADED"}
		fixture.Equal(t, "the board", want, board.Objects)
		fixture.Equal(t, "the problems of the app", 1, board.OpenProblemsOf(t, "app-1"))
		fresh := c.Subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		fixture.Equal(t, "a new board", want, fresh.Objects)
		fixture.Equal(t, "its problems of the app", 1, fresh.OpenProblemsOf(t, "app-1"))
		onlyServices := c.Subscribe(t, &model.HealthFilter{Labels: shop, Kinds: []model.ChangeKind{model.KindService}})
		fixture.Equal(t, "a board of services", map[string]string{"svc-1": "CRITICAL"}, onlyServices.Objects)
		rows := corefixture.OverviewRatings(fixture.Ctx, c.Insight, shop)
		fixture.Equal(t, "the overview", []string{"app-1", "i-1", "n2", "svc-1"}, slices.Sorted(maps.Keys(rows)))
	})
}

// An app that is deployed with other labels passes to the board of those labels, with its replicas.
func TestLabels_AnAppPassesToAnotherBoard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newAppCluster(t, "n1")
		shop, blog := model.Map{"team": "shop"}, model.Map{"team": "blog"}
		c.deployWeb(shop)
		ofShop := c.Subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		ofBlog := c.Subscribe(t, &model.HealthFilter{Labels: blog, All: true})

		c.deployWeb(blog)
		c.Advance(time.Minute)

		ofShop.CatchUp(t)
		ofBlog.CatchUp(t)
		fixture.Equal(t, "the previous board", map[string]string{}, ofShop.Objects)
		fixture.Equal(t, "the new board", []string{"app-1", "i-2", "svc-2"}, slices.Sorted(maps.Keys(ofBlog.Objects)))
	})
}

// A replica that an earlier version has started gets the labels of its app, and keeps running.
func TestLabels_ReachTheReplicasOfAnEarlierVersion(t *testing.T) {
	t.Parallel()
	fixture.WithShortRetention(t, time.Hour, func(t *testing.T, c *fixture.Cluster, restartServer func()) {
		input := fixture.WebApp(1)
		input.Labels = model.Map{"team": "shop"}
		c.Runs(input)
		unlabeled := c.First().Clone()
		unlabeled.Labels = nil
		fixture.Commit(t, c.Registry, func(_ state.View, w *state.Writes) error {
			w.Service(unlabeled.Clone(), "stored by an earlier version")
			return nil
		})

		restartServer()
		c.Advance(5 * time.Second)

		replica := c.First()
		fixture.Equal(t, "its labels", input.Labels, replica.Labels)
		fixture.Equal(t, "its id", unlabeled.ID, replica.ID)
		fixture.Equal(t, "its assignment", unlabeled.DesiredRevision, replica.DesiredRevision)
	})
}

// A selector of groups finds an app by its labels, and another group by those of any member.
func TestLabels_SelectGroups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newAppCluster(t, "n1")
		shop := model.Map{"team": "shop"}
		c.deployWeb(shop)
		c.RegisterExternalService(t, watchtest.ExternalService{Name: "cache"})
		c.RegisterExternalService(t, watchtest.ExternalService{Name: "db"})
		second := c.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Address: "127.0.0.2"})
		c.MustUpdateService(t, model.UpdateServiceInput{ID: second.ID, Labels: shop})
		filter := &model.ServiceGroupFilter{Labels: shop}

		counted, err := c.Insight.ServiceGroups(fixture.Ctx, filter, model.PageInput{}, true)
		fixture.NoError(t, err)
		fixture.Equal(t, "the number of groups", 2, counted.TotalCount())
		var paged []string
		for page, hasMore := (model.PageInput{First: new(1)}), true; hasMore; {
			groups, err := c.Insight.UncountedServiceGroups(fixture.Ctx, filter, page)
			fixture.NoError(t, err)
			paged = append(paged, groups.Edges[0].Node.ID())
			page.After, hasMore = &groups.Edges[0].Cursor, groups.PageInfo.HasNextPage
		}
		fixture.Equal(t, "the groups on all pages", []string{"service/main/db", "app/main/web"}, paged)
	})
}

// Derived events send a service again when its instance or its node changes. A subscriber gets none for services that
// its filter excludes by name, project, instance or node.
func TestWatchServices_DerivedEventsSkipWhatTheFilterExcludes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// There are services of each kind: in launched instances, external, and of a project. None is on empty-node.
		cluster := newAppCluster(t, "n1", "n2", "n3")
		box := cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
		apiInBox := cluster.RegisterHealthyService(t, box, "api")
		dev := cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "dev", Node: "n1"})
		cluster.RegisterHealthyService(t, dev, "api")
		cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n1"})
		cluster.deployShopProject(t)
		fixture.NoError(t, cluster.RegisterNode("empty-node"))
		healthy := []model.ServiceHealth{model.HealthOK}
		subscribers := map[string]*watchtest.Subscriber{}
		// Each filter excludes all of these services by one field, because nothing is named "other".
		for field, filter := range map[string]*model.ServiceFilter{
			"name":     {Derived: true, Health: healthy, Name: new("other")},
			"project":  {Derived: true, Health: healthy, Project: new("other")},
			"instance": {Derived: true, Health: healthy, InstanceID: new(model.InstanceID("other"))},
			"node":     {Derived: true, Health: healthy, NodeID: new("empty-node")},
		} {
			subscribers[field] = cluster.Subscribe(t, filter)
		}

		// Two changes that cause derived events. First, an instance is terminated, and later deleted with its service.
		_, _, err := cluster.Fleet.TerminateInstance(fixture.Ctx, box.ID)
		fixture.NoError(t, err)
		cluster.Advance(2 * watchtest.KeepTerminated)
		fixture.Equal(t, "the service of the deleted instance", nil, cluster.Service(apiInBox.ID))

		// Second, the node n1, which has other services, falls silent.
		cluster.StopHeartbeats("n1")
		cluster.Advance(watchtest.UnhealthyAfter + 4*time.Second)
		fixture.Equal(t, "status of n1", model.Unhealthy, cluster.View().LiveNode("n1").Status)

		for field, subscriber := range subscribers {
			fixture.Equal(t, "events with a filter by another "+field, nil, subscriber.NewEvents(t))
		}
	})
}

// An instance that was launched by hand belongs to the project main. A subscriber of main gets its crash, its service
// and its problem, and a subscriber of another project gets none of them.
func TestWatchHealth_MainHasLaunchedInstancesAndTheirProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newAppCluster(t, "n1")
		box := cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
		api := cluster.RegisterHealthyService(t, box, "api")
		cluster.deployShopProject(t)
		// With a project in its filter, a subscription to health also delivers problems.
		ofMain := cluster.Subscribe(t, &model.HealthFilter{Project: new("main")})
		ofShop := cluster.Subscribe(t, &model.HealthFilter{Project: new("shop")})

		cluster.CrashInstance(box.ID)
		cluster.Advance(10 * time.Second)

		eventsOfMain := ofMain.NewEvents(t)
		for _, want := range []watchtest.EventSummary{
			{ID: string(box.ID), Status: "FAILED"},
			{ID: string(api.ID), Status: "PENDING"},                   // a service whose instance does not run
			{ID: string(box.ID), Status: "CRITICAL", IsProblem: true}, // the status of a problem is its severity
		} {
			if !slices.Contains(eventsOfMain, want) {
				t.Errorf("events of main = %+v, want %+v among them", eventsOfMain, want)
			}
		}
		for _, event := range ofShop.NewEvents(t) {
			if event.ID == string(box.ID) || event.ID == string(api.ID) {
				t.Errorf("the subscriber of shop got %+v", event)
			}
		}
	})
}
