package compose

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// OpensMoreThan returns the apps that have a port or a host which they lack in another translation of the project, or a
// host with other protections.
func (p *Project) OpensMoreThan(other *Project) (apps []string) {
	for _, s := range p.Services {
		base := &Service{}
		if same := other.Service(s.Name); same != nil {
			base = same
		}
		isNewPort := func(port model.PortMapping) bool { return !slices.Contains(base.App.Runtime.Ports, port) }
		isNewHost := func(h model.HostInput) bool {
			return !slices.ContainsFunc(base.App.Hosts, func(old model.HostInput) bool { return hasSameGuards(old, h) })
		}
		if slices.ContainsFunc(s.App.Runtime.Ports, isNewPort) || slices.ContainsFunc(s.App.Hosts, isNewHost) {
			apps = append(apps, s.App.Name)
		}
	}
	return apps
}

func hasSameGuards(a, b model.HostInput) bool {
	guards := func(h model.HostInput) []any {
		return []any{h.Host, h.Port, h.Logins, h.AllowFrom, h.ForwardAuth, h.AllowHTTP, h.Waive, h.Public}
	}
	return reflect.DeepEqual(guards(a), guards(b))
}
