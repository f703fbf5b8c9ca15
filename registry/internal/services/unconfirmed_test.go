package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestService_ACheckInAnInstanceIsConfirmedOnlyByAReportOnItsPresentSettings(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		n.publish(n.cache())
		s := n.update(model.UpdateServiceInput{Checks: []model.Check{{Name: "http", Kind: model.HTTPCheck, FailAfter: 3}}})
		report := func(appliedRevision int64, results ...model.CheckResult) {
			t.Helper()
			healthy := fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK)
			healthy.Checks = results
			instance, epoch := n.Instance(n.TheInstance.ID), n.ServerInfo().Epoch
			n.Sequence++
			fixture.NoError(t, fixture.ErrOf3(n.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
				UID: n.TheNode.UID, Incarnation: n.TheNode.Incarnation, Sequence: n.Sequence,
				Epoch: epoch, AppliedRevision: appliedRevision,
				Instances: []model.InstanceReportInput{{
					Machine: instance.Machine, Epoch: epoch, ID: instance.ID, Generation: instance.Generation,
					Status: model.Running, Services: []model.ServiceReportInput{healthy},
				}},
			})))
		}
		passed := model.CheckResult{Name: "http", Status: model.CheckOK} // also all that an older agent says
		justFailed := model.CheckResult{Name: "http", Status: model.CheckOK, Unconfirmed: true}
		none, http := []string{}, []string{"http"}

		beforeEdit := n.View().Head().Revision
		report(beforeEdit, justFailed)
		fixture.Equal(t, "after a failed run", http, n.UnconfirmedChecks(s))
		report(beforeEdit, passed)
		fixture.Equal(t, "after a pass", none, n.UnconfirmedChecks(s))

		n.update(model.UpdateServiceInput{Checks: []model.Check{{Name: "http", Kind: model.HTTPCheck, Path: "/helth"}}})
		afterEdit := n.View().Head().Revision
		fixture.Equal(t, "after an edit", http, n.UnconfirmedChecks(s))
		report(beforeEdit, passed)
		fixture.Equal(t, "after a pass with the old settings", http, n.UnconfirmedChecks(s))
		report(afterEdit)
		fixture.Equal(t, "while the agent leaves out the edited check", http, n.UnconfirmedChecks(s))
		report(afterEdit, passed)
		fixture.Equal(t, "after a pass with the new settings", none, n.UnconfirmedChecks(s))
	})
}
