package services_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func (n *nodeSite) update(in model.UpdateServiceInput) *model.Service {
	n.t.Helper()
	in.ID = "cache"
	s, _, err := n.UpdateService(n.agent(), in)
	fixture.NoError(n.t, err)
	synctest.Wait()
	return s
}

func TestUpdateService_KeepsWhatIsUnchanged(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		in := n.cache()
		in.Publish = &model.Published{Protocol: model.TCP}
		before := n.publish(in)
		entry := fixture.Entries(t, n.Server, "cache")[0]

		s := n.update(model.UpdateServiceInput{Checks: []model.Check{{Name: "port", Kind: model.TCPCheck}}})
		fixture.Equal(t, "id and generation", []any{before.ID, before.Generation}, []any{s.ID, s.Generation})
		fixture.Equal(t, "the ports", before.Ports(), s.Ports())
		fixture.Equal(t, "the revision after no change", s.Revision, n.update(model.UpdateServiceInput{}).Revision)

		s = n.update(model.UpdateServiceInput{Port: new(6380)})
		fixture.Equal(t, "the node port and its target", []int{before.Publish.Port, 6380}, []int{s.Publish.Port, s.Ports()[0].Target})
		s = n.update(model.UpdateServiceInput{Ports: []model.PortMapping{{Target: 9100}, {Target: 6380}}})
		fixture.Equal(t, "the node port beside another", before.Publish.Port, s.Ports()[1].Port)
		fixture.Equal(t, "both ports", s.Ports(), n.update(model.UpdateServiceInput{RequireReachable: new(true)}).Ports())
		moved := n.update(model.UpdateServiceInput{Port: new(6381)}).Ports()
		fixture.Equal(t, "the targets after a new port", []int{9100, 6381}, []int{moved[0].Target, moved[1].Target})
		fixture.Equal(t, "the checks", 1, len(s.Checks))
		fixture.Equal(t, "the revision of the entry", entry.Revision, fixture.WantEntries(t, n.Server, "cache", 1)[0].Revision)

		n.update(model.UpdateServiceInput{Ports: []model.PortMapping{}})
		fixture.Equal(t, "the port of the entry", 6381, *fixture.WantEntries(t, n.Server, "cache", 1)[0].Port)
		n.update(model.UpdateServiceInput{RegisterWhenStable: []model.RegistrationSpec{}})
		fixture.WantEntries(t, n.Server, "", 0)
	})
}

func TestUpdateService_ADroppedPortRests(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		anyPort := &model.Published{Protocol: model.TCP}
		in := n.cache()
		in.Publish = anyPort
		dropped := n.publish(in).Publish.Port
		n.update(model.UpdateServiceInput{Ports: []model.PortMapping{}})
		if n.Deploy(t, func(in *model.DeployServiceInput) { in.Publish = anyPort }).Publish.Port == dropped {
			t.Errorf("another service has got port %d at once", dropped)
		}
		for range 200 {
			time.Sleep(10 * time.Second)
			n.Beat(t, n.TheNode)
		}
		fixture.Equal(t, "the port after its rest", dropped, n.update(model.UpdateServiceInput{Publish: anyPort}).Publish.Port)
	})
}

func TestUpdateService_HasTheChecksOfARegistration(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		n.publish(n.cache())
		fixed := &model.Published{Port: 8000, Protocol: model.TCP}
		n.Deploy(t, func(in *model.DeployServiceInput) { in.Publish = fixed })
		ofOperator := model.RegisterServiceInput{InstanceID: n.TheInstance.ID, Name: "other"}
		fixture.NoError(t, fixture.ErrOf3(n.RegisterService(fixture.Ctx, ofOperator)))
		entry := func(service string, ttl time.Duration) []model.RegistrationSpec {
			return []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp", Service: service, TTL: &ttl}}
		}
		for text, in := range map[string]model.UpdateServiceInput{
			"this port in the instance": {ID: "cache", Port: new(80)},
			"this port of the node":     {ID: "cache", Publish: fixed},
			"reserved for muster's":     {ID: "cache", Publish: &model.Published{Port: 9000, Protocol: model.TCP}},
			"70000":                     {ID: "cache", Port: new(70000)},
			"may not publish prod/db":   {ID: "cache", RegisterWhenStable: entry("db", time.Hour)},
			"too long":                  {ID: "cache", RegisterWhenStable: entry("cache", 48*time.Hour)},
			"its node has registered":   {ID: "other"},
		} {
			fixture.WantText(t, fixture.ErrOf3(n.UpdateService(n.agent(), in)), text)
		}
		fixture.WantText(t, fixture.ErrOf3(n.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "web"})), "was deployed")
	})
}

func TestUpdateService_RefusesReplicas(t *testing.T) {
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(1))
		fixture.WantText(t, fixture.ErrOf3(f.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: f.First().ID})), "is a replica")
	})
}

func TestUpdateService_RefusesAnOlderAgent(t *testing.T) {
	h := fixture.NewHost(t, fixture.Setup{})
	s, _, err := h.RegisterService(fixture.Ctx, model.RegisterServiceInput{InstanceID: h.TheInstance.ID, Name: "db"})
	fixture.NoError(t, err)
	fixture.WantText(t, fixture.ErrOf3(h.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: s.ID})), "upgrade muster")
}
