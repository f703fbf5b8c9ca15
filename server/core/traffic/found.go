package traffic

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
)

// foundMembers keeps UNKNOWN instances and services from taking the names and addresses of known ones. Only the report
// of a node describes them, and its agent may be wrong.
type foundMembers struct {
	ids map[model.InstanceID]bool // the instances that are UNKNOWN or have such a service
	// known is the directory without anything UNKNOWN. It is nil while ids is empty.
	known *directory.Directory
}

// complete changes an update of the published directory, so that found members have what is free after it.
func (f *foundMembers) complete(v View, u *directory.Update, published *directory.Directory) {
	f.track(v, u)
	if len(f.ids) == 0 {
		f.known = nil
		return
	}
	if f.known == nil {
		f.known = &directory.Directory{}
		if !u.Complete {
			f.known.Apply(published.Snapshot())
		}
	}
	f.known.Apply(withoutUnknown(v, *u))

	u.Members = slices.DeleteFunc(u.Members, func(m *directory.Member) bool { return f.ids[model.InstanceID(m.ID)] })
	for id := range f.ids {
		if m := f.record(v, v.AnyInstance(id)); m != nil {
			u.Members = append(u.Members, m)
		} else if !u.Complete {
			u.GoneMembers = append(u.GoneMembers, string(id))
		}
	}
}

func (f *foundMembers) track(v View, u *directory.Update) {
	if u.Complete || f.ids == nil {
		f.ids = map[model.InstanceID]bool{}
	}
	for _, id := range u.GoneMembers {
		delete(f.ids, model.InstanceID(id))
	}
	for _, m := range u.Members {
		i := v.AnyInstance(model.InstanceID(m.ID))
		if i.Status == model.Unknown || slices.ContainsFunc(v.ServicesOf(i.ID), isUnknownService) {
			f.ids[i.ID] = true
		} else {
			delete(f.ids, i.ID)
		}
	}
}

func isUnknownService(s *model.Service) bool { return s.Status == model.ServiceUnknown }

func withoutUnknown(v View, u directory.Update) *directory.Update {
	u.Members = slices.DeleteFunc(slices.Clone(u.Members), func(m *directory.Member) bool {
		return v.AnyInstance(model.InstanceID(m.ID)).Status == model.Unknown
	})
	return &u
}

// record returns the record of an instance with those of its found names that are free, or nil.
func (f *foundMembers) record(v View, i *model.Instance) *directory.Member {
	m, found := memberRecord(v, i)
	if m == nil {
		return nil
	}
	if i.Status == model.Unknown && f.isAddressTaken(m) {
		return nil // filters would take the other instance for this one
	}
	for _, n := range found {
		mayBePublic := strings.Contains(n.Name, ".")
		if !mayBePublic && !f.isNameTaken(v, m, n.Name) {
			m.Names = append(m.Names, n)
		}
	}
	return m
}

// isAddressTaken ignores the instances of the same node, whose addresses a lost history may have used again.
func (f *foundMembers) isAddressTaken(m *directory.Member) bool {
	holder := f.known.MemberAt(m.Address)
	return holder != nil && holder.Node != m.Node
}

// isNameTaken reports whether a name leads to something known other than m. After a restore, an instance or service
// that does not run leaves its name, because the found one may have replaced it since the backup.
func (f *foundMembers) isNameTaken(v View, m *directory.Member, name string) bool {
	answer := f.known.Lookup(&directory.Member{Project: m.Project}, name)
	if answer.App != nil {
		return true
	}
	isUnused := func(n directory.Name) bool { return n.Name == name && n.State < directory.Running }
	for _, addr := range answer.Addresses {
		holder := f.known.MemberAt(addr)
		mayBeReplaced := v.Holds(model.Restored) && slices.ContainsFunc(holder.Names, isUnused)
		if holder.ID != m.ID && !mayBeReplaced {
			return true
		}
	}
	return false
}
