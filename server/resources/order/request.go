package order

import (
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Request describes an update at the moment of its commit.
type Request struct {
	// Services has every service to which a route of the project may lead, except those that are being removed.
	Services map[model.AppID]Service
	// Before has the routes that visitors get, and Wanted those that they get in the end.
	Before, Wanted Routes
}

// Service is an app as far as the order depends on it.
type Service struct {
	// Needs has the depends_on of the wanted release, and Needed that of the running one.
	Needs, Needed []model.AppID
	// Takes has the services that run with a volume, a port or a name which this one is about to get.
	Takes []model.AppID

	IsAwaited bool // the update has a wanted release for it, unlike for an orphan
	Changes   bool // that release is not proven yet
	HasRun    bool // a rollout has completed before
	Runs      bool // it has a replica, even one that fails its check or is on a silent node
	IsAskable bool // such a replica may serve, and the caller can request its pages
	IsOneShot bool
	IsPruned  bool
}

// Result is the start of an update.
type Result struct {
	Plan Plan
	// Routes has what to store at once. Call Plan.Advance with them first, because many steps are due at once.
	Routes Routes
	// Yields has the successors for which each pruned service stops.
	Yields map[model.AppID][]model.AppID
	// Conflict is nil unless no order keeps the site up.
	Conflict *Conflict
}

// Conflict says why no order of an update keeps the site up.
type Conflict struct {
	Kind ConflictKind
	// Addresses has the old and the new address of a Renaming.
	Addresses []string
	// Services has the pruned service and its successor, for StillNeeded.
	Services []model.AppID
	// Closed has the addresses that the plan closes instead.
	Closed []string
}

// ConflictKind is the cause of a Conflict.
type ConflictKind int

// The causes of conflicts.
const (
	// Circle: rollouts and addresses would wait for each other.
	Circle ConflictKind = iota
	// Renaming: services change while one domain replaces another that has other restrictions or paths.
	Renaming
	// StillNeeded: a service has to yield, although other services call it or its domain goes to a third.
	StillNeeded
)

// New plans an update.
func New(r Request) Result {
	p := newPlanner(r)
	if p.Conflict == nil {
		return p.Result
	}
	conflict := p.Conflict
	r.Services = maps.Clone(r.Services)
	for id, s := range r.Services {
		s.Runs = false
		r.Services[id] = s
	}
	down := newPlanner(r)
	if down.Conflict != nil { // services that swap ports or volumes, which their rollouts sort out
		for id, w := range down.Plan.Waits {
			w.Proven = nil
			down.Plan.Waits[id] = w
		}
	}
	conflict.Closed = slices.DeleteFunc(down.closed, func(address string) bool { return slices.Contains(p.closed, address) })
	down.Conflict = conflict
	if conflict.Kind == Circle && len(conflict.Closed) == 0 {
		down.Conflict = nil
	}
	return down.Result
}

// planner has the intermediate results of New.
type planner struct {
	Request
	Result
	addresses []string // sorted
	wanted    Routes   // with copies, like Result.Routes
	added     []string // the addresses that begin to serve
	leaving   []string // those that stop serving
	closed    []string // by rule 8
}

func newPlanner(r Request) *planner {
	p := &planner{Request: r, addresses: addressesOf(r.Before, r.Wanted)}
	p.Plan = Plan{Changes: map[string]Change{}, Waits: map[model.AppID]Wait{}}
	p.Yields = map[model.AppID][]model.AppID{}
	p.wanted = r.Wanted.expanded(p.addresses)
	p.applyAtOnce()
	p.findRenamings()
	for _, address := range p.addresses {
		p.holdServices(address)
	}
	for _, address := range p.addresses {
		p.planChange(address)
	}
	for _, id := range slices.Sorted(maps.Keys(p.Services)) {
		p.planHandovers(id)
	}
	p.planEnd()
	if p.hasCircle() {
		p.report(Conflict{Kind: Circle})
	}
	return p
}

func (p *planner) report(c Conflict) {
	if p.Conflict == nil {
		p.Conflict = &c
	}
}

// applyAtOnce sets Routes, with the changes that never wait.
func (p *planner) applyAtOnce() {
	tightened := Routes{} // before they are copied, so that no copy has a revoked password
	for address, old := range p.Before {
		tightened[address] = old.tightened(p.Wanted[address])
	}
	p.Routes = tightened.expanded(p.addresses)
	for _, address := range p.addresses {
		old, wanted := p.Routes[address], p.wanted[address]
		_, isLive := p.Services[old.AppID]
		isOwn := old.Exists() && !old.IsForeign
		switch {
		case len(wanted.Withheld) > 0, !isLive && wanted.Target() == "":
			p.Routes.put(address, wanted)
		case !isOwn: // this reserves the address, and orders its certificate
			p.Routes[address] = wanted.closed()
		case !isLive:
			p.Routes[address] = wanted.withRestrictionsOf(old.tightened(wanted)).closed()
		default:
			p.Routes[address] = old.tightened(wanted)
		}
	}
}

// isLoginPage reports whether an address leads to a login service whose use ends with the update.
func (p *planner) isLoginPage(address string) bool {
	service := p.Routes[address].Target()
	isKept := p.wanted[address].Target() == service
	return service != "" && !isKept && p.Before.usesLogin(service) && !p.Wanted.usesLogin(service)
}

// findRenamings sets added and leaving. Each added address may be the new name of each leaving one.
func (p *planner) findRenamings() {
	for _, address := range p.addresses {
		old, wanted := p.Routes[address], p.wanted[address]
		switch {
		case old.Target() == "" && wanted.Target() != "" && !old.IsWithheld() && !wanted.IsCopy:
			p.added = append(p.added, address)
		case old.Target() != "" && wanted.Target() == "" && !p.isLoginPage(address):
			p.leaving = append(p.leaving, address)
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(p.Services)), p.changes) {
		return
	}
	for _, from := range p.leaving {
		k := slices.IndexFunc(p.added, func(to string) bool { return !p.isPlainRenaming(from, to) })
		switch {
		case k < 0:
		case p.Services[p.Routes[from].AppID].Runs:
			p.report(Conflict{Kind: Renaming, Addresses: []string{from, p.added[k]}})
		default:
			p.close(from)
		}
	}
}

// isPlainRenaming reports whether the domains of a leaving and an added address treat each path alike. Otherwise the old
// name would give the new releases visitors that their file keeps away from them.
func (p *planner) isPlainRenaming(from, to string) bool {
	oldName, _ := splitAddress(from)
	newName, _ := splitAddress(to)
	hasCommonPath := false
	for _, address := range p.addresses {
		name, path := splitAddress(address)
		if name != oldName && name != newName {
			continue
		}
		old, wanted := p.Before.At(oldName+path), p.Wanted.At(newName+path)
		if old.Target() == "" || wanted.Target() == "" {
			continue
		}
		hasCommonPath = true
		isSplitOff := old.IsCopy && !wanted.IsCopy && wanted.AppID != old.AppID
		if isSplitOff || !old.admitsSamePeople(wanted) {
			return false
		}
	}
	return hasCommonPath || p.Routes[from].admitsSamePeople(p.wanted[to])
}

func (p *planner) close(address string) {
	p.Routes[address] = p.Routes[address].closed()
	p.closed = append(p.closed, address)
}

func (p *planner) changes(id model.AppID) bool { return p.Services[id].Changes }

// nextServices returns the services that get the visitors of an address after the update.
func (p *planner) nextServices(address string) (services []model.AppID) {
	if !slices.Contains(p.leaving, address) {
		return targetsOf(p.wanted, address)
	}
	_, path := splitAddress(address)
	samePath := Routes{}
	for _, heir := range p.heirsOf(address) {
		name, _ := splitAddress(heir)
		samePath[heir] = p.Wanted.At(name + path)
		if samePath[heir].Target() == "" {
			samePath[heir] = p.wanted[heir]
		}
	}
	return targetsOf(samePath, p.heirsOf(address)...)
}

func targetsOf(routes Routes, addresses ...string) (services []model.AppID) {
	for _, address := range addresses {
		if id := routes[address].Target(); id != "" && !slices.Contains(services, id) {
			services = append(services, id)
		}
	}
	return services
}

// getsLogin reports whether an address with visitors gets a new forward authentication. A removed address keeps its own.
func (p *planner) getsLogin(address string) bool {
	old, wanted := p.Routes[address], p.wanted[address]
	keepsOwn := wanted.IsCopy && old.ForwardAuth != ""
	isServed := old.Target() != "" && wanted.Target() != ""
	return isServed && wanted.ForwardAuth != "" && wanted.ForwardAuth != old.ForwardAuth && !keepsOwn
}

// holdServices applies the rules 4, 5 and 8 to the services that get the visitors of an address.
func (p *planner) holdServices(address string) {
	from, wanted, next := p.Routes[address].Target(), p.wanted[address], p.nextServices(address)
	if from == "" {
		return
	}
	var forSwitch, forLogin []model.AppID
	if len(next) > 0 && !slices.Contains(next, from) && !p.isLoginPage(address) {
		forSwitch = reachable(from, p.needsOrNeeded, next)
	}
	if p.getsLogin(address) && wanted.Login != "" {
		forLogin = slices.Concat(reachable(from, p.needsOrNeeded, nil), reachable(wanted.AppID, p.needs, nil))
		ofLogin := reachable(wanted.Login, p.needs, nil)
		forLogin = slices.DeleteFunc(forLogin, func(id model.AppID) bool { return slices.Contains(ofLogin, id) })
	}
	if !p.Services[from].Runs && slices.ContainsFunc(slices.Concat(forSwitch, forLogin), p.changes) {
		p.close(address)
		return
	}
	for _, id := range forSwitch {
		if p.changes(id) && !p.mayGoFirst(id, from, next) {
			p.editWait(id, func(w *Wait) { w.Switches = append(w.Switches, address) })
		}
	}
	for _, id := range forLogin {
		if p.changes(id) && !slices.Contains(p.Plan.Waits[id].Logins, address) {
			p.editWait(id, func(w *Wait) { w.Logins = append(w.Logins, address) })
		}
	}
}

// mayGoFirst reports whether the new side of a move needs a service of the old side that has no visitors there, such
// as a shared migration.
func (p *planner) mayGoFirst(id, from model.AppID, next []model.AppID) bool {
	hasVisitors := !p.Services[id].IsOneShot && slices.Contains(reachable(from, p.needed, nil), id)
	return !hasVisitors && slices.ContainsFunc(next, func(to model.AppID) bool {
		return slices.Contains(reachable(to, p.needs, []model.AppID{from}), id)
	})
}

func (p *planner) editWait(id model.AppID, edit func(*Wait)) {
	w := p.Plan.Waits[id]
	edit(&w)
	p.Plan.Waits[id] = w
}

// planChange adds the change of an address, unless the address is as it is wanted.
func (p *planner) planChange(address string) {
	old, wanted := p.Routes[address], p.wanted[address]
	isSettled := old.servesLike(wanted) && old.IsCopy == wanted.IsCopy && !old.IsCopy
	if isSettled || len(wanted.Withheld) > 0 {
		p.Routes.put(address, wanted)
		return
	}
	c := Change{
		Wanted:      wanted,
		IsLoginPage: p.isLoginPage(address),
		IsNew:       !p.Before.At(address).Exists(),
		Trial:       p.planTrial(address),
		AwaitsLogin: p.getsLogin(address),
	}
	switch {
	case wanted.Target() != "":
		c.Switch = p.planSwitch(address)
	case len(p.leaving) > 0 && !c.IsLoginPage: // also a closed path, whose requests a leaving domain would get
		c.Heirs = p.heirsOf(address)
		c.Switch.Proven = targetsOf(p.wanted, c.Heirs...)
	}
	p.Plan.Changes[address] = c
}

// heirsOf returns the added addresses that may replace one that stops serving. A redirect says which they are.
func (p *planner) heirsOf(address string) (heirs []string) {
	_, path := splitAddress(address)
	_, target, redirects := strings.Cut(p.wanted[address].RedirectTo, "://")
	for _, added := range p.added {
		below, isBelow := strings.CutPrefix(added, target+path+"/")
		getsItsRequests := model.Within(target+path, added) || isBelow && !slices.Contains(p.leaving, address+"/"+below)
		if redirects && getsItsRequests {
			heirs = append(heirs, added)
		}
	}
	if heirs == nil {
		return p.added
	}
	return heirs
}

// planSwitch applies the rules 2 and 3 to an address that is to serve.
func (p *planner) planSwitch(address string) (c Condition) {
	old, to := p.Routes[address], p.wanted[address].AppID
	c.Clean = []model.AppID{to}
	if old.Target() == to {
		c.IgnoresDrain = true
		return c
	}
	previous := targetsOf(p.Routes, address)
	isHeir := slices.Contains(p.added, address) && len(p.leaving) > 0
	if isHeir {
		previous = targetsOf(p.Routes, p.leaving...)
	}
	c.IgnoresDrain = slices.Contains(previous, to)
	if !c.IgnoresDrain {
		c.Clean = reachable(to, p.needs, previous)
	}
	for _, id := range c.Clean {
		if hasVisitors := len(old.Withheld) == 0 || isHeir; hasVisitors && (id == to || p.changes(id)) {
			c.Proven = append(c.Proven, id)
		}
		for _, from := range previous {
			if from != to && !p.Plan.Waits[from].IsEmpty() && slices.Contains(p.needs(id), from) {
				p.editWait(id, func(w *Wait) { w.Waived = append(w.Waived, from) })
			}
		}
	}
	return c
}

// planHandovers applies rule 7 to what a service takes from others. A service that stays lets go by its own rollout.
func (p *planner) planHandovers(id model.AppID) {
	var awaited []model.AppID
	for _, giver := range p.Services[id].Takes {
		if !p.Services[giver].IsPruned {
			awaited = append(awaited, giver)
			continue
		}
		p.Yields[giver] = append(p.Yields[giver], id)
		awaited = append(awaited, reachable(id, p.needs, nil)[1:]...)
		if p.Services[giver].Runs && p.isNeededByOthers(giver, id) {
			p.report(Conflict{Kind: StillNeeded, Services: []model.AppID{giver, id}})
		}
	}
	awaited = slices.DeleteFunc(awaited, func(other model.AppID) bool { return !p.changes(other) })
	if len(awaited) > 0 && p.changes(id) {
		p.editWait(id, func(w *Wait) { w.Proven = awaited })
	}
}

// isNeededByOthers reports whether the stop of a pruned service would break more than what its successor takes over.
func (p *planner) isNeededByOthers(pruned, successor model.AppID) bool {
	for _, s := range p.Services {
		if s.Runs && !s.IsPruned && slices.Contains(s.Needed, pruned) {
			return true
		}
	}
	isThird := func(id model.AppID) bool { return id != successor }
	return slices.ContainsFunc(p.addresses, func(address string) bool {
		reachesPruned := slices.Contains(reachable(p.Routes[address].Target(), p.needed, nil), pruned)
		return reachesPruned && slices.ContainsFunc(p.nextServices(address), isThird)
	})
}

// planEnd applies rule 6.
func (p *planner) planEnd() {
	var awaited, changed, added []model.AppID
	var hasRun bool
	for _, id := range slices.Sorted(maps.Keys(p.Services)) {
		s := p.Services[id]
		if s.IsAwaited {
			awaited = append(awaited, id)
			hasRun = hasRun || s.HasRun
		}
		if s.Changes {
			changed = append(changed, id)
		}
		if s.Changes && !s.HasRun { // it is clean from the start, unlike a service with an earlier release
			added = append(added, id)
		}
	}
	p.Plan.Lifting = Condition{Clean: awaited}
	if hasRun { // otherwise the project has never run, and there is no site to keep as it is
		p.Plan.Lifting.Proven = added
	}
	p.Plan.Pruning = Condition{Clean: awaited, Proven: changed}
}

func (p *planner) needs(id model.AppID) []model.AppID { return p.Services[id].Needs }

func (p *planner) needed(id model.AppID) []model.AppID { return p.Services[id].Needed }

func (p *planner) needsOrNeeded(id model.AppID) []model.AppID {
	return slices.Concat(p.needs(id), p.needed(id))
}

// event is the end of a service's rollout, or the switch of an address.
type event struct {
	service model.AppID
	address string
}

// hasCircle reports whether an event waits for itself. Every circle has a service that waits, because depends_on has none.
func (p *planner) hasCircle() bool {
	for id := range p.Plan.Waits {
		start := event{service: id}
		for _, earlier := range p.eventsBefore(start) {
			if slices.Contains(reachable(earlier, p.eventsBefore, nil), start) {
				return true
			}
		}
	}
	return false
}

func (p *planner) eventsBefore(e event) (events []event) {
	c, w := p.Plan.Changes[e.address], p.Plan.Waits[e.service]
	services := slices.Concat(c.Switch.Clean, c.Switch.Proven, w.Proven)
	for _, id := range p.needs(e.service) {
		if !slices.Contains(w.Waived, id) {
			services = append(services, id)
		}
	}
	for _, address := range append(slices.Clone(w.Logins), e.address) {
		if c := p.Plan.Changes[address]; c.AwaitsLogin {
			services = append(services, c.Wanted.Login)
		}
	}
	for _, id := range services {
		if p.changes(id) {
			events = append(events, event{service: id})
		}
	}
	for _, address := range slices.Concat(w.Switches, c.Heirs) {
		events = append(events, event{address: address})
	}
	return events
}
