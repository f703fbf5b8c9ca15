package health_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// An instance becomes STUCK only because time passes, without any change of its record. Subscribers must learn of that
// all the same, and of its end.
func TestSeverity_AllViewsAgreeOnAStuckInstance(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		subscriberOfAll := subscribeToSeverities(t, cluster.Server, model.HealthFilter{})
		// A subscription without arguments gets only nodes, instances and services, so it is compared separately.
		plainSubscriber := subscribeWithoutArguments(t, cluster.Server)
		reportedStatus := model.Provisioning
		cluster.editReports(func(report *model.InstanceReportInput) { report.Status = reportedStatus })
		// I-1, which stays PROVISIONING.
		cluster.Launch(t, model.LaunchInstanceInput{Type: model.Small, Image: "minimal"})

		cluster.RunFor(6 * time.Minute)

		fixture.Equal(t, "the reason", "it has been PROVISIONING for more than 5m",
			cluster.Insight.InstanceReason(fixture.Ctx, cluster.View().Instance("i-1")))
		wantAllViewsAgree(t, subscriberOfAll)
		wantPlainViewsAgree(t, plainSubscriber)

		reportedStatus = model.Running
		cluster.RunFor(time.Minute)

		fixture.Equal(t, "the reason after the start", "its process runs",
			cluster.Insight.InstanceReason(fixture.Ctx, cluster.View().Instance("i-1")))
		wantAllViewsAgree(t, subscriberOfAll)
		wantPlainViewsAgree(t, plainSubscriber)
	})
}
