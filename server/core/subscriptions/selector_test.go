package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// A service enters a selection when it gains the labels, and leaves when it loses them. Other selectors get nothing.
func TestWatch_FollowsTheLabelsOfAService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1")
		db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db"})
		shop, blog := model.Map{"team": "shop"}, model.Map{"team": "blog"}
		ofServices := cluster.Subscribe(t, &model.ServiceFilter{Labels: shop})
		ofHealth := cluster.Subscribe(t, &model.HealthFilter{Labels: shop})
		ofBlog := cluster.Subscribe(t, &model.HealthFilter{Labels: blog, All: true})

		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, SetLabels: shop})
		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, RemoveLabels: []string{"team"}})
		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, SetLabels: model.Map{"tier": "1"}})

		want := []watchtest.EventSummary{{ID: string(db.ID), Status: "RUNNING"}, {ID: string(db.ID), Status: "RUNNING", Left: true}}
		fixture.Equal(t, "events of services", want, ofServices.NewEvents(t))
		fixture.Equal(t, "events of health", want, ofHealth.NewEvents(t))
		fixture.Equal(t, "events of another selector", nil, ofBlog.NewEvents(t))

		ofDomains := &model.HealthFilter{Labels: shop, Kinds: []model.ChangeKind{model.KindHost}}
		_, err := cluster.Subscriptions.WatchHealth(fixture.Ctx, ofDomains, watch.Request{})
		fixture.WantField(t, err, "labels")
	})
}

// A slow subscriber has the problem of a service, which then loses its labels and recovers. The subscriber gets the
// end of that problem, although the service no longer matches.
func TestWatchHealth_EndsTheProblemOfAServiceThatLostItsLabels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1")
		db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db"})
		shop := model.Map{"team": "shop"}
		subscriber := cluster.Subscribe(t, &model.HealthFilter{Labels: shop, All: true})
		report := func(status model.CheckStatus) {
			input := model.ReportCheckInput{ServiceID: db.ID, Check: watchtest.TTLCheck, Status: status}
			fixture.NoError(t, fixture.ErrOf(cluster.ReportCheck(fixture.Ctx, input)))
			cluster.Advance(2 * time.Minute)
		}
		report(model.CheckCritical)
		fixture.Equal(t, "problems without the labels", 0, subscriber.OpenProblemsOf(t, string(db.ID)))
		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, Labels: shop})
		fixture.Equal(t, "problems with the labels", 1, subscriber.OpenProblemsOf(t, string(db.ID)))

		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, Labels: model.Map{}})
		report(model.CheckOK)

		fixture.Equal(t, "problems after the recovery", 0, subscriber.OpenProblemsOf(t, string(db.ID)))
	})
}
