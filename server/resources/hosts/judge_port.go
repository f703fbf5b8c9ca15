package hosts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// judgePorts finds the ports of an owner that more machines can reach. That is a risk if somebody had narrowed or
// closed the port, or if the port replaces restricted hosts. Any other new port of an app gets a warning.
func judgePorts(before, after View, id model.AppID) (found []base.Finding) {
	site := desiredSite(after, ownerOf(after, id))
	if len(site.ports) == 0 {
		return nil
	}
	present, earlier := presentSite(before, ownerOf(before, id)), replacedPorts(before, after, id)
	var public []model.PortMapping
	for _, m := range site.ports {
		had, has := present.reachOf(m), reachAt(m.Address)
		if m.Public || has <= had || !isOpenToOthers(after, m) {
			continue
		}
		wasClosed := earlier.reachOf(m) >= has && !present.forwardsNodePortOf(m) && !isInTransit(before, site.owner, m)
		wasNarrowed := had != notForwarded || wasClosed
		wasGuarded := present.isGuarded(before, m.Target) || site.hasLostGuards(before, m.Target)
		replacesGuards := wasGuarded && !site.isGuarded(after, m.Target) // or it is a bypass
		switch {
		case wasNarrowed, replacesGuards:
			w := site.warnOfWiderPort(m)
			if isRollback(before, after, id) { // it reads no file, and takes no port
				w.Avoid = "instead of rolling back, deploy a correction that leaves the ports as they are"
				w.Acknowledge = ""
			}
			found = append(found, base.Finding{Warning: w, Owner: id})
		case m.Address == "" && site.owner.app != nil:
			public = append(public, m)
		}
	}
	if public != nil {
		found = append(found, base.Finding{Warning: warnOfPublicPorts(site.owner, public), Owner: id})
	}
	return found
}

// isInTransit reports whether an update has given the node's port of a mapping to another app of the project, for at least
// the same machines, and that app has never worked with it. Nobody has closed such a port, so it may return.
func isInTransit(v View, former owner, m model.PortMapping) bool {
	takesPort := func(release *model.Release) bool {
		return release != nil && slices.ContainsFunc(release.Ports(), func(other model.PortMapping) bool {
			return other.NodePort() == m.NodePort() && other.Size() == m.Size() && reachAt(other.Address) >= reachAt(m.Address)
		})
	}
	if former.app == nil || !m.Fixed() {
		return false
	}
	for a := range appstate.AppsIn(v, former.project) {
		hasWorkedWithIt := slices.ContainsFunc(appstate.Releases(v, a.ID), func(release *model.Release) bool {
			return takesPort(release) && (release.Number == a.CurrentRelease || release.Status == model.ReleaseReplaced)
		})
		if a.ID != former.id && takesPort(appstate.Release(v, a.ID, a.LatestRelease)) && !hasWorkedWithIt {
			return true
		}
	}
	return false
}

// desiredSite returns an owner with the ports that it is to publish.
func desiredSite(v View, o owner) Site {
	if o.app == nil || !o.isLive {
		return presentSite(v, o)
	}
	release := appstate.Release(v, o.id, cmp.Or(o.app.TargetRelease, o.app.LatestRelease))
	site := Site{owner: o, defaultPort: release.Spec.Port}
	site.addPorts(release.Ports(), release.Spec.Port)
	return site
}

// replacedPorts returns the ports of the retained releases that an app has run before its present one.
//
// For a deployment, it leaves out the releases that were rolled back. The user has rejected their code and not their
// ports, and the corrected update has the same ports. Another rollback gets no such exception: it names no port.
func replacedPorts(before, after View, id model.AppID) (site Site) {
	was, now := appstate.App(before, id), appstate.App(after, id)
	if was == nil || now == nil {
		return site
	}
	isDeployment := !isRollback(before, after, id)
	running := originalRelease(before, was, was.CurrentRelease)
	for _, release := range appstate.Releases(before, id) {
		isCorrected := isDeployment && release.Number > running
		if release.Status == model.ReleaseReplaced && !isCorrected {
			site.addPorts(release.Ports(), release.Spec.Port)
		}
	}
	return site
}

// isRollback reports whether the target of an app is a release that the app had before a mutation, or a copy of one.
func isRollback(before, after View, id model.AppID) bool {
	was, now := appstate.App(before, id), appstate.App(after, id)
	return was != nil && now != nil && originalRelease(after, now, now.TargetRelease) <= was.LatestRelease
}

// originalRelease returns the number of the release from which restarts and rollbacks of the project have copied a
// release of an app. For a release that was deployed, it returns the same number.
func originalRelease(v View, a *model.App, number int) int {
	releaseIn := func(version *model.ProjectVersion) int {
		for _, member := range base.ValueOrZero(version).Apps {
			if member.AppID == a.ID {
				return member.Release
			}
		}
		return 0
	}
	source := base.ValueOrZero(appstate.Release(v, a.ID, number)).RestartOf
	for _, version := range appstate.VersionsOf(v, a.Project) {
		if version.RollbackOf > 0 && releaseIn(version) == number {
			source = releaseIn(appstate.ProjectVersions.Get(v, appstate.VersionKey(a.Project, version.RollbackOf)))
		}
	}
	if source == 0 || source >= number {
		return number
	}
	return originalRelease(v, a, source)
}

// forwardsNodePortOf reports whether the same machines reach a site at the node's port of a mapping already, whatever
// its target is. A change from 80:8080 to 80:3000 follows a program to its new port, and closes nothing.
func (s *Site) forwardsNodePortOf(m model.PortMapping) bool {
	return m.Fixed() && slices.ContainsFunc(s.ports, func(own model.PortMapping) bool {
		return own.Published() == m.Published() && own.Size() == m.Size()
	})
}

// isGuarded reports whether a port of a site has desired hosts, and only restricted ones.
func (s *Site) isGuarded(v View, port int) bool {
	own := s.desiredHostsAt(v, port)
	return len(own) > 0 && !slices.ContainsFunc(own, admitsEverybody)
}

// hasLostGuards reports whether a port of an app has no hosts, because its restricted hosts have been removed.
func (s *Site) hasLostGuards(v View, port int) bool {
	wasGuard := func(h *model.Host) bool {
		return h.AppName == s.owner.name && cmp.Or(h.Port, s.defaultPort) == port && isRestricted(h)
	}
	return slices.ContainsFunc(formerHostsOf(v, s.owner.project), wasGuard) && len(s.desiredHostsAt(v, port)) == 0
}

func (s *Site) desiredHostsAt(v View, port int) []*model.Host {
	t := touched{projects: []string{s.owner.project}, keys: keysOfOwner(v, s.owner.id)}
	return slices.DeleteFunc(t.desiredRoutes(v).servingHosts(), func(h *model.Host) bool {
		return h.AppID != s.owner.id || cmp.Or(h.Port, s.defaultPort) != port
	})
}

// reach says who can connect to a forwarded port.
type reach int

const (
	notForwarded reach = iota
	ownMachine
	oneAddress
	allAddresses
)

func reachAt(address string) reach {
	switch {
	case isAllAddresses(address):
		return allAddresses
	case strings.HasPrefix(address, "127."):
		return ownMachine
	}
	return oneAddress
}

// reachOf returns the reach that a site gives to all targets of a mapping.
func (s *Site) reachOf(m model.PortMapping) reach {
	narrowest := allAddresses
	for target := m.Target; target < m.Target+m.Size() && narrowest != notForwarded; target++ {
		widest := notForwarded
		for _, own := range s.ports {
			if own.NodePort().Protocol == m.NodePort().Protocol && leadsTo(own, target) {
				widest = max(widest, reachAt(own.Address))
			}
		}
		narrowest = min(narrowest, widest)
	}
	return narrowest
}

// isOpenToOthers reports whether other machines reach a mapping. Without an address, that depends on the nodes.
func isOpenToOthers(v View, m model.PortMapping) bool {
	if m.Address == "" {
		return HasPublicNode(v)
	}
	return reachAt(m.Address) > ownMachine
}

func (s *Site) isOpenToOthers(v View, port int) bool {
	return slices.ContainsFunc(s.ports, func(m model.PortMapping) bool {
		return publishes(m, port) && isOpenToOthers(v, m)
	})
}

// portName is the subject of the risks about a port.
func (o owner) portName(port int) string { return fmt.Sprintf("%s:%d", o.argument(), port) }

func (s *Site) warnOfWiderPort(m model.PortMapping) model.Warning {
	avoid, acknowledge := s.adviseOnPorts(func(own model.PortMapping) bool { return own == m })
	return model.Warning{
		Code:        model.WarnPathOpened,
		Message:     fmt.Sprintf("%s is opened to more machines, as %s", s.describePort(m.Target), m),
		Avoid:       avoid,
		Acknowledge: acknowledge,
	}.AsRisk(s.owner.portName(m.Target))
}

// adviseOnPorts returns the settings that close some ports of a site, and those that declare these ports public. The
// flags list all ports of the site, because --publish replaces the whole list.
func (s *Site) adviseOnPorts(isOpen func(model.PortMapping) bool) (avoid, acknowledge string) {
	var closing, declaring, forFile []string
	for _, m := range s.ports {
		if m.Assigned {
			m.Port = 0
		}
		closed, declared := m, m
		if isOpen(m) {
			closed.Address, closed.Public, declared.Public = "127.0.0.1", false, true
			forFile = append(forFile, strings.Replace(closed.String(), ":any:", "::", 1))
		}
		closing = append(closing, "--publish "+closed.String())
		declaring = append(declaring, "--publish "+declared.String())
	}
	if s.owner.app != nil && s.owner.app.Member != nil {
		return fmt.Sprintf("forward it only at 127.0.0.1, as %s in the ports of %s, or not at all",
				strings.Join(forFile, " and "), s.owner.app.Name),
			"write that port in the long syntax, with x-muster: {public: true}"
	}
	command := "give the service "
	if s.owner.app != nil {
		command = "give muster deploy " + s.owner.name + " "
	}
	return "forward it only at 127.0.0.1, or not at all: " + command + strings.Join(closing, " "),
		"declare the port public: " + command + strings.Join(declaring, " ")
}

func warnOfPublicPorts(o owner, ports []model.PortMapping) model.Warning {
	var public, private []string
	for _, m := range ports {
		public = append(public, m.String())
		m.Address = "127.0.0.1"
		private = append(private, m.String())
	}
	return model.Warning{
		Code: model.WarnPortPublic,
		Message: fmt.Sprintf("%s forwards %s at all addresses of its machine, where a firewall's rules for incoming "+
			"connections do not cover it", o.app.Name, strings.Join(public, ", ")),
		Avoid: "forward " + strings.Join(private, ", ") + " instead; other apps need no forwarded port",
	}
}
