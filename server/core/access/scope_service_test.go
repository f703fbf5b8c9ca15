package access_test

import (
	"errors"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A key that is limited to some nodes lists and watches only the services on those nodes. Every request about a service
// on another node gets NOT_FOUND.
func TestScope_Services(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Operator)
	ids := map[*model.Instance]model.ServiceID{}
	for _, i := range []*model.Instance{w.in, w.out} {
		s, _, err := w.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			InstanceID: i.ID, Name: "web", Checks: []model.Check{{Name: "own", Kind: model.TTLCheck}},
		})
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = s.ID
	}
	seen := w.Seen(w.holder)
	for name, f := range map[string]*model.ServiceFilter{"all": nil, "of an instance": {InstanceID: &w.in.ID}, "of a node": {NodeID: new("a1")}} {
		if c, err := seen.Services(f, model.PageInput{}); err != nil || c.TotalCount() != 1 || c.Edges[0].Node.ID != ids[w.in] {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
	if c, err := seen.Services(&model.ServiceFilter{InstanceID: &w.out.ID}, model.PageInput{}); err != nil || c.TotalCount() != 0 || len(c.Edges) != 0 {
		t.Errorf("services of an instance outside: %+v, %v", c, err)
	}
	_, err := seen.Services(&model.ServiceFilter{NodeID: new("b1")}, model.PageInput{})
	fixture.WantCode(t, err, model.NotFound)
	if seen.Service(ids[w.out]) != nil || seen.Service(ids[w.in]) == nil {
		t.Error("a service outside is seen, or one inside is not")
	}
	foreign := ids[w.out]
	for name, err := range map[string]error{
		"deploy":    fixture.ErrOf3(w.Services.DeployService(w.holder, model.DeployServiceInput{InstanceID: &w.out.ID, Name: "x", Command: []string{"x"}})),
		"register":  fixture.ErrOf3(w.RegisterService(w.holder, model.RegisterServiceInput{InstanceID: w.out.ID, Name: "x"})),
		"start":     fixture.ErrOf3(w.Services.StartService(w.holder, foreign)),
		"stop":      fixture.ErrOf3(w.Services.StopService(w.holder, foreign)),
		"restart":   fixture.ErrOf3(w.Services.RestartService(w.holder, foreign)),
		"remove":    fixture.ErrOf3(w.RemoveService(w.holder, foreign)),
		"check":     fixture.ErrOf(w.ReportCheck(w.holder, model.ReportCheckInput{ServiceID: foreign, Check: "own", Status: model.CheckOK})),
		"logs":      w.AgentCalls.ServiceLogs(w.holder, foreign, model.InstanceLogsInput{}, func(*model.LogPiece) error { return errors.New("a piece") }),
		"health of": fixture.ErrOf(w.Subscriptions.WatchHealth(w.holder, &model.HealthFilter{ServiceID: &foreign}, watch.Request{})),
	} {
		if model.CodeOf(err) != model.NotFound {
			t.Errorf("%s: %v", name, err)
		}
	}
	events, err := w.Subscriptions.WatchServices(w.holder, nil, watch.Request{Initial: true})
	if err != nil {
		t.Fatal(err)
	}
	if e := <-events; e.Service == nil || e.Service.ID != ids[w.in] {
		t.Errorf("told of %+v first", e.Service)
	}
	if e := <-events; e.Type != model.EventSynced {
		t.Errorf("told of %+v next", e.Service)
	}
}

// A REGISTRAR key may report checks only for the service names in its scope, and can read no node, instance or service.
func TestScope_OfARegistrar(t *testing.T) {
	t.Parallel()
	w := newScopedCluster(t, model.Viewer)
	var services []*model.Service
	for _, name := range []string{"web-1", "db"} {
		s, _, err := w.RegisterService(fixture.Ctx, model.RegisterServiceInput{
			InstanceID: w.in.ID,
			Name:       name,
			Checks:     []model.Check{{Name: "own", Kind: model.TTLCheck}, {Name: "port", Kind: model.TCPCheck, Port: 80}},
		})
		if err != nil {
			t.Fatal(err)
		}
		services = append(services, s)
	}
	_, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "web", Role: model.Registrar, Scope: &model.KeyScope{Services: []string{"web-*"}}})
	registrar := w.Server.Holder(t, text)
	report := func(s *model.Service) error {
		_, err := w.ReportCheck(registrar, model.ReportCheckInput{ServiceID: s.ID, Check: "own", Status: model.CheckOK})
		return err
	}
	fixture.WantCode(t, report(services[0]), model.Unavailable) // there is no agent
	fixture.WantCode(t, report(services[1]), model.NotFound)
	seen := w.Seen(registrar)
	if seen.Node("a1") != nil || seen.Instance(w.in.ID) != nil || seen.Service(services[0].ID) != nil || len(seen.ClusterHealth().Nodes) > 0 {
		t.Error("a REGISTRAR reads")
	}
}
