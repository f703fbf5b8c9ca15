package core

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// Seen reads the part of the state that a caller's key permits.
type Seen struct {
	r     *ControlPlane
	scope state.Scope
}

// Seen returns the state that the context's principal may read.
func (r *ControlPlane) Seen(ctx context.Context) Seen { return Seen{r, state.ScopeOf(ctx)} }

// ClusterHealth returns the number of nodes and instances by status, and the conditions that hold.
func (s Seen) ClusterHealth() *model.ClusterHealth { return s.r.Insight.ClusterHealth(s.scope) }

// ClusterHealth does the same as Seen.ClusterHealth for the whole cluster.
func (r *ControlPlane) ClusterHealth() *model.ClusterHealth {
	return r.Insight.ClusterHealth(state.Everything)
}

// Service returns the service, or nil when there is none.
func (r *ControlPlane) Service(id model.ServiceID) *model.Service {
	return r.View().Service(id)
}

func (s Seen) view() View { return s.r.ViewOf(s.scope) }

// Host returns the host with an id, or with a name and a path; nil if there is none.
func (s Seen) Host(id string) *model.Host { return s.r.Hosts.Find(s.view(), id) }

// Secret returns the secret with an id or [PROJECT/]NAME, or nil.
func (s Seen) Secret(id string) *model.Secret {
	return catalog.DescribeSecret(s.view(), strings.TrimPrefix(id, "secret:"))
}

// Images returns a page of the images in the scope.
func (s Seen) Images(page model.PageInput) (*model.ImageConnection, error) {
	return s.r.Catalog.ImagesIn(s.view(), page)
}

// ChangedSecret returns the secret of a change with its users in the scope, or nil.
func (s Seen) ChangedSecret(c *model.Change) *model.Secret {
	return catalog.DescribeChangedSecret(s.view(), c)
}

// SecretHasValue reports whether value is the present one of the secret [PROJECT/]NAME.
func (s Seen) SecretHasValue(name string, value []byte) bool {
	return catalog.SecretHasValue(s.view(), name, value)
}
