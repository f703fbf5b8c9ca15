package subscriptions_test

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// deployWeb deploys the app web with one replica, and waits until it runs.
func (c *testCluster) deployWeb(labels model.Map) {
	input := fixture.WebApp(1)
	input.Labels = labels
	c.MustDeploy(input)
	c.Advance(time.Minute)
}

// A selector finds the nodes, instances, services and apps with its labels, in events and in the overview. So the board
// of a team shows the failure of its app.
func TestLabels_SelectEverythingThatHasThem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		shop := model.Map{"team": "shop"}
		board := c.subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		c.deployWeb(shop)
		c.launchRunningInstance(t, instanceSpec{Name: "other", Node: "n1"})
		fixture.NoError(t, fixture.ErrOf3(c.Fleet.LabelNode(fixture.Ctx, model.LabelInput{ID: "n2", Set: shop})))

		c.reportedHealth["svc-1"] = model.HealthBad
		c.Advance(30 * time.Second)

		board.catchUp(t)
		n2 := string(c.View().LiveNode("n2").UID)
		want := map[string]string{n2: "HEALTHY OK", "i-1": "RUNNING OK", "svc-1": "RUNNING CRITICAL", "app-1": "DEGRADED"}
		fixture.Equal(t, "the board", want, board.objects)
		fixture.Equal(t, "the problems of the app", 1, board.openProblemsOf(t, "app-1"))
		fresh := c.subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		fixture.Equal(t, "a new board", want, fresh.objects)
		fixture.Equal(t, "its problems of the app", 1, fresh.openProblemsOf(t, "app-1"))
		onlyServices := c.subscribe(t, &model.HealthFilter{Labels: shop, Kinds: []model.ChangeKind{model.KindService}})
		fixture.Equal(t, "a board of services", map[string]string{"svc-1": "CRITICAL"}, onlyServices.objects)
		rows := healthtest.OverviewRatings(fixture.Ctx, c.Insight, shop)
		fixture.Equal(t, "the overview", []string{"app-1", "i-1", "n2", "svc-1"}, slices.Sorted(maps.Keys(rows)))
	})
}

// An app that is deployed with other labels passes to the board of those labels, with its replicas.
func TestLabels_AnAppPassesToAnotherBoard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		shop, blog := model.Map{"team": "shop"}, model.Map{"team": "blog"}
		c.deployWeb(shop)
		ofShop := c.subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		ofBlog := c.subscribe(t, &model.HealthFilter{Labels: blog, All: true})

		c.deployWeb(blog)
		c.Advance(time.Minute)

		ofShop.catchUp(t)
		ofBlog.catchUp(t)
		fixture.Equal(t, "the previous board", map[string]string{}, ofShop.objects)
		fixture.Equal(t, "the new board", []string{"app-1", "i-2", "svc-2"}, slices.Sorted(maps.Keys(ofBlog.objects)))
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
		c := newCluster(t, "n1")
		shop := model.Map{"team": "shop"}
		c.deployWeb(shop)
		c.registerExternalService(t, externalService{Name: "cache"})
		c.registerExternalService(t, externalService{Name: "db"})
		second := c.registerExternalService(t, externalService{Name: "db", Address: "127.0.0.2"})
		c.updateService(t, model.UpdateServiceInput{ID: second.ID, Labels: shop})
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

// While a name has no entry, each team's board keeps its own expired lease. A removal by selector takes that lease.
func TestLabels_KeepExpiredLeasesOnTheirBoards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		red, blue := model.Map{"team": "red"}, model.Map{"team": "blue"}
		for k, labels := range []model.Map{red, blue} {
			lease, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
				Name:        "worker",
				Address:     "127.0.0.1",
				Port:        80 + k,
				Labels:      labels,
				RemoveAfter: time.Minute,
				Checks:      []model.Check{{Name: ttlCheck, Kind: model.TTLCheck, Interval: 30 * time.Second}},
			})
			fixture.NoError(t, err)
			c.report(t, lease, model.CheckOK)
		}
		ofRed, ofBlue := c.subscribe(t, &model.HealthFilter{Labels: red}), c.subscribe(t, &model.HealthFilter{Labels: blue})

		synctest.Sleep(30 * time.Minute)
		ofRed.catchUp(t)
		ofBlue.catchUp(t)
		fixture.Equal(t, "the status", model.ServiceRemoved, c.View().Service("svc-2").Status)
		fixture.Equal(t, "the board of red", map[string]string{"svc-1": "CRITICAL"}, ofRed.objects)
		fixture.Equal(t, "the board of blue", map[string]string{"svc-2": "CRITICAL"}, ofBlue.objects)

		removal, err := c.Services.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: red})
		fixture.NoError(t, err)
		ofRed.catchUp(t)
		ofBlue.catchUp(t)
		fixture.Equal(t, "removed services", 1, len(removal.Services))
		fixture.Equal(t, "the board of red after its removal", map[string]string{}, ofRed.objects)
		fixture.Equal(t, "the board of blue after that", map[string]string{"svc-2": "CRITICAL"}, ofBlue.objects)
	})
}
