package nodesync_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/internal/protocol/nodelink"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// linkedHost is an instance with five registered services, whose agent transfers only changes.
type linkedHost struct {
	*fixture.Host
	t        *testing.T
	link     nodelink.Link
	services []model.ServiceReportInput
	isOlder  bool // the agent does not see partialTag
}

func withLinkedHost(t *testing.T, test func(*testing.T, *linkedHost)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := &linkedHost{Host: fixture.NewHost(t, fixture.Setup{}), t: t}
		defer h.Stop()
		for number := range 5 {
			h.register(fmt.Sprint("api", number))
		}
		h.wantFetched(5)
		h.wantReported(5)
		test(t, h)
	})
}

func (h *linkedHost) register(name string) {
	input := model.RegisterServiceInput{InstanceID: h.TheInstance.ID, Name: name}
	service, _, err := h.RegisterService(fixture.Ctx, input)
	fixture.Equal(h.t, "the error", nil, err)
	h.services = append(h.services, fixture.ServiceReport(service, model.ServiceRunning, model.HealthOK))
}

// wantFetched counts the services in the next answer, which is first lost once, and compares the result with the whole.
func (h *linkedHost) wantFetched(want int) {
	h.t.Helper()
	merged, err := h.link.Assignments(func(since string) (answer *model.AssignmentChanges, err error) {
		for range 2 {
			if answer, err = h.AssignmentChanges(fixture.Ctx, h.TheNode.UID, 1, since); err != nil {
				return nil, err
			}
			fixture.Equal(h.t, "fetched services", want, len(answer.Assignments.Instances[0].Services))
		}
		if h.isOlder {
			answer.PartialTag = ""
		}
		return answer, nil
	})
	fixture.Equal(h.t, "the error", nil, err)
	whole, err := h.Assignments(fixture.Ctx, h.TheNode.UID, 1)
	fixture.Equal(h.t, "the error", nil, err)
	fixture.Equal(h.t, "the assignments", whole, merged)
}

func (h *linkedHost) nextReport() model.ReportInstancesInput {
	instance, epoch := h.Instance(h.TheInstance.ID), h.ServerInfo().Epoch
	h.Sequence++
	return model.ReportInstancesInput{
		UID:             h.TheNode.UID,
		Incarnation:     1,
		Sequence:        h.Sequence,
		Epoch:           epoch,
		AppliedRevision: h.DesiredRevision(h.TheNode),
		Instances: []model.InstanceReportInput{{
			Machine:    instance.Machine,
			Epoch:      epoch,
			ID:         instance.ID,
			Generation: instance.Generation,
			Status:     model.Running,
			Services:   slices.Clone(h.services),
		}},
	}
}

func (h *linkedHost) wantReported(want int) {
	h.t.Helper()
	sent := 0
	_, err := h.link.Report(h.nextReport(), func(in model.ReportInstancesInput) ([]string, error) {
		sent += len(in.Instances[0].Services)
		remove, _, err := h.ReportInstances(fixture.Ctx, in)
		return remove, err
	})
	fixture.Equal(h.t, "the error", nil, err)
	fixture.Equal(h.t, "reported services", want, sent)
}

func TestPartial_TransfersOnlyChangedServices(t *testing.T) {
	withLinkedHost(t, func(t *testing.T, h *linkedHost) {
		h.register("added")
		h.wantFetched(1)
		h.wantReported(1)
		fixture.WantService(t, h.Host, h.services[5].ID, model.ServiceRunning, model.HealthOK)

		removed := h.services[0].ID
		_, _, err := h.RemoveService(fixture.Ctx, removed)
		fixture.Equal(t, "the error", nil, err)
		h.wantFetched(1)
		for k := 1; k <= 2; k++ {
			h.services[k].Health = model.HealthBad
			h.wantReported(1)
			fixture.WantService(t, h.Host, h.services[k].ID, model.ServiceRunning, model.HealthBad)
			fixture.Equal(t, "the omitted service", model.ServiceRemoving, h.View().Service(removed).Status)
		}

		h.services = h.services[1:]
		h.wantReported(5)
		fixture.Equal(t, "the service that is gone", model.ServiceRemoved, h.View().Service(removed).Status)
		h.register("replacement")
		h.wantFetched(6)
	})
}

func TestPartial_NeedsThePartialTag(t *testing.T) {
	withLinkedHost(t, func(t *testing.T, h *linkedHost) {
		h.isOlder = true
		h.register("sixth")
		h.wantFetched(1)
		h.register("seventh")
		h.wantFetched(7)
		h.wantReported(7)
	})
}

func TestPartial_RefusesWhatCannotBeMerged(t *testing.T) {
	withLinkedHost(t, func(t *testing.T, h *linkedHost) {
		accepted := h.Sequence
		for name, spoil := range map[string]func(*model.ReportInstancesInput){
			"without since": func(in *model.ReportInstancesInput) { in.Since = 0 },
			"a new machine": func(in *model.ReportInstancesInput) { in.Instances[0].Machine = "other-i-1-1" },
			"too many services": func(in *model.ReportInstancesInput) {
				in.Instances[0].Services = slices.Repeat(h.services[:1], model.MaxServices)
				for k := range in.Instances[0].Services {
					in.Instances[0].Services[k].ID = model.ServiceIDOf(int64(100 + k))
				}
			},
		} {
			in := h.nextReport()
			in.Since = accepted
			spoil(&in)
			in.Partial = []string{in.Instances[0].Machine}
			fixture.Equal(t, name+", by itself", nil, in.Validate())
			_, _, err := h.ReportInstances(fixture.Ctx, in)
			fixture.Equal(t, name, model.Invalid, model.CodeOf(err))
		}
	})
}

// A report is applied while all other commits wait, and it repeats the record of each service.
func TestReport_DoesNotParseKnownRecordsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services = 40
		h := &linkedHost{Host: fixture.NewHost(t, fixture.Setup{}), t: t}
		defer h.Stop()
		for number := range services {
			h.register(fmt.Sprint("api", number))
		}
		report := func() {
			_, _, err := h.ReportInstances(fixture.Ctx, h.nextReport())
			fixture.NoError(t, err)
			synctest.Wait()
		}
		withoutRecords := testing.AllocsPerRun(10, report)

		assigned, err := h.Assignments(fixture.Ctx, h.TheNode.UID, 1)
		fixture.NoError(t, err)
		for k, service := range assigned.Instances[0].Services {
			h.services[k].Record = service.Record
		}
		if each := (testing.AllocsPerRun(10, report) - withoutRecords) / services; each > 2 {
			t.Errorf("a known record costs %.0f allocations in each report, want at most 2", each)
		}
	})
}
