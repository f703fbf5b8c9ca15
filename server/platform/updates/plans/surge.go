package plans

import (
	"slices"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// stopsFirstByDefault reports whether the input of a member has to ask for the stop of an old replica before the start
// of its replacement, because its file says nothing. A worker may not be made to run twice, so only a service with
// visitors or with several replicas starts its replacement first. model.RolloutSettings.For still stops a replica with
// writable data first. before is nil for a new app.
func (c *change) stopsFirstByDefault(v View, in *model.DeployAppInput, before *model.App) bool {
	switch {
	case in.Surge != nil, in.Unavailable != nil:
		return false
	case c.isOneShot(in.Name):
		return true
	case base.ValueOrZero(in.Replicas) > 1:
		return false
	}
	return !hasFront(v, in, before) && !c.staysBehindProxy(v, in.Name, before)
}

// hasFront reports whether an app has a domain, or a forwarded port that may speak HTTP, after an input has replaced its
// settings.
func hasFront(v View, in *model.DeployAppInput, before *model.App) bool {
	mainPort := base.ValueOrZero(in.Port)
	service := model.DeployServiceInput{Runtime: in.Runtime, Publish: in.Publish, Port: mainPort}
	maySpeakHTTP := func(m model.PortMapping) bool {
		if m.Target == 0 {
			m.Target = mainPort
		}
		return pagecheck.GuessProtocol(m, mainPort, in.Checks) != ""
	}
	return hasHost(v, in, before) || slices.ContainsFunc(service.Ports(), maySpeakHTTP)
}

// staysBehindProxy reports whether an app has started its replacements first by default so far, and a service with a
// front depends on it directly. That service has usually taken the app's front, and passes its visitors on.
func (c *change) staysBehindProxy(v View, name string, before *model.App) bool {
	if before == nil || before.Requested.Surge != nil || before.Requested.Unavailable != nil {
		return false
	}
	return c.describes(func(proxy *member) bool {
		return proxy.needs(name) && hasFront(v, &proxy.App, c.app(v, proxy))
	})
}
