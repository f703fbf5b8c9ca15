package services_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

const ownAddr, foreignAddr = "192.0.2.1", "192.0.2.99"

// nodeSite has a node that has joined with grants, and a running instance on it.
type nodeSite struct {
	*fixture.Host
	t      *testing.T
	caller model.Principal
}

func onGrantedNode(t *testing.T, test func(*testing.T, *nodeSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := &nodeSite{Host: &fixture.Host{Server: fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})}, t: t}
		_, token := n.Host.JoinTokenWith(t, model.CreateJoinTokenInput{Grants: []string{"feed=prod/cache", "feed=Main/WEB"}})
		n.useKey(n.Host.MustJoin(t, token, fixture.NewMachine(t), "n1").Key)
		n.claim(ownAddr)
		n.TheInstance = n.Launch(t, fixture.Launch(model.Nano))
		n.ReportStatus(t, model.Running)
		test(t, n)
	})
}

func (n *nodeSite) useKey(text string) {
	var err error
	n.caller, err = n.Authenticate(text, ownAddr)
	fixture.NoError(n.t, err)
}

func (n *nodeSite) agent() context.Context { return model.WithPrincipal(fixture.Ctx, n.caller) }

// claim registers the node with an address.
func (n *nodeSite) claim(addr string) {
	in := fixture.NodeInput("n1", 4, 4096)
	in.Addr, in.Features = addr, append(model.Features(), "reserves-server-tcp-9000")
	out, err := n.RegisterNode(n.agent(), in)
	fixture.NoError(n.t, err)
	n.TheNode = out.Node
}

func (n *nodeSite) cache() model.RegisterServiceInput {
	return model.RegisterServiceInput{
		InstanceID: n.TheInstance.ID, Name: "cache", Port: 6379,
		RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp"}},
	}
}

func (n *nodeSite) publish(in model.RegisterServiceInput) *model.Service {
	n.t.Helper()
	s, _, err := n.RegisterService(n.agent(), in)
	fixture.NoError(n.t, err)
	n.ReportStatus(n.t, model.Running, fixture.ServiceReport(s, model.ServiceRunning, model.HealthOK))
	fixture.WantEntries(n.t, n.Server, "", 1)
	return s
}

func (n *nodeSite) grant(add, remove []string) error {
	return fixture.ErrOf3(n.GrantAccessKey(fixture.Ctx, model.GrantAccessKeyInput{ID: string(n.caller.Key), Add: add, Remove: remove}))
}

func (n *nodeSite) wantWithdrawn(s *model.Service, reason string) {
	n.t.Helper()
	fixture.WantEntries(n.t, n.Server, "", 0)
	if got := strings.Join(n.EntryProblems(s), "; "); !strings.Contains(got, reason) {
		n.t.Errorf("the entry is withdrawn because %q, want %q", got, reason)
	}
}

func TestNodeService_IsPublishedAndRemoved(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		s := n.publish(n.cache())
		fixture.Equal(t, "the address", n.TheInstance.Addr, fixture.Entries(t, n.Server, "cache")[0].Address)
		names := fixture.FollowAsNode(t, n.Server, n.TheNode, "")
		fixture.Equal(t, "its instance has a name in DNS", true, names.Lookup(nil, string(n.TheInstance.ID)).Found)
		fixture.Equal(t, "it has a name in DNS", false, names.Lookup(nil, "cache").Found)
		fixture.NoError(t, fixture.ErrOf3(n.RemoveService(n.agent(), s.ID)))
		fixture.WantEntries(t, n.Server, "", 0)
		n.ReportStatus(t, model.Running)
		fixture.WantService(t, n.Host, s.ID, model.ServiceRemoved, model.HealthUnknown)
	})
}

func TestNodeService_RefusesWhatIsNotGranted(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		other := n.Join(t, "n2", 4, 4096)
		elsewhere := fixture.Launch(model.Nano)
		elsewhere.NodeID = new("n2")
		foreign := n.Launch(t, elsewhere)
		fixture.NoError(t, fixture.ErrOf(n.DeployApp(fixture.Ctx, fixture.WebApp(0))))
		for name, entry := range map[string]model.RegistrationSpec{
			"another service":       {Cluster: "prod", Service: "db"},
			"another cluster":       {Cluster: "test"},
			"an app's granted name": {Cluster: "Main", Service: "WEB"},
			"a foreign address":     {Cluster: "prod", Address: foreignAddr},
			"another node":          {Cluster: "prod", Address: other.Addr},
			"another instance":      {Cluster: "prod", Address: foreign.Addr},
			"a template":            {Cluster: "prod", Address: "{{ .Node.Addr }}0"},
		} {
			in := n.cache()
			entry.Protocol = "http"
			in.RegisterWhenStable = append(in.RegisterWhenStable, entry)
			fixture.Equal(t, name, model.Forbidden, model.CodeOf(fixture.ErrOf3(n.RegisterService(n.agent(), in))))
		}
		in := n.cache()
		in.Publish = &model.Published{Protocol: model.TCP, Address: foreignAddr}
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.Forbidden)
		in = model.RegisterServiceInput{InstanceID: n.TheInstance.ID, Name: "web"}
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.Forbidden)
		in = model.RegisterServiceInput{InstanceID: foreign.ID, Name: "cache"}
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.NotFound)

		in = n.cache()
		in.Checks = []model.Check{{Name: "own", Kind: model.TTLCheck}}
		ofOperator, _, err := n.RegisterService(fixture.Ctx, in)
		fixture.NoError(t, err)
		fixture.WantCode(t, fixture.ErrOf3(n.RemoveService(n.agent(), ofOperator.ID)), model.Forbidden)
		result := model.ReportCheckInput{ServiceID: ofOperator.ID, Check: "own", Status: model.CheckOK}
		fixture.WantCode(t, fixture.ErrOf(n.ReportCheck(n.agent(), result)), model.Forbidden)

		n.caller.NodeUID = other.UID // as the key of another machine that once had the name
		in = model.RegisterServiceInput{InstanceID: n.TheInstance.ID, Name: "late"}
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.Forbidden)
	})
}

func TestNodeService_FollowsItsKey(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		s, name := n.publish(n.cache()), []string{"feed=prod/cache"}
		fixture.NoError(t, n.grant(nil, name))
		n.wantWithdrawn(s, "may not publish prod/cache")
		fixture.Equal(t, "the agent stays connected", true, n.Admitted(n.caller))
		again := n.cache()
		again.Name, again.Port, again.RegisterWhenStable[0].Service = "again", 1, "cache"
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), again)), model.Forbidden)

		fixture.WantCode(t, n.grant([]string{"host=shop.example"}, nil), model.Invalid)
		fixture.NoError(t, n.grant(name, nil))
		fixture.WantEntries(t, n.Server, "", 1)
		fixture.NoError(t, fixture.ErrOf3(n.RevokeAccessKey(fixture.Ctx, n.caller.Key)))
		n.wantWithdrawn(s, "no longer valid")
	})
}

func TestNodeService_NeedsAGrantAndEndsWithItsKey(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		_, text := n.MustCreateKey(t, model.CreateAccessKeyInput{
			Name: "brief", Role: model.NodeAgent, Scope: &model.KeyScope{Nodes: []string{"n*"}},
			ExpiresAt: new(time.Now().Add(10 * time.Second)),
		})
		n.useKey(text)
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), n.cache())), model.Forbidden)
		fixture.NoError(t, n.grant([]string{"feed=prod/cache"}, nil))
		s := n.publish(n.cache())
		time.Sleep(10 * time.Second)
		n.wantWithdrawn(s, "no longer valid")
	})
}

func TestNodeService_DoesNotFollowAClaimedAddress(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		in := n.cache()
		in.Publish = &model.Published{Protocol: model.TCP}
		s := n.publish(in)
		fixture.Equal(t, "the address", ownAddr, fixture.Entries(t, n.Server, "cache")[0].Address)
		n.claim(foreignAddr)
		n.wantWithdrawn(s, "its request came from "+ownAddr)
		in.Name, in.Port, in.RegisterWhenStable[0].Service = "again", 1, "cache"
		fixture.WantCode(t, fixture.ErrOf3(n.RegisterService(n.agent(), in)), model.Forbidden)
		fixture.NoError(t, n.grant([]string{"address=" + foreignAddr}, nil))
		fixture.Equal(t, "the confirmed address", foreignAddr, fixture.WantEntries(t, n.Server, "cache", 1)[0].Address)
	})
}

func TestNodeService_YieldsToALaterApp(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		in := n.cache()
		in.Name = "web"
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "Main", Protocol: "tcp", Service: "WEB"}}
		s := n.publish(in)
		fixture.NoError(t, fixture.ErrOf(n.DeployApp(fixture.Ctx, fixture.WebApp(0))))
		n.wantWithdrawn(s, "the name of an app")
		why, err := n.Why(fixture.Ctx, "web", false)
		fixture.NoError(t, err)
		fixture.Equal(t, "what the name means", model.KindApp, why.Kind)
		fixture.NoError(t, fixture.ErrOf3(n.RemoveApp(fixture.Ctx, "web")))
		fixture.WantEntries(t, n.Server, "", 1)
	})
}

func TestNodeService_DoesNotOverwriteAnOperatorsEntry(t *testing.T) {
	onGrantedNode(t, func(t *testing.T, n *nodeSite) {
		first := n.publish(n.cache())
		second := n.Deploy(t, func(in *model.DeployServiceInput) {
			in.RegisterWhenStable = []model.RegistrationSpec{
				{Cluster: "prod", Protocol: "tcp", Service: "cache", Port: new(6379), Priority: new(200)},
			}
		})
		n.ReportStatus(t, model.Running,
			fixture.ServiceReport(first, model.ServiceRunning, model.HealthOK), fixture.ServiceReport(second, model.ServiceRunning, model.HealthOK))
		fixture.Equal(t, "the priority", 200, fixture.WantEntries(t, n.Server, "cache", 1)[0].Priority)
	})
}
