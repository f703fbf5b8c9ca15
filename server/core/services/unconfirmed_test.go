package services_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A check can be OK without proof: its last run has failed, but not often enough in a row, or it has not run since an
// edit. Such a check is listed as unconfirmed, until a node that has applied the present settings reports a pass.
func TestUnconfirmedChecks_NeedAPassWithThePresentSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)
		registerAndPublishAsAgent(t, node, publishedCacheIn(instance))
		cache := updateServiceAsAgent(t, node, model.UpdateServiceInput{
			ID:     "cache",
			Checks: []model.Check{{Name: "http", Kind: model.HTTPCheck, FailAfter: 3}},
		})
		// appliedRevision says up to which revision the node has received the settings.
		reportResultsAsOf := func(appliedRevision int64, results []model.CheckResult) {
			t.Helper()
			report := healthyReport(cache)
			report.Checks = results
			node.sendReportAsOf(t, appliedRevision,
				instanceReport{ID: instance.ID, Status: model.Running, Services: []serviceReport{report}})
		}
		passed := []model.CheckResult{{Name: "http", Status: model.CheckOK}} // an older agent can say no more
		failedOnce := []model.CheckResult{{Name: "http", Status: model.CheckOK, Unconfirmed: true}}
		noResults := []model.CheckResult(nil)

		beforeEdit := server.View().Head().Revision
		reportResultsAsOf(beforeEdit, failedOnce)
		fixture.Equal(t, "unconfirmed after a failed run", []string{"http"}, server.Services.UnconfirmedChecks(cache.ID))
		reportResultsAsOf(beforeEdit, passed)
		fixture.Equal(t, "unconfirmed after a pass", []string{}, server.Services.UnconfirmedChecks(cache.ID))

		// The check is edited, so its earlier pass proves nothing.
		updateServiceAsAgent(t, node, model.UpdateServiceInput{
			ID:     "cache",
			Checks: []model.Check{{Name: "http", Kind: model.HTTPCheck, Path: "/edited"}},
		})
		afterEdit := server.View().Head().Revision
		fixture.Equal(t, "unconfirmed after an edit", []string{"http"}, server.Services.UnconfirmedChecks(cache.ID))
		reportResultsAsOf(beforeEdit, passed)
		fixture.Equal(t, "unconfirmed after a pass with the old settings", []string{"http"}, server.Services.UnconfirmedChecks(cache.ID))
		reportResultsAsOf(afterEdit, noResults)
		fixture.Equal(t, "unconfirmed before its first new run", []string{"http"}, server.Services.UnconfirmedChecks(cache.ID))
		reportResultsAsOf(afterEdit, passed)
		fixture.Equal(t, "unconfirmed after a pass with the new settings", []string{}, server.Services.UnconfirmedChecks(cache.ID))
	})
}
