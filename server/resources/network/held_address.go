package network

import (
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// formerUse is the use of an address by instances that have been terminated, or of node ports by removed services.
type formerUse struct {
	App   string    `json:"app,omitempty"` // its path; empty: none, or several
	Since time.Time `json:"since"`
	Until int64     `json:"until"` // a revision
	// LeftAt is when the instance went to another node, or the service dropped the port. A terminated instance has that
	// time in its own record.
	LeftAt time.Time `json:"leftAt,omitzero"`
}

func useBy(i *model.Instance) *formerUse {
	return &formerUse{App: i.AppPath, Since: i.CreatedAt, Until: i.Revision}
}

// storedUse returns the use of an address by instances whose records are deleted, or nil.
func storedUse(v View, addr string) *formerUse {
	if freed := freedAddresses.Get(v.Unrestricted(), addr); freed != nil {
		return freed.Instances
	}
	return nil
}

// hold reports whether a use, which may be nil, keeps an address from an instance of an app, or of none. An app gets
// its own addresses again, so that its rollouts and jobs do not use up the others while a node is away.
func (all staleCopies) hold(u *formerUse, app string) bool {
	return u != nil && (app == "" || app != u.App) && all.mayKnow(u.Since, u.Until)
}

// KeepHeldAddresses stores the addresses and assigned ports that a node may still know, of instances and services whose
// records are being deleted. It deletes those that all nodes have forgotten.
func (r *Area) KeepHeldAddresses(v View, w *state.Writes, instances []*model.Instance, services []*model.Service) {
	stale, held := r.staleCopies(), map[string]*formerUse{}
	keep := func(addr string, u *formerUse) {
		if addr == "" || !stale.hold(u, "") {
			return
		}
		for _, earlier := range []*formerUse{held[addr], storedUse(v, addr)} {
			if stale.hold(earlier, "") {
				u.include(earlier)
			}
		}
		held[addr] = u
	}
	services = slices.Clone(services)
	for _, i := range instances {
		keep(i.Addr, useBy(i))
		services = append(services, v.ServicesOf(i.ID)...)
	}
	for _, s := range services {
		if i := v.AnyInstance(s.InstanceID); i != nil {
			for _, m := range FreedPorts(s) {
				keep(portKey(i.NodeUID, m), portUseBy(i, s))
			}
		}
	}
	for _, addr := range slices.Sorted(maps.Keys(held)) {
		freed := &freedAddress{Instances: held[addr]}
		_ = freedAddresses.Put(w, addr, freed, nil, "a node may still know it") // stored times can be encoded
	}
	for addr, freed := range freedAddresses.Tagged(v, state.Held) {
		if freed.Instances != nil && held[addr] == nil && !stale.hold(freed.Instances, "") &&
			!r.rests(freed.Instances) {
			freedAddresses.Delete(v, w, addr, "no node knows it any more")
		}
	}
}

func (u *formerUse) include(other *formerUse) {
	if other.App != u.App {
		u.App = ""
	}
	if other.Since.Before(u.Since) {
		u.Since = other.Since
	}
	u.Until = max(u.Until, other.Until)
}

// KeepLeftAddress lets the address and the assigned ports rest that an instance had on its previous node.
func (r *Area) KeepLeftAddress(v View, w *state.Writes, before *model.Instance) {
	var keys []string
	if before.Addr != "" {
		keys = append(keys, before.Addr)
	}
	for _, m := range v.PortsOf(before.ID) {
		if m.Assigned {
			keys = append(keys, portKey(before.NodeUID, m))
		}
	}
	w.Then(func(v View, w *state.Writes) error {
		return r.letRest(w, keys, useBy(v.AnyInstance(before.ID)), "its instance has left")
	})
}

// letRest stores that a use of addresses or ports ends now.
func (r *Area) letRest(w *state.Writes, keys []string, use *formerUse, reason string) error {
	use.LeftAt = state.Stamp(r.Opts.Now())
	for _, key := range keys {
		if err := freedAddresses.Put(w, key, &freedAddress{Instances: use}, nil, reason); err != nil {
			return err
		}
	}
	return nil
}

// rests reports whether clients may still send to what an instance has left on a node. u may be nil.
func (r *Area) rests(u *formerUse) bool {
	return u != nil && !u.LeftAt.IsZero() && r.Opts.Now().Sub(u.LeftAt).Abs() < r.Opts.AddressRest
}
