package external_test

import (
	"context"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func TestExternal_RefusedRegistrations(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		type input = model.RegisterServiceInput
		operator, nodes := s.NewCaller("operator", model.Operator, nil), &model.KeyScope{Nodes: []string{"a"}}
		registrar := s.NewCaller("registrar", model.Registrar, &model.KeyScope{Services: []string{"db"}, Clusters: []string{"main"}})
		entry := func(spec model.RegistrationSpec) func(*input) {
			spec.Protocol = "tcp"
			return func(in *input) { in.RegisterWhenStable = []model.RegistrationSpec{spec} }
		}
		header := func(h model.CheckHeader) func(*input) {
			return func(in *input) { in.Checks[0].Kind, in.Checks[0].Headers = model.HTTPCheck, []model.CheckHeader{h} }
		}
		checked := func(address string) func(*input) {
			return func(in *input) { in.Address, in.Checks[0].Kind = address, model.TCPCheck }
		}
		for name, c := range map[string]struct {
			caller context.Context
			edit   func(*input)
			want   model.Code
		}{
			"an address with a port":   {operator, checked("db.example:80"), model.Invalid},
			"a mistyped address":       {operator, checked("10.0.0.256"), model.Invalid},
			"also an instance":         {operator, func(in *input) { in.InstanceID = "i-1" }, model.Invalid},
			"a node port":              {operator, func(in *input) { in.Publish = &model.Published{Protocol: model.TCP} }, model.Invalid},
			"a command":                {operator, func(in *input) { in.Checks[0].Kind, in.Checks[0].Command = model.ExecCheck, []string{"x"} }, model.Invalid},
			"a lease without a check":  {operator, func(in *input) { in.Checks = nil }, model.Invalid},
			"a literal password":       {operator, header(model.CheckHeader{Name: "authorization", Value: "x"}), model.Invalid},
			"another project's secret": {fixture.Ctx, header(model.CheckHeader{Name: "A", Secret: "shop/x"}), model.Invalid},
			"a missing secret":         {fixture.Ctx, header(model.CheckHeader{Name: "A", Secret: "x"}), model.NotFound},
			"an operator's secret":     {operator, header(model.CheckHeader{Name: "A", Secret: "x"}), model.Forbidden},
			"loopback":                 {operator, checked("localhost"), model.Forbidden},
			"the instance network":     {operator, checked("10.213.0.2"), model.Forbidden},
			"a scope":                  {s.NewCaller("scoped", model.Operator, nodes), func(*input) {}, model.Forbidden},
			"a node's key":             {s.NewCaller("node", model.NodeAgent, nodes), func(*input) {}, model.Forbidden},
			"a registrar's TCP check":  {registrar, checked(healthtest.HostAt(1)), model.Forbidden},
			"a registrar's node":       {registrar, func(in *input) { in.NodeID = "a" }, model.Forbidden},
			"a registrar's instance":   {registrar, func(in *input) { in.Address, in.InstanceID = "", "i-1" }, model.Forbidden},
			"another name":             {registrar, func(in *input) { in.Name, in.Port = "other", 0 }, model.Forbidden},
			"another cluster":          {registrar, entry(model.RegistrationSpec{Cluster: "prod"}), model.Forbidden},
			"another entry":            {registrar, entry(model.RegistrationSpec{Cluster: "main", Service: "x"}), model.Forbidden},
			"a template":               {registrar, entry(model.RegistrationSpec{Cluster: "main", Address: "{{ .Service.Address }}"}), model.Forbidden},
		} {
			in := healthtest.Lease(1)
			c.edit(&in)
			if _, _, err := s.RegisterService(c.caller, in); model.CodeOf(err) != c.want {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
		}
	})
}

func TestExternal_ARegistrarChangesOnlyItsOwn(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		scope := &model.KeyScope{Services: []string{"db"}}
		own, other := s.NewCaller("own", model.Registrar, scope), s.NewCaller("other", model.Registrar, scope)
		s.RegisterAs(own, healthtest.Lease(1), "")
		s.AddServices(healthtest.Lease(2))
		s.RenewAs(own, "db", "")
		s.WantFeed(time.Second, healthtest.Fresh(1))
		s.RenewAs(other, "svc-1", model.NotFound)
		for k, id := range []model.ServiceID{"svc-1", "svc-2"} {
			in := healthtest.Lease(k + 1)
			in.IfMissing = true
			s.RegisterAs(other, in, model.Forbidden)
			s.UpdateAs(other, model.UpdateServiceInput{ID: id, Port: new(1)}, model.Forbidden)
			fixture.WantCode(t, fixture.ErrOf3(s.RemoveService(other, id)), model.Forbidden)
		}
		s.UpdateAs(own, model.UpdateServiceInput{ID: "db", Checks: healthtest.Database(1).Checks}, model.Forbidden)

		s.RenewAs(fixture.Ctx, "svc-2", "")
		shared := []model.RegistrationSpec{{Cluster: "main", Protocol: "tcp", Address: healthtest.HostAt(2), Priority: new(1)}}
		s.UpdateAs(own, model.UpdateServiceInput{ID: "db", RegisterWhenStable: shared}, "")
		s.WantFeed(time.Second, healthtest.Fresh(2))
		fixture.Equal(t, "the operator's priority", model.DefaultPriority, fixture.Entries(t, s.Server, "db")[0].Priority)
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(own, "db")))
		s.WantFeed(time.Second, healthtest.Fresh(2))
	})
}

func TestExternal_PermissionIsTestedAtEachRun(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		wantHealth := func(want model.ServiceHealth) {
			t.Helper()
			time.Sleep(11 * time.Second)
			fixture.Equal(t, "health", want, s.Service("svc-1").Health)
		}
		operator, in := s.NewCaller("operator", model.Operator, nil), healthtest.Database(1)
		in.Address = "DB.example"
		s.Outside.Resolve("db.example", healthtest.HostAt(1))
		s.RegisterAs(operator, in, "")
		wantHealth(model.HealthOK)
		s.WantEmptyFeed(0)
		entries := []model.RegistrationSpec{{Cluster: "main", Protocol: "tcp"}}
		s.UpdateAs(operator, model.UpdateServiceInput{ID: "db", RegisterWhenStable: entries}, model.Invalid)
		s.Outside.Resolve("db.example", "10.213.0.2")
		wantHealth(model.HealthBad)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db"}, "")
		wantHealth(model.HealthOK)
		s.UpdateAs(operator, model.UpdateServiceInput{ID: "db"}, "")
		wantHealth(model.HealthBad)
	})
}

func TestCheckSecret_OnlyAnAdminChangesItsTarget(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		fixture.SetSecret(t, s.Registry, "token", "Bearer first")
		operator, in, moved := s.NewCaller("operator", model.Operator, nil), healthtest.Database(1), healthtest.SendingSecret()
		in.Checks, moved[0].Path = healthtest.SendingSecret(), "/echo"
		s.AddServices(in)
		for _, update := range []model.UpdateServiceInput{{Address: new(healthtest.HostAt(2))}, {Port: new(81)}, {Checks: moved}} {
			update.ID = "db"
			s.UpdateAs(operator, update, model.Forbidden)
		}
		s.UpdateAs(operator, model.UpdateServiceInput{ID: "db", Checks: healthtest.SendingSecret(), StableFor: new(time.Second)}, "")
		fixture.WantText(t, fixture.ErrOf3(s.RemoveSecret(fixture.Ctx, "token")), "in use by svc-1")
	})
}

func TestCheckSecret_ReachesOnlyTheNodeOfItsService(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		app := fixture.WebApp(1)
		app.Checks = []model.Check{{Name: "c", Kind: model.HTTPCheck}}
		p.Runs(app)
		app.Checks = []model.Check{{Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{}}}
		p.Runs(app)
		fixture.Equal(t, "the release after an empty list", 1, p.View().AppAt("web").LatestRelease)

		fixture.SetSecret(t, p.Registry, "token", "first")
		fixture.SetSecret(t, p.Registry, "unused", "other")
		app.Checks = healthtest.SendingSecret()
		p.Runs(app)
		fixture.Equal(t, "users", []string{"web"}, fixture.SetSecret(t, p.Registry, "token", "second\n").Secret.Users)
		replica := p.First()
		for _, n := range p.Machines {
			value, _ := p.AssignedSecret(fixture.Ctx, n.UID, n.Incarnation, string(replica.ID)+"/token")
			fixture.Equal(t, "the value", fixture.When(n.UID == p.Instance(replica.InstanceID).NodeUID, "second"), string(value))
			_, err := p.AssignedSecret(fixture.Ctx, n.UID, n.Incarnation, string(replica.ID)+"/unused")
			fixture.WantCode(t, err, model.NotFound)
		}
	})
}

func TestCheck_NewKindsNeedANewAgent(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	for feature, check := range map[string]model.Check{
		model.FeatureCheckGRPC:    {Name: "c", Kind: model.GRPCCheck},
		model.FeatureCheckHeaders: {Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{{Name: "A"}}},
	} {
		in := model.RegisterServiceInput{InstanceID: h.TheInstance.ID, Name: "api", Port: 80, Checks: []model.Check{check}}
		fixture.WantText(t, fixture.ErrOf3(h.RegisterService(fixture.Ctx, in)), feature)
	}
}
