package discovery

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// publishPolicy decides which services have entries in the registration feed. It records since when each service has
// been healthy. That is not part of the state: after a restart the count begins again, and existing entries stay as
// long as their services are healthy.
//
// It evaluates only the services that a change may affect and those that wait for time to pass. It evaluates all
// services at the start, after the state was loaded again, when the brake begins or ends, and in each full
// pass. It is used by a single goroutine.
type publishPolicy struct {
	well    map[model.ServiceID]time.Time
	waiting map[model.ServiceID]bool     // services that the passing of time alone may make stable
	keys    map[model.ServiceID][]string // the entries of each service
	queue   *controller.Queue[model.ServiceID]
}

func newPublishPolicy() *publishPolicy {
	return &publishPolicy{
		well:    map[model.ServiceID]time.Time{},
		waiting: map[model.ServiceID]bool{},
		keys:    map[model.ServiceID][]string{},
		queue:   new(controller.Queue[model.ServiceID]),
	}
}

// Run commits and publishes the entries of stable services until ctx ends.
func (r *Area) Run(ctx context.Context) error {
	return controller.Loop{
		Hub:         r.Hub,
		Wake:        r.heartbeats.FirstHeard,
		Pass:        r.publishDueServices,
		LongestRest: controller.RetryAfter,
	}.Run(ctx)
}

func (r *Area) publishDueServices(ctx context.Context) time.Duration {
	waits := r.updateEntries(ctx, r.policy)
	r.publish(ctx, &r.published)
	if waits {
		return controller.RetryAfter
	}
	return controller.FullPassEvery
}

// updateEntries commits the entries of stable services. It reports whether the passing of time alone may change them.
func (r *Area) updateEntries(ctx context.Context, g *publishPolicy) (waits bool) {
	work := g.queue.Take(ctx, r.Hub)
	v := r.View()
	due := g.due(v, work)
	if len(r.outdatedEntries(v, g, due)) == 0 {
		return len(g.waiting) > 0
	}
	// The next pass evaluates the same services again: writing may fail, and a service that loses its entries has to be
	// stable for a while before it gets new ones.
	g.queue.Retry(due)
	err := r.MutateAsSystem(ctx, func(v View, w *Writes) error {
		r.writeEntries(v, w, r.outdatedEntries(v, g, due)) // evaluated again, because the state may have changed
		return nil
	})
	if err != nil {
		if ctx.Err() == nil {
			r.Logger.Warn("the entries of the discovery feed were not brought up to date; trying again", "err", err)
		}
		return true
	}
	return len(g.waiting) > 0
}

// outdatedEntries evaluates services. It returns the entries that the state should have and does not, by key; nil: the
// entry is to be deleted.
func (r *Area) outdatedEntries(v View, g *publishPolicy, due dueServices) map[string]*model.Entry {
	var wanted map[string]*model.Entry
	if due.All {
		wanted = r.allEntries(v, g)
	} else {
		wanted = r.entriesOfServices(v, g, due.Keys)
	}
	maps.DeleteFunc(wanted, func(key string, e *model.Entry) bool {
		before := v.Entry(key)
		return e == nil && before == nil || e != nil && before != nil && sameEntry(before, e)
	})
	return wanted
}

// writeEntries writes outdated entries. Deletions come first.
func (r *Area) writeEntries(v View, w *Writes, outdated map[string]*model.Entry) {
	keys := slices.Sorted(maps.Keys(outdated))
	for _, key := range keys {
		if outdated[key] == nil {
			before := v.Entry(key)
			w.ForgetEntry(before.Clone(), r.goneBecause(v, before))
		}
	}
	var owners []string
	for _, key := range keys {
		if e := outdated[key]; e != nil {
			w.Entry(e, string(e.Status))
			owners = append(owners, e.Owners...)
		}
	}
	markPublished(v, w, owners)
}

// markPublished records the first entry of services in the commit of that entry, so that they drain from then on.
func markPublished(v View, w *Writes, owners []string) {
	slices.Sort(owners)
	for _, owner := range slices.Compact(owners) {
		if s := v.Service(model.ServiceID(owner)); s != nil && s.NeverPublished {
			next := s.Clone()
			next.NeverPublished = false
			w.Service(next, "published in the discovery feed")
		}
	}
}

func sameEntry(a, b *model.Entry) bool {
	return sameRegistration(&a.Registration, &b.Registration) &&
		a.Status == b.Status && slices.Equal(a.Owners, b.Owners)
}

// allEntries returns all own entries that should exist, by key: those registered by hand and those of stable services.
// Existing entries that should not are nil.
func (r *Area) allEntries(v View, g *publishPolicy) map[string]*model.Entry {
	wanted := map[string]*model.Entry{}
	for e := range v.Entries() {
		if e.Own {
			wanted[e.Key] = manualEntry(e)
		}
	}
	live := map[model.ServiceID]bool{}
	for s := range v.Services() {
		if !registers(s) {
			continue
		}
		live[s.ID] = true
		offered := r.offerOf(v, g, s)
		for _, entry := range offered.entries {
			owned{v, state.Stamp(r.Opts.Now()), wanted}.add(entry, s.ID, offered.status)
		}
	}
	gone := func(id model.ServiceID) bool { return !live[id] }
	maps.DeleteFunc(g.well, func(id model.ServiceID, _ time.Time) bool { return gone(id) })
	maps.DeleteFunc(g.waiting, func(id model.ServiceID, _ bool) bool { return gone(id) })
	return wanted
}

// registers reports whether a service has entries while it is stable.
func registers(s *model.Service) bool { return len(s.RegisterWhenStable) > 0 && !s.Gone() }

// manualEntry returns an entry as it was registered by hand, without the services that own it too. It returns nil when
// it was not.
func manualEntry(e *model.Entry) *model.Entry {
	if !slices.Contains(e.Owners, model.ManualOwner) {
		return nil
	}
	kept := e.Clone()
	kept.Owners = []string{model.ManualOwner}
	kept.Status = model.EntryRegistered
	return kept
}

// offer has the entries that a service should have in the feed now: none if it is not stable.
type offer struct {
	status  model.EntryStatus
	entries []model.Registration
}

func (r *Area) offerOf(v View, g *publishPolicy, s *model.Service) offer {
	status, later := r.stable(v, g, s)
	if later || hasExpiringKey(v, s) {
		g.waiting[s.ID] = true
	} else {
		delete(g.waiting, s.ID)
	}
	if status == "" {
		return offer{}
	}
	return offer{status, r.entriesOf(v, s)}
}

// owned collects entries with their owners.
type owned struct {
	v       View
	now     time.Time
	entries map[string]*model.Entry
}

// add adds a service to the owners of an entry. The first owner determines the entry's content, but services that
// nodes or REGISTRAR keys have registered count last. The entry is stale only if it is for all owners.
func (o owned) add(entry model.Registration, id model.ServiceID, status model.EntryStatus) {
	key := model.OwnEntryKey(&entry)
	if e := o.entries[key]; e != nil {
		if o.isOfOperator(string(id)) && !slices.ContainsFunc(e.Owners, o.isOfOperator) {
			e.Registration = entry
		}
		e.Owners = append(e.Owners, string(id))
		if status == model.EntryRegistered {
			e.Status = status
		}
		return
	}
	e := &model.Entry{
		Key: key, Registration: entry, Own: true, Origin: o.v.Meta().ClusterUID,
		Owners: []string{string(id)}, Status: status, RegisteredAt: o.now,
	}
	if before := o.v.Entry(key); before != nil {
		e.RegisteredAt = before.RegisteredAt
	}
	o.entries[key] = e
}

// stable returns the status with which a service's entries should be published, or "" when they should not be. later
// reports whether the passing of time alone may change that.
func (r *Area) stable(v View, g *publishPolicy, s *model.Service) (status model.EntryStatus, later bool) {
	published := v.HasEntries(s.ID)
	switch why := WhyUnstable(v, s); {
	case why == "" && published:
		r.heartbeats.Flaps.MarkRecovered(s.ID)
		return model.EntryRegistered, false
	case why == nodeSilent && published && v.Holds(model.Brake):
		return model.EntryStale, false
	case why != inMaintenance && state.IsInDoubt(s):
		return model.EntryStale, false
	case why != "":
		if _, wasWell := g.well[s.ID]; (wasWell || published) && fails(v, s) {
			r.heartbeats.Flaps.MarkFailed(s.ID, time.Now())
		}
		delete(g.well, s.ID)
		return "", false
	}
	now := time.Now()
	since, known := g.well[s.ID]
	if !known {
		since = now
		g.well[s.ID] = now
	}
	r.heartbeats.Flaps.MarkRecovered(s.ID)
	_, hold := r.heartbeats.Flaps.Count(s.ID, now)
	if s.Replica == nil || !s.NeverPublished { // otherwise its rollout has just waited
		hold = max(hold, s.StableFor)
	}
	if now.Sub(since) < hold || !r.heardOf(v, s) {
		return "", true
	}
	return model.EntryRegistered, false
}

// nodeSilent is the reason of a service that is not stable because its node is not HEALTHY.
const nodeSilent = "its node is not HEALTHY"

const inMaintenance = "it is in maintenance"

// WhyUnstable returns why a service cannot be in the discovery feed, or "" when it can.
func WhyUnstable(v View, s *model.Service) string {
	if state.IsInMaintenance(s) {
		return inMaintenance
	}
	return cmp.Or(WhyUnhealthy(v, s), withheld(s))
}

// WhyUnhealthy returns what is wrong with a service, its instance or its node, or "".
func WhyUnhealthy(v View, s *model.Service) string {
	i := v.AnyInstance(s.InstanceID)
	n := v.NodeByUID(state.NodeOf(i))
	switch {
	case s.Desired != model.WantRunning:
		return "it is about to be stopped"
	case i == nil && s.External == nil:
		return "its instance is gone"
	case i != nil && i.Status != model.Running:
		return "its instance is " + string(i.Status)
	case s.Status != model.ServiceRunning:
		return "it is " + string(s.Status)
	case s.Health != model.HealthOK:
		return "it is " + string(s.Health)
	case awaitsFirstResults(v, s):
		return "its checks have not all run"
	case s.External != nil: // only its checks decide
	case n == nil || !n.Live():
		return "its node is gone"
	case n.Status != model.Healthy:
		return nodeSilent
	case s.RequireReachable && hasUnreachablePort(s, n):
		return "its published port does not answer other machines"
	}
	for _, c := range s.CheckResults {
		if c.Status != model.CheckOK {
			return "its check " + c.Name + " is " + string(c.Status)
		}
	}
	return ""
}

// awaitsFirstResults is false for a published service to which an update has added a check. If that stays without a
// result, the agent reports the health as UNKNOWN.
func awaitsFirstResults(v View, s *model.Service) bool {
	if len(s.CheckResults) >= len(s.Checks) {
		return false
	}
	return !s.Announced || !v.HasEntries(s.ID)
}

// hasUnreachablePort reports whether a node has found a port of the service closed to other hosts.
func hasUnreachablePort(s *model.Service, n *model.Node) bool {
	if len(n.Conditions) == 0 {
		return false
	}
	for m := range model.EachPort(s.Ports()...) {
		app := m.SharedBy(s.SharedPort())
		if app != "" && n.HasCondition(model.PortUnreachable, model.PortOwner(s.ProcessID(), app, m.Published())) {
			return true
		}
	}
	return n.HasCondition(model.PortUnreachable, string(s.ProcessID()))
}

// fails reports whether a service that should be healthy is not, although its instance and its node are.
func fails(v View, s *model.Service) bool {
	if state.IsInMaintenance(s) {
		return false
	}
	if s.External != nil {
		return !state.AwaitsCheck(s) // as after a change of its address
	}
	i := v.AnyInstance(s.InstanceID)
	n := v.NodeByUID(state.NodeOf(i))
	return s.Desired == model.WantRunning && i != nil &&
		i.Status == model.Running && n != nil && n.Status == model.Healthy
}

// heardOf reports whether the service's node has sent a recent heartbeat to this server process.
func (r *Area) heardOf(v View, s *model.Service) bool {
	if s.External != nil { // this process checks it
		return true
	}
	at := r.heartbeats.Beats.LastSeen(state.NodeOf(v.AnyInstance(s.InstanceID)))
	return !at.IsZero() && time.Since(at) < r.Opts.Liveness.UnhealthyAfter
}

// goneBecause returns why an entry is deleted.
func (r *Area) goneBecause(v View, e *model.Entry) string {
	for _, owner := range e.Owners {
		s := v.Service(model.ServiceID(owner))
		if s == nil || s.Gone() {
			continue
		}
		if why := WhyUnstable(v, s); why != "" {
			return string(s.ID) + ": " + why
		}
		if err := CheckEntries(v, s); err != nil {
			return string(s.ID) + ": " + err.Error()
		}
	}
	return "its service is gone, or no longer registers it"
}

// withheld returns why a healthy replica gets no requests yet, or "".
func withheld(s *model.Service) string {
	switch {
	case s.Replica == nil:
		return ""
	case !s.Replica.Serving:
		return "it has not been healthy for " + s.StableFor.String() + " yet"
	case s.SharedPort() != "" && !s.Replica.Forwarded:
		return "its node is adding it to the port of its app"
	}
	return ""
}
