package services_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// TestService_IsMadeOfWhatCameFirst has its node tell what it fetched, which is wanted of it from then on.
func TestService_IsMadeOfWhatCameFirst(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	first, later := strings.Repeat("a", 64), strings.Repeat("b", 64)
	open := h.Deploy(t, func(in *model.DeployServiceInput) { in.DeployURL = "http://h/app" })
	given := h.Deploy(t, func(in *model.DeployServiceInput) {
		in.Name, in.Port, in.DeployURL, in.SHA256 = "given", 81, "http://h/app", strings.ToUpper(first)
	})
	report := func(checksum string) {
		t.Helper()
		one, other := fixture.ServiceReport(h.Service(open.ID), model.ServiceRunning, model.HealthOK), fixture.ServiceReport(h.Service(given.ID), model.ServiceRunning, model.HealthOK)
		one.SHA256, other.SHA256 = checksum, checksum
		h.ReportStatus(t, model.Running, one, other)
	}
	report("")
	if got := h.Service(open.ID).SHA256; got != "" {
		t.Errorf("before it is known, it is made of %q", got)
	}
	for _, checksum := range []string{first, later, ""} {
		report(checksum)
		for _, id := range []model.ServiceID{open.ID, given.ID} {
			if got := h.Service(id).SHA256; got != first {
				t.Errorf("after a report of %.2q, %s is made of %q, want %q", checksum, id, got, first)
			}
		}
	}
	assigned, err := h.Assignments(fixture.Ctx, h.TheNode.UID, 1)
	if err != nil || assigned.Instances[0].Services[0].SHA256 != first {
		t.Errorf("assigned: %+v, %v", assigned, err)
	}
	before := h.ServerInfo().Revision
	report(first)
	if after := h.ServerInfo().Revision; after != before {
		t.Errorf("the same report made %d changes", after-before)
	}
	bad := fixture.ServiceReport(h.Service(open.ID), model.ServiceRunning, model.HealthOK)
	bad.SHA256 = "x"
	i := h.Instance(h.TheInstance.ID)
	_, _, err = h.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: h.TheNode.UID, Incarnation: h.TheNode.Incarnation, Sequence: h.Sequence + 1, Epoch: h.ServerInfo().Epoch,
		Instances: []model.InstanceReportInput{{Machine: i.Machine, ID: i.ID, Generation: i.Generation, Status: model.Running, Services: []model.ServiceReportInput{bad}}},
	})
	if model.CodeOf(err) != model.Invalid || !strings.Contains(err.Error(), "not a SHA-256 checksum") {
		t.Errorf("a report of no checksum: %v", err)
	}
}
