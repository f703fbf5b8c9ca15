package services_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// onePort returns a server with one node port, and a function that sets its clock ahead by the rest of a port.
func onePort(t *testing.T) (w *fixture.Server, rest func()) {
	var ahead atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	w = fixture.Open(t, fixture.Setup{Opts: registry.Options{PublishFrom: 30000, PublishTo: 30000, Now: now}})
	return w, func() { ahead.Add(int64(registry.DefaultAddressRest + time.Second)) }
}

// TestService_GetsItsPortLater has a service placed where no port is free, and started once there is one.
func TestService_GetsItsPortLater(t *testing.T) {
	t.Parallel()
	w, rest := onePort(t)
	in := model.DeployServiceInput{Type: new(model.Nano), Queue: true, Command: []string{"x"}, Port: 80, Publish: &model.Published{Protocol: model.TCP}}
	var all []*model.Service
	for _, name := range []string{"first", "second"} {
		in.Name = name
		s, _, err := w.DeployService(fixture.Ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	w.Join(t, "n1", 4, 4096)
	first, second := w.Service(all[0].ID), w.Service(all[1].ID)
	if first.Publish.Port != 30000 || second.Publish.Port != 0 || second.Status != model.ServiceFailed || !strings.Contains(second.StatusReason, "every port") {
		t.Fatalf("placed they are %+v and %+v", first, second)
	}
	_, _, err := w.StartService(fixture.Ctx, second.ID)
	fixture.WantCode(t, err, model.NoCapacity)
	if _, _, err := w.RemoveService(fixture.Ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, w.Node("n1"), 1, map[model.InstanceID]model.InstanceStatus{second.InstanceID: model.Running})
	if _, _, err = w.StartService(fixture.Ctx, second.ID); err == nil || !strings.Contains(err.Error(), "--address-rest") {
		t.Errorf("started while the port rests: %v", err)
	}
	rest()
	started, _, err := w.StartService(fixture.Ctx, second.ID)
	if err != nil || started.Publish.Port != 30000 {
		t.Errorf("started, it is %+v, %v", started, err)
	}
	fixture.CheckLog(t, w)
}

// TestService_GetsItsPortWithItsInstance is TestService_GetsItsPortLater for one whose instance is started again.
func TestService_GetsItsPortWithItsInstance(t *testing.T) {
	t.Parallel()
	w, rest := onePort(t)
	in := model.DeployServiceInput{Type: new(model.Nano), Queue: true, Command: []string{"x"}, Port: 80, Publish: &model.Published{Protocol: model.TCP}}
	in.Name = "first"
	first, _, err := w.DeployService(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	in.Name = "second"
	second, _, err := w.DeployService(fixture.Ctx, in)
	if err != nil {
		t.Fatal(err)
	}
	w.Join(t, "n1", 4, 4096)
	w.Report(t, w.Node("n1"), 1, nil)
	fixture.WantStatus(t, w, second.InstanceID, model.Failed)
	if _, _, err := w.RemoveService(fixture.Ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, w.Node("n1"), 2, nil)
	rest()
	if _, _, err := w.StartInstance(fixture.Ctx, second.InstanceID); err != nil {
		t.Fatal(err)
	}
	if s := w.Service(second.ID); s.Status != model.ServicePending || s.Publish.Port != 30000 {
		t.Errorf("with its instance, it is %+v", s)
	}
	fixture.CheckLog(t, w)
}
