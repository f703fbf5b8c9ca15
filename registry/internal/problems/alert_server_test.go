package problems_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// serverGroup is a group of servers, of which one can be away.
type serverGroup struct {
	registry.Servers
	away          atomic.Pointer[model.Server]
	otherProblems []string
}

func (r *serverGroup) attachTo(leader *registry.Registry) { fixture.SetServers(leader, r) }

func (*serverGroup) Leads() bool { return true }

func (r *serverGroup) List() []*model.Server {
	if s := r.away.Load(); s != nil {
		return []*model.Server{s, {Name: "other", Status: model.ServerCurrent, Problems: r.otherProblems}}
	}
	return nil
}

func (r *serverGroup) Risks() (string, time.Time) {
	if s := r.away.Load(); s != nil {
		return "a server does not answer", *s.LastContact
	}
	return "", time.Time{}
}

func (r *serverGroup) loseServer(name, host string) {
	r.away.Store(&model.Server{
		Name:        name,
		Address:     host + ":9000",
		Status:      model.ServerUnreachable,
		LastContact: new(time.Now()),
		Problems:    []string{"it does not answer"},
	})
}

func TestAlerts_AServerOnTheMachineOfANode(t *testing.T) {
	t.Parallel()
	const node, servers = "problem node/n4", "problem cluster/SERVERS_AT_RISK"
	for name, test := range map[string]func(*fixture.AlertCluster, *serverGroup, *model.Node){
		"both die and return": func(a *fixture.AlertCluster, r *serverGroup, n *model.Node) {
			r.loseServer("s3", n.Addr)
			a.Advance(4 * time.Second)
			a.Silent[n.UID] = true
			mentions(a, a.WantAlerts(90*time.Second, node)[0].Because, "a server does not answer")
			clear(a.Silent)
			a.WantAlerts(time.Minute)
			r.away.Store(nil)
			a.WantAlerts(time.Minute, "resolved node/n4")
		},
		"the leader dies for good": func(a *fixture.AlertCluster, r *serverGroup, n *model.Node) {
			r.loseServer(n.Hostname, "s3.test")
			a.Silent[n.UID] = true
			reopen(a, fixture.Setup{Opened: r.attachTo})
			a.WantAlerts(9*time.Minute, node)
		},
		"only the server dies": func(a *fixture.AlertCluster, r *serverGroup, n *model.Node) {
			r.loseServer("s3", n.Addr)
			a.WantAlerts(50*time.Second, servers)
		},
		"the server dies later": func(a *fixture.AlertCluster, r *serverGroup, n *model.Node) {
			a.Silent[n.UID] = true
			a.WantAlerts(2*time.Minute, node)
			r.loseServer("s3", n.Addr)
			a.WantAlerts(time.Minute, servers)
		},
		"another server has a problem": func(a *fixture.AlertCluster, r *serverGroup, n *model.Node) {
			r.otherProblems = []string{"its clock differs"}
			r.loseServer("s3", n.Addr)
			a.Silent[n.UID] = true
			a.WantAlerts(90*time.Second, node, servers)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithAlerts(t, func(_ *testing.T, a *fixture.AlertCluster) {
				r := &serverGroup{}
				reopen(a, fixture.Setup{Opened: r.attachTo})
				in := fixture.NodeInput("n4", 4, 4096)
				in.Addr = "127.0.0.4"
				out, err := a.RegisterNode(fixture.Ctx, in)
				fixture.WantCode(a.T, err, "")
				a.Machines = append(a.Machines, out.Node)
				test(a, r, out.Node)
			})
		})
	}
}
