package discovery

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// entriesOf returns the entries of a service, with empty fields filled in. It leaves out invalid ones, which
// EntryProblems explains.
func (r *Area) entriesOf(v View, s *model.Service) []model.Registration {
	var out []model.Registration
	for k := range s.RegisterWhenStable {
		if entry, err := EntryOf(v, s, &s.RegisterWhenStable[k]); err == nil {
			entry.TTL = r.atLeast(entry.TTL)
			out = append(out, *entry)
		}
	}
	return out
}

// beatsPerTTL is the minimum time to live of a service's entry, in heartbeat intervals. A server that restarts
// refreshes an entry only after the first heartbeat of its node, which must come before the entry expires.
const beatsPerTTL = 3

func (r *Area) atLeast(ttl *time.Duration) *time.Duration {
	least := (beatsPerTTL*r.Opts.Liveness.Interval + time.Second - 1).Truncate(time.Second)
	if ttl == nil || *ttl == model.RegistrationTTLForever || *ttl >= least {
		return ttl
	}
	return &least
}

// EntryProblems returns why entries of a service cannot be published.
func (r *Area) EntryProblems(s *model.Service) []string {
	problems := []string{}
	for k := range s.RegisterWhenStable {
		if _, err := EntryOf(r.View(), s, &s.RegisterWhenStable[k]); err != nil {
			problems = append(problems, err.Error())
		}
	}
	return problems
}

// NotRegistered returns why a service's entries are not in the discovery feed. It returns "" when they are, or when the
// service has none.
func (r *Area) NotRegistered(s *model.Service) string {
	reason, _ := r.notRegistered(s)
	return reason
}

// IsWithheld reports whether the discovery feed lacks the entries of a healthy service. A service that is about to be
// published is not withheld.
func (r *Area) IsWithheld(s *model.Service) bool {
	if state.IsInMaintenance(s) {
		return false
	}
	reason, soon := r.notRegistered(s)
	return reason != "" && !soon && s.Status == model.ServiceRunning && r.fleet.ServiceHealth(s) == model.HealthOK
}

// notRegistered returns the reason, and whether the entries are about to be published.
func (r *Area) notRegistered(s *model.Service) (reason string, soon bool) {
	v := r.View()
	switch {
	case len(s.RegisterWhenStable) == 0 || s.Gone() || v.HasEntries(s.ID):
		return "", false
	case state.IsInMaintenance(s):
		return inMaintenance, false
	case WhyUnhealthy(v, s) != "":
		return WhyUnhealthy(v, s), false
	case withheld(s) != "":
		return withheld(s), true
	case state.HasDefaultEntries(s) && CheckEntries(v, s) != nil:
		return CheckEntries(v, s).Error(), false
	case len(r.entriesOf(v, s)) == 0:
		return "none of its entries can be published", false
	}
	times, hold := r.heartbeats.Flaps.Count(s.ID, time.Now())
	switch {
	case hold > s.StableFor:
		return fmt.Sprintf(
			"it flaps: it failed at least %d times within %d minutes, and has not been healthy for %s yet",
			times, heartbeats.FlapWindow/time.Minute, hold,
		), false
	case s.StableFor > 0:
		return "it has not been healthy for " + s.StableFor.String() + " yet", false
	}
	return "it is about to be published", true
}

// EntryOf returns one entry of a service with its templates and empty fields filled in.
func EntryOf(v View, s *model.Service, spec *model.RegistrationSpec) (*model.Registration, error) {
	if s.External != nil {
		return externalEntry(v, s, spec)
	}
	i := v.AnyInstance(s.InstanceID)
	n := v.NodeByUID(state.NodeOf(i))
	if i == nil || n == nil {
		return nil, model.Errorf(model.Conflict, "service %s is on no node yet", s.ID)
	}
	safe := *s
	safe.Env = nil
	bare := *i
	bare.Env = nil
	facts := model.EntryFacts{Node: n, Instance: &bare, Service: &safe}
	e, err := fillEntry(facts, spec)
	if err != nil {
		return nil, err
	}
	complete(e, s, i, n)
	if i.Addr != "" && e.Address == i.Addr && network.IsOutside(n, i) {
		return nil, model.Errorf(model.Conflict,
			"the address %s of %s may lead to an instance on another node: run muster instance restart %s",
			i.Addr, i.ID, i.ID)
	}
	if err := e.Validate(); err != nil {
		return nil, err
	}
	if s.RegisteredByNode() {
		return e, checkNodeEntry(v, facts, e)
	}
	return e, nil
}

// externalEntry is EntryOf for an external service.
func externalEntry(v View, s *model.Service, spec *model.RegistrationSpec) (*model.Registration, error) {
	facts := model.EntryFacts{Service: s}
	if uid := s.External.NodeUID; uid != "" { // the deletion of its node must not withdraw it
		facts.Node = cmp.Or(v.NodeByUID(uid), &model.Node{UID: uid, Addr: s.Address()})
	}
	e, err := fillEntry(facts, spec)
	if err != nil {
		return nil, err
	}
	if _, err := netip.ParseAddr(s.Address()); err != nil && e.Address == "" {
		return nil, model.InvalidField("registerWhenStable.address",
			"the discovery feed has no host names; give the entry an IP address")
	}
	if state.HasDefaultEntries(s) && state.IsFeedNameOfApp(v, e.Cluster, e.Service) {
		return nil, model.Errorf(model.Conflict, "an app publishes %s/%s now: choose an entry, or none, with "+
			"muster service update %s --register", e.Cluster, e.Service, s.ID)
	}
	e.Address = cmp.Or(e.Address, s.Address())
	if e.Port == nil && s.Port != 0 {
		e.Port = &s.Port
	}
	return e, e.Validate()
}

// fillEntry executes the templates of an entry, and sets the defaults that do not depend on where its service runs.
func fillEntry(facts model.EntryFacts, spec *model.RegistrationSpec) (*model.Registration, error) {
	e := &model.Registration{
		Cluster: spec.Cluster, Protocol: spec.Protocol, Service: spec.Service, Port: spec.Port,
		Priority: model.DefaultPriority,
		TTL:      spec.TTL, Annotations: model.Map{},
	}
	if e.Service == "" {
		e.Service = facts.Service.Name
	}
	if spec.Priority != nil {
		e.Priority = *spec.Priority
	}
	var err error
	if e.Address, err = facts.FillIn("address", spec.Address); err != nil {
		return nil, err
	}
	for name, value := range spec.Annotations {
		if e.Annotations[name], err = facts.FillIn("annotations."+name, value); err != nil {
			return nil, err
		}
	}
	return e, nil
}

// complete fills in the address and port of a service: those of the node when the service has a node port, otherwise
// those of the instance.
func complete(e *model.Registration, s *model.Service, i *model.Instance, n *model.Node) {
	published, own := s.Publish != nil && s.Publish.Port != 0, i.Addr
	if published {
		own = s.Publish.At(n.Addr)
	}
	e.Address = cmp.Or(e.Address, own)
	if e.Port != nil {
		return
	}
	switch {
	case published && (e.Address == own || e.Address == n.Addr):
		e.Port = &s.Publish.Port
	case s.Port != 0:
		e.Port = &s.Port
	}
}

// sortEntries sorts entries in the order of lookups.
func sortEntries(entries []*model.Entry) []*model.Entry {
	slices.SortFunc(entries, model.CompareEntries)
	return entries
}
