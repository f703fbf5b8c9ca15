package health_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// After a jump of its clock, the server briefly postpones the expiry of silent nodes. That is listed as a problem, but
// is too short for an alert, also if the clock jumps again and again.
func TestAlerts_NoneForOneJumpOfTheClock(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.RunFor(time.Minute) // the server finishes its start

		for range 6 {
			cluster.setClockForward(time.Hour)

			runUntilProblem(t, cluster, "EXPIRY_POSTPONED")
			cluster.RunFor(70 * time.Second) // a problem that lasted would get its alert in this time
			wantNoNewAlerts(t, cluster)
		}
	})
}

// The alert about a failed release stays open until the next update. If the previous release of that app crashes in the
// meantime, each outage still gets its own alert, daily reminder and all-clear.
func TestAlerts_AnOpenOneHidesNoLaterOne(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		causeProblem(t, cluster, "RELEASE_FAILED") // of the app web, whose previous release runs the command serve
		cluster.Wait(time.Minute)
		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "app/web"})

		// Two outages, so that the end of the first is shown not to hide the second.
		for range 2 {
			cluster.simulateCommand("serve", crashes)
			cluster.Wait(time.Minute)
			wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "app/web"})

			cluster.setClockForward(24 * time.Hour) // a reminder is due
			cluster.Wait(time.Minute)
			reminder := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "app/web"})
			fixture.Equal(t, "the code of the reminder", "APP_UNHEALTHY", reminder.Code)

			cluster.simulateCommand("serve", runsHealthy)
			cluster.Wait(12 * time.Minute) // an app that has crashed counts as unstable for a while
			wantNewAlert(t, cluster, alert{Type: notify.Resolved, Subject: "app/web"})
		}
	})
}

// A version of a project is broken if its front page gets a server error. If the next version is broken too, the
// operator gets a new alert, although the first one is still open.
func TestAlerts_ANewerBrokenVersionIsSentAgain(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		// The server requests the front page of each new version, and gets the status given to proxiedShopAnswering.
		cluster.restartServerWith(simulateFrontPages)
		cluster.deployAndWait(t, proxiedShopAnswering(http.StatusOK)) // version 1
		cluster.Wait(time.Minute)
		// The project has a domain, and this cluster has no ingress. That alert is unrelated to the versions.
		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/NO_INGRESS"})

		cluster.startUpdate(t, proxiedShopAnswering(http.StatusInternalServerError))
		cluster.Wait(4 * time.Minute)
		first := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "project/shop"})
		wantContains(t, first.Summary, "version 2 of project shop is broken")

		cluster.startUpdate(t, proxiedShopAnswering(http.StatusBadGateway))
		cluster.Wait(4 * time.Minute)
		second := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "project/shop"})
		wantContains(t, second.Summary, "version 3 of project shop is broken")

		cluster.Wait(15 * time.Minute) // the same broken version is not sent again
		wantNoNewAlerts(t, cluster)
	})
}

// simulateFrontPages answers the server's requests for pages as the apps of proxiedShopAnswering would.
func simulateFrontPages(r *registry.Registry) {
	r.FetchPage = func(_ context.Context, request model.PageRequest) (model.PageAnswer, error) {
		command := r.View().ServicesOf(request.Instance)[0].Command[0]
		if command == "proxy" {
			return fixture.AnswerAsProxy(r, request), nil
		}
		return fixture.AnswerFrontPage(command, request), nil
	}
}
