package directory

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Directory has the records and their indexes. The zero value is empty. Apply must not run beside any other call.
type Directory struct {
	cluster Cluster
	apps    map[string]*App
	members map[string]*Member
	hosts   map[string]bool
	feed    map[string]FeedRecord

	feedByName       map[string]map[string]bool // the keys of the records
	appsByName       index[fullName, App]
	appsByAddress    index[netip.Addr, App]
	appsByProject    index[string, App]
	membersByName    index[fullName, Member]
	membersByAddress index[netip.Addr, Member]
	membersByMachine index[string, Member]
	membersByApp     index[string, Member]
	membersByGroup   index[string, Member]
}

type fullName struct{ project, name string }

type index[K comparable, R any] map[K]map[*R]struct{}

// set adds a record under a key, or removes it.
func (x *index[K, R]) set(key K, record *R, present bool) {
	if !present {
		delete((*x)[key], record)
		if len((*x)[key]) == 0 {
			delete(*x, key)
		}
		return
	}
	if *x == nil {
		*x = index[K, R]{}
	}
	if (*x)[key] == nil {
		(*x)[key] = map[*R]struct{}{}
	}
	(*x)[key][record] = struct{}{}
}

// best returns the greatest record under a key, or nil.
func (x index[K, R]) best(key K, compare func(a, b *R) int) (best *R) {
	for record := range x[key] {
		if best == nil || compare(record, best) > 0 {
			best = record
		}
	}
	return best
}

// compareIDs orders ids such as i-9 and i-10 by age.
func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) }

func preferOlderApp(a, b *App) int { return compareIDs(b.ID, a.ID) }

func preferActiveMember(a, b *Member) int {
	return cmp.Or(cmp.Compare(a.State, b.State), compareIDs(a.ID, b.ID))
}

// Apply changes the directory. It retains the records of the update.
func (d *Directory) Apply(u *Update) {
	if u.Complete || d.apps == nil {
		*d = Directory{apps: map[string]*App{}, members: map[string]*Member{}, hosts: map[string]bool{}}
	}
	if u.Cluster != nil {
		d.cluster = *u.Cluster
	}
	for _, name := range u.GoneHosts {
		delete(d.hosts, name)
	}
	maps.Copy(d.hosts, u.Hosts)
	d.applyFeed(u)
	for _, id := range u.GoneApps {
		d.indexApp(d.apps[id], false)
		delete(d.apps, id)
	}
	for _, id := range u.GoneMembers {
		d.indexMember(d.members[id], false)
		delete(d.members, id)
	}
	for _, a := range u.Apps {
		d.indexApp(d.apps[a.ID], false)
		d.apps[a.ID] = a
		d.indexApp(a, true)
	}
	for _, m := range u.Members {
		previous := d.members[m.ID]
		if previous == m {
			continue
		}
		d.members[m.ID] = m
		d.indexMember(m, true) // first, so that the index need not delete and create the set of each name
		d.indexMember(previous, false)
	}
}

func (d *Directory) indexApp(a *App, present bool) {
	if a == nil {
		return
	}
	d.appsByProject.set(a.Project, a, present)
	d.indexNeighbour(a, present)
	d.appsByName.set(fullName{a.Project, a.Name}, a, present)
	for _, alias := range a.Aliases {
		d.appsByName.set(fullName{a.Project, alias}, a, present)
	}
	if a.Address.IsValid() {
		d.appsByAddress.set(a.Address, a, present)
	}
}

func (d *Directory) indexMember(m *Member, present bool) {
	if m == nil {
		return
	}
	d.membersByAddress.set(m.Address, m, present)
	d.membersByMachine.set(m.Machine, m, present)
	if m.App != "" {
		d.membersByApp.set(m.App, m, present)
	}
	for _, n := range m.Names {
		d.membersByName.set(fullName{m.Project, n.Name}, m, present)
	}
	for _, group := range m.Groups {
		d.membersByGroup.set(group, m, present)
	}
}

// Snapshot returns a complete update, with the records in order of their ids.
func (d *Directory) Snapshot() *Update {
	return &Update{
		Complete: true,
		Cluster:  new(d.cluster),
		Apps:     slices.SortedFunc(d.Apps(), func(a, b *App) int { return compareIDs(a.ID, b.ID) }),
		Members:  sortedMembers(d.Members()),
		Hosts:    maps.Clone(d.hosts),
		Feed:     maps.Clone(d.feed),
	}
}

func sortedMembers(members iter.Seq[*Member]) []*Member {
	return slices.SortedFunc(members, func(a, b *Member) int { return compareIDs(a.ID, b.ID) })
}

// Cluster returns the facts that belong to no record.
func (d *Directory) Cluster() Cluster { return d.cluster }

// App returns the app with an id, or nil.
func (d *Directory) App(id string) *App { return d.apps[id] }

// AppAt returns the app with a stable address, or nil.
func (d *Directory) AppAt(addr netip.Addr) *App { return d.appsByAddress.best(addr, preferOlderApp) }

// Apps walks all apps, in no order.
func (d *Directory) Apps() iter.Seq[*App] { return maps.Values(d.apps) }

// Member returns the instance with an id, or nil.
func (d *Directory) Member(id string) *Member { return d.members[id] }

// MemberAt returns the instance with an address, or nil.
func (d *Directory) MemberAt(addr netip.Addr) *Member {
	return d.membersByAddress.best(addr, preferActiveMember)
}

// Machine returns the instance that runs as a machine, or nil.
func (d *Directory) Machine(name string) *Member {
	return d.membersByMachine.best(name, preferActiveMember)
}

// Members walks all instances, in no order.
func (d *Directory) Members() iter.Seq[*Member] { return maps.Values(d.members) }

// Group walks the instances of a group, in no order.
func (d *Directory) Group(name string) iter.Seq[*Member] { return maps.Keys(d.membersByGroup[name]) }

// Replicas returns all replicas of the app with an id, oldest first.
func (d *Directory) Replicas(app string) []*Member {
	return sortedMembers(maps.Keys(d.membersByApp[app]))
}

// Backends returns the replicas to which the address of an app leads, oldest first: the Published replicas, or else
// the Running replicas.
func (d *Directory) Backends(app string) []*Member {
	replicas, wanted := d.Replicas(app), Running
	for _, m := range replicas {
		wanted = max(wanted, m.State)
	}
	return slices.DeleteFunc(replicas, func(m *Member) bool { return m.State != wanted })
}
