package order

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Plan has the steps of an update that still wait. It is stored as JSON.
type Plan struct {
	// Changes has the addresses that are not yet as they are wanted.
	Changes map[string]Change `json:"changes,omitempty"`
	// Waits has the services whose new releases wait for more than their depends_on.
	Waits map[model.AppID]Wait `json:"waits,omitempty"`
	// Lifting must be met before a restriction ends, and Pruning before a service is pruned.
	Lifting Condition `json:"lifting,omitzero"`
	Pruning Condition `json:"pruning,omitzero"`
}

// Condition lists the services for which a step waits.
type Condition struct {
	Clean  []model.AppID `json:"clean,omitempty"`
	Proven []model.AppID `json:"proven,omitempty"`
	// IgnoresDrain marks a step that brings its service no new visitors, so old replicas need not have ended.
	IgnoresDrain bool `json:"ignoresDrain,omitempty"`
}

// Change takes one address to its wanted route. The new forward authentication comes first, then the switch, and the end
// of the old restrictions last.
type Change struct {
	Wanted Route `json:"wanted"` // the zero value or a copy if the address is removed
	// Switch must be met before the address gets its wanted service and settings.
	Switch Condition `json:"switch,omitzero"`
	// Heirs has the new addresses that must switch before this one stops serving.
	Heirs []string `json:"heirs,omitempty"`
	// IsLoginPage marks an address of a login service whose use ends. It switches after that, and nothing waits for it.
	IsLoginPage bool `json:"isLoginPage,omitempty"`
	// IsNew marks an address that has never been served.
	IsNew bool `json:"isNew,omitempty"`
	// Trial has the answers that the change still needs.
	Trial Trial `json:"trial,omitzero"`

	AwaitsLogin bool `json:"awaitsLogin,omitempty"`
	HasSwitched bool `json:"hasSwitched,omitempty"`
	// IsAbandoned marks a change that will never be made. It stays in the plan, so that nothing which waits for it starts.
	IsAbandoned bool `json:"isAbandoned,omitempty"`
}

// Wait has what the new release of a service waits for.
type Wait struct {
	Switches []string      `json:"switches,omitempty"` // of these addresses
	Logins   []string      `json:"logins,omitempty"`   // the new forward authentications of these addresses
	Proven   []model.AppID `json:"proven,omitempty"`   // because of a volume or a port
	// Waived has the held services whose running releases satisfy its depends_on.
	Waived []model.AppID `json:"waived,omitempty"`
}

// IsEmpty reports whether the release waits for nothing.
func (w Wait) IsEmpty() bool { return len(w.Switches)+len(w.Logins)+len(w.Proven) == 0 }

// Status says how far a service has got. The package comment defines the terms.
type Status struct {
	IsClean, IsProven bool
	// IsDraining reports that a replica of another release has yet to end. An ingress may still send it requests, because
	// routes and replicas reach the nodes in separate streams.
	IsDraining bool
	// IsKept reports that the service would be proven if its front page worked, and that its release stays.
	IsKept bool
	// HasYielded reports that the service has stopped for a successor.
	HasYielded bool
}

// Progress returns the present status of a service.
type Progress func(model.AppID) Status

// acceptingKept returns a progress in which kept services count as proven.
func (progress Progress) acceptingKept() Progress {
	return func(id model.AppID) Status {
		status := progress(id)
		status.IsProven = status.IsProven || status.IsKept
		return status
	}
}

// Unmet returns the services that keep the condition from being met.
func (c Condition) Unmet(progress Progress) (services []model.AppID) {
	for _, id := range c.Clean {
		if status := progress(id); !status.IsClean || status.IsDraining && !c.IgnoresDrain {
			services = append(services, id)
		}
	}
	for _, id := range c.Proven {
		if !progress(id).IsProven && !slices.Contains(services, id) {
			services = append(services, id)
		}
	}
	return services
}

func (c Condition) isMet(progress Progress) bool { return len(c.Unmet(progress)) == 0 }

// Advance takes all steps that are due. It returns the rest of the plan and the routes to store, and changes neither
// of its inputs.
func (p Plan) Advance(stored Routes, progress Progress) (Plan, Routes) {
	addresses := slices.Sorted(maps.Keys(p.Changes))
	routes := stored.expanded(addresses)
	p.Changes = maps.Clone(p.Changes)
	for hasAdvanced := true; hasAdvanced; {
		hasAdvanced = false
		for _, address := range addresses {
			hasAdvanced = p.addLogin(routes, address, progress) || hasAdvanced
			hasAdvanced = p.switchAddress(routes, address, progress) || hasAdvanced
		}
		hasAdvanced = p.liftRestrictions(routes, progress) || hasAdvanced
	}
	routes.compact()
	maps.DeleteFunc(p.Changes, func(address string, c Change) bool {
		isRemoved := c.Wanted.IsCopy && !routes[address].Exists()
		isInForce := !c.Wanted.IsCopy && routes[address].hasRestrictionsOf(c.Wanted)
		return c.HasSwitched && (isInForce || isRemoved && routes.At(address).servesLike(c.Wanted))
	})
	return p, routes
}

func (p Plan) addLogin(routes Routes, address string, progress Progress) bool {
	c := p.Changes[address]
	if !c.AwaitsLogin || c.IsAbandoned || c.Trial.OfLogin || !c.isLoginProven(progress) {
		return false
	}
	routes[address] = routes[address].withLoginOf(c.Wanted)
	c.AwaitsLogin = false
	p.Changes[address] = c
	return true
}

func (c Change) isLoginProven(progress Progress) bool {
	return c.Wanted.Login == "" || progress(c.Wanted.Login).IsProven
}

func (p Plan) switchAddress(routes Routes, address string, progress Progress) bool {
	c, waits := p.Changes[address]
	if !waits || c.HasSwitched || c.IsAbandoned || c.AwaitsLogin || c.Trial.OfTarget {
		return false
	}
	old := routes[address]
	if c.IsLoginPage && routes.usesLogin(old.AppID) {
		return false
	}
	if old.Target() != "" && progress(old.Target()).HasYielded { // it serves no page at all
		progress = progress.acceptingKept()
	}
	if slices.ContainsFunc(c.Heirs, p.awaitsSwitch) || !c.Switch.isMet(progress) {
		return false
	}
	if c.Wanted.Target() == "" {
		routes.put(address, c.Wanted)
		delete(p.Changes, address)
		return true
	}
	if old.Target() == "" && c.Wanted.ForwardAuth != "" {
		old = old.withLoginOf(c.Wanted)
	}
	routes[address] = c.Wanted.withRestrictionsOf(old)
	c.HasSwitched = true
	p.Changes[address] = c
	return true
}

func (p Plan) awaitsSwitch(address string) bool {
	c, waits := p.Changes[address]
	return waits && !c.HasSwitched
}

func (p Plan) liftRestrictions(routes Routes, progress Progress) (hasLifted bool) {
	for _, c := range p.Changes {
		if !c.HasSwitched && !c.IsLoginPage {
			return false
		}
	}
	if len(p.Changes) == 0 || !p.Lifting.isMet(progress) {
		return false
	}
	for address, c := range p.Changes {
		if !c.HasSwitched {
			continue
		}
		routes[address] = routes[address].withRestrictionsOf(c.Wanted)
		if c.Wanted.IsCopy {
			delete(routes, address)
		}
		delete(p.Changes, address)
		hasLifted = true
	}
	return hasLifted
}

// put gives an address a wanted route. An address without a route of its own is deleted.
func (all Routes) put(address string, wanted Route) {
	if wanted.Exists() && !wanted.IsCopy {
		all[address] = wanted
	} else {
		delete(all, address)
	}
}

// usesLogin reports whether a route with visitors has a forward authentication by a service.
func (all Routes) usesLogin(service model.AppID) bool {
	for _, r := range all {
		if r.Login == service && r.Target() != "" {
			return true
		}
	}
	return false
}

// Abandon returns the plan without the remaining steps of an address that somebody else has changed.
func (p Plan) Abandon(address string) Plan {
	c, waits := p.Changes[address]
	if !waits {
		return p
	}
	p.Changes = maps.Clone(p.Changes)
	c.IsAbandoned, c.Trial = true, Trial{}
	p.Changes[address] = c
	if c.HasSwitched {
		delete(p.Changes, address)
	}
	return p
}

// Blocker is a reason for which the release of a service cannot start.
type Blocker struct {
	Service model.AppID // the awaited one; empty if the change of Address was abandoned
	Address string      // whose change is awaited; empty for a volume or a port
}

// Blockers returns what the new release of a service waits for. The release may start if there is nothing.
func (p Plan) Blockers(service model.AppID, progress Progress) (all []Blocker) {
	w := p.Waits[service]
	for _, address := range w.Logins {
		if c := p.Changes[address]; c.AwaitsLogin && c.IsAbandoned {
			all = append(all, Blocker{Address: address})
		} else if c.AwaitsLogin {
			all = append(all, Blocker{Service: c.Wanted.Login, Address: address})
		}
	}
	for _, address := range w.Switches {
		for _, id := range p.blockersOfSwitch(address, progress) {
			all = append(all, Blocker{Service: id, Address: address})
		}
	}
	for _, id := range (Condition{Proven: w.Proven}).Unmet(progress) {
		all = append(all, Blocker{Service: id})
	}
	return all
}

// blockersOfSwitch returns at least one service while an address has not switched, because a status can change before
// the next call of Advance.
func (p Plan) blockersOfSwitch(address string, progress Progress) []model.AppID {
	c := p.Changes[address]
	switch {
	case !p.awaitsSwitch(address):
		return nil
	case c.IsAbandoned:
		return []model.AppID{""}
	}
	services := c.Switch.Unmet(progress)
	if c.AwaitsLogin {
		services = append(services, c.Wanted.Login)
	}
	for _, heir := range c.Heirs {
		services = append(services, p.blockersOfSwitch(heir, progress)...)
	}
	if len(services) == 0 {
		services = slices.Concat(c.Switch.Clean, c.Switch.Proven)
	}
	slices.Sort(services)
	return slices.Compact(services)
}

// MayPrune reports whether the services that the update removes may go.
func (p Plan) MayPrune(progress Progress) bool {
	return len(p.Changes) == 0 && p.Pruning.isMet(progress)
}
