package healthtest

import (
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// ServerGroup is a group of servers, of which one can be away.
type ServerGroup struct {
	base.Servers
	Away          atomic.Pointer[model.Server]
	OtherProblems []string
}

func (r *ServerGroup) AttachTo(leader *registry.Registry) { fixture.SetServers(leader, r) }

func (*ServerGroup) Leads() bool { return true }

func (r *ServerGroup) List() []*model.Server {
	if s := r.Away.Load(); s != nil {
		return []*model.Server{s, {Name: "other", Status: model.ServerCurrent, Problems: r.OtherProblems}}
	}
	return nil
}

func (r *ServerGroup) Risks() (string, time.Time) {
	if s := r.Away.Load(); s != nil {
		return "a server does not answer", *s.LastContact
	}
	return "", time.Time{}
}

func (r *ServerGroup) LoseServer(name, host string) {
	r.Away.Store(&model.Server{
		Name:        name,
		Address:     host + ":9000",
		Status:      model.ServerUnreachable,
		LastContact: new(time.Now()),
		Problems:    []string{"it does not answer"},
	})
}
