package traffic

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

func (r *Area) ownerRecord(v View, o *state.Owner) *directory.App {
	routing := state.RoutingOf(v, o)
	record := &directory.App{
		ID:           string(o.ID),
		Project:      strings.ToLower(o.Project),
		Name:         strings.ToLower(o.Name),
		Aliases:      routing.Aliases,
		Needs:        routing.Needs,
		NeedsHealthy: routing.NeedsHealthy,
		Hosted:       hosts.IsHosted(v, o.ID),
	}
	record.Networks = networkGroups(record.Project, routing.Networks, base.IsIsolated(v, o.Project))
	if r.network.IsUsableAddress(v, o.Address) {
		record.Address = netip.MustParseAddr(o.Address)
	}
	if routing.HasYielded {
		record.Name, record.Aliases = record.ID, nil
	}
	if record.Hosted {
		record.RequestGrace = hosts.RequestGrace(v, o.ID)
		record.StreamGrace = routing.DrainFor + hosts.StreamGrace
	}
	return record
}

// networkGroups gives an isolated project its own copy of each external network.
func networkGroups(project string, networks []string, isolated bool) (groups []string) {
	for _, name := range networks {
		if isolated {
			name = strings.Replace(name, model.ExternalNetworkPrefix, "isolated:", 1)
		}
		groups = append(groups, directory.NetworkGroup(project, name))
	}
	return groups
}

// memberRecord returns the record of an instance, or nil if it has no address or is nil. The names of an UNKNOWN
// instance or service are not in the record, but in found.
func memberRecord(v View, i *model.Instance) (_ *directory.Member, found []directory.Name) {
	if i == nil || i.Status == model.Terminated || i.Isolated || base.IsFormerNode(v, i.NodeUID) {
		return nil, nil
	}
	addr, err := netip.ParseAddr(i.Addr)
	if err != nil || !addr.Is4() {
		return nil, nil
	}
	project, owner := base.OwnerOf(v, i)
	added, _ := model.ParseCapabilities("", i.AddedCapabilities) // they were checked at the launch
	isNetAdmin := func(name string) bool { return strings.HasSuffix(name, "NET_ADMIN") }
	m := &directory.Member{
		ID:      string(i.ID),
		Node:    string(i.NodeUID),
		Machine: i.Machine,
		Address: addr,
		Project: project,
		State:   instanceState(i),
		Groups:  []string{project},
		Routes:  slices.ContainsFunc(added.Names(), isNetAdmin),
	}
	m.Original, _ = state.ParentOf(v, project)
	if state.HasDomain(v, i) {
		m.App = m.ID // as in its routes
	}
	var settings model.Runtime
	for _, s := range v.ServicesOf(i.ID) {
		if s.OwnsInstance {
			settings = s.Runtime
		}
		names := addService(v, m, i, s)
		if isUnknownService(s) {
			found = append(found, names...)
		} else {
			m.Names = append(m.Names, names...)
		}
	}
	name := strings.ToLower(i.Name)
	hasName := func(n directory.Name) bool { return n.Name == name }
	switch {
	case owner != "":
		m.Groups = append(m.Groups, project+"/"+owner)
	case name == "", slices.ContainsFunc(m.Names, hasName):
	case i.Status == model.Unknown:
		if !slices.ContainsFunc(found, hasName) {
			found = append(found, directory.Name{Name: name, State: m.State})
		}
	default:
		m.Names = append(m.Names, directory.Name{Name: name, State: m.State})
	}
	isolated := base.IsIsolated(v, project)
	networks := networkGroups(project, state.NetworksOf(settings), isolated)
	m.Groups = append(m.Groups, networks...)
	if isolated || settings.Internal != nil && *settings.Internal {
		m.Groups = append(m.Groups, directory.InternalGroup)
	}
	if p := base.Projects.Get(v, project); isolated {
		isolateMember(m, p, networks)
	} else if p != nil {
		addCallers(m, p, networks)
	}
	return m, found
}

// isolateMember also closes the instance, and binds it to its address. The project may be nil.
func isolateMember(m *directory.Member, p *model.Project, networks []string) {
	m.Groups = append(m.Groups, directory.IsolatedGroup)
	m.Routes = false
	m.Closed, m.Accepts = true, []string{m.Project}
	if p != nil && p.Closed {
		m.Accepts = networks
	}
}

// addCallers adds who may connect to an instance of a project.
func addCallers(m *directory.Member, p *model.Project, networks []string) {
	if p.Closed {
		m.Closed, m.Accepts = true, networks
	}
	for _, caller := range p.Allowed {
		if network, ok := model.CallerNetwork(caller); ok {
			m.Outsiders = append(m.Outsiders, network)
		} else if p.Closed {
			m.Accepts = append(m.Accepts, caller)
		}
	}
}

// addService adds a replica's place among those of its owner to the record of its instance. It returns the names of
// another service.
func addService(v View, m *directory.Member, i *model.Instance, s *model.Service) (names []directory.Name) {
	switch {
	case s.Gone(), s.OneOff():
	case s.RegisteredByNode(): // its name needs no grant, and could be that of another service or of a public host
	case s.Status == model.ServiceUnknown && s.OwnsInstance && i.OwnerPath() != "" && v.OwnerAt(i.OwnerPath()) != nil:
		// A replica that is newer than a restored backup serves its owner until a known one is published.
		o := v.OwnerAt(i.OwnerPath())
		if number, err := strconv.Atoi(strings.TrimPrefix(s.Name, o.Name+"-")); err == nil {
			m.App = string(o.ID)
			m.Number = number
			m.Port = s.Port
		}
	case s.Replica == nil:
		state := serviceState(v, i, s)
		for _, name := range append([]string{s.Name}, s.Runtime.Aliases...) {
			names = append(names, directory.Name{Name: strings.ToLower(name), Port: s.Port, State: state})
		}
	case s.Replica.Number > 0:
		m.App = string(s.Owner())
		m.Number = s.Replica.Number
		m.Release = s.Replica.Release
		m.Port = s.Port
		m.State = serviceState(v, i, s)
		if m.State == directory.Running && s.Replica.Release != fallbackRelease(v, s.Owner()) {
			m.State = directory.Starting
		}
	}
	return names
}

// fallbackRelease returns Owner.FallbackRelease, or 0 if the owner is gone.
func fallbackRelease(v View, id model.OwnerID) int {
	if o := v.Owner(id); o != nil {
		return o.FallbackRelease
	}
	return 0
}

// instanceState ignores the health of the node: the instances of a stopped agent continue.
func instanceState(i *model.Instance) directory.State {
	switch {
	case i.Desired != model.WantRunning:
		return directory.Down
	case i.Status == model.Running, i.Status == model.Unknown:
		return directory.Running
	case i.Status == model.Provisioning:
		return directory.Starting
	}
	return directory.Down
}

func serviceState(v View, i *model.Instance, s *model.Service) directory.State {
	switch {
	case s.Desired != model.WantRunning, instanceState(i) == directory.Down:
		return directory.Down
	case isPublished(v, s):
		return directory.Published
	case s.Status == model.ServiceRunning, s.Status == model.ServiceUnknown:
		return instanceState(i)
	}
	return directory.Starting
}

// isPublished follows the discovery feed, including its stale entries. A service without entries only has to be stable.
// An open replica only has to be healthy, until its entries take over.
func isPublished(v View, s *model.Service) bool {
	if r := s.Replica; r != nil && r.Open && (!r.Serving || s.NeverPublished && len(s.RegisterWhenStable) > 0) {
		return discovery.WhyUnhealthy(v, s) == ""
	}
	stable := discovery.WhyUnstable(v, s) == ""
	if len(s.RegisterWhenStable) == 0 {
		return stable
	}
	return v.HasEntries(s.ID) && (stable || v.Holds(model.Brake))
}
