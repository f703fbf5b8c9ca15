package state

import (
	"iter"
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster"
)

const (
	tableService table[muster.Service] = "service"

	byInstance = "instance"
)

func services() kind[muster.ServiceID, muster.Service] {
	return kind[muster.ServiceID, muster.Service]{
		table: tableService, log: muster.KindService,
		key:      func(s *muster.Service) muster.ServiceID { return s.ID },
		encode:   sequenced[muster.ServiceID],
		revision: func(s *muster.Service) *int64 { return &s.Revision },

		loaded: func(s *muster.State) []*muster.Service { return s.Services },
		saved: func(b *muster.Batch) (*[]*muster.Service, *[]muster.ServiceID) {
			return &b.Services, &b.DeletedServices
		},
		logged: func(c *muster.Change) **muster.Service { return &c.Service },

		indexes: func() []*memdb.IndexSchema {
			return []*memdb.IndexSchema{
				index(byInstance, func(s *muster.Service) muster.InstanceID { return s.InstanceID }, InstanceNumber),
				index(byName, serviceName, text),
				index(byUpload, uploadOf, optional),
				index(byApp, appOf, optional),
			}
		},
		sequence:  muster.ServiceSequence,
		status:    func(s *muster.Service) (string, string) { return string(s.Status), s.StatusReason },
		mayBecome: mayBecome[muster.ServiceStatus],
		facets:    func(s *muster.Service) *muster.Facets { return &muster.Facets{Health: s.Health} },
		changed:   (*Batch).serviceChanged,
	}
}

// serviceChanged raises the desired revision of the service's node when its agent has to apply the change.
func (b *Batch) serviceChanged(c change[muster.Service]) {
	if c.before != nil && c.after != nil { // a mutation's second write was copied before its first one was applied
		c.after.DesiredRevision = max(c.after.DesiredRevision, c.before.DesiredRevision)
	}
	if !c.desired {
		return
	}
	s := c.after
	i := b.View.AnyInstance(s.InstanceID)
	if i == nil || i.NodeUID == "" {
		return
	}
	s.DesiredRevision = s.Revision
	b.Nudges[i.NodeUID] = Nudge{Instance: i.ID, DesiredRevision: s.Revision}
	u := *b.View.Allocation(i.NodeUID)
	u.DesiredRevision = max(u.DesiredRevision, s.Revision)
	b.allocate(&u)
}

// Service writes a service. The caller passes a copy and does not change it afterwards.
func (w *Writes) Service(s *muster.Service, reason string) { w.add(services().write(s, reason)) }

// AssignService writes a service and raises the desired revision of its node.
func (w *Writes) AssignService(s *muster.Service, reason string) { w.add(services().assign(s, reason)) }

// ForgetService deletes a service.
func (w *Writes) ForgetService(s *muster.Service, reason string) { w.add(services().remove(s, reason)) }

// Service returns the service, or nil.
func (v View) Service(id muster.ServiceID) *muster.Service {
	s := tableService.get(v, byID, id)
	if s == nil || !v.SeesService(s) {
		return nil
	}
	return s
}

// Services walks all services in order of their number.
func (v View) Services() iter.Seq[*muster.Service] {
	all := tableService.all(v, byID)
	if v.Scope.All() {
		return all
	}
	return Where(all, v.SeesService)
}

// SeesService reports whether the service is in the scope.
func (v View) SeesService(s *muster.Service) bool {
	return v.Scope.All() || v.Scope.SeesInstance(v, v.AnyInstance(s.InstanceID))
}

// ServicesOf returns an instance's services in order of their number.
func (v View) ServicesOf(id muster.InstanceID) []*muster.Service {
	return slices.Collect(tableService.all(v, byInstance, id))
}

// WalkServices walks the services that keep selects.
func (v View) WalkServices(keep func(*muster.Service) bool) Walk {
	return services().walk(v, byID, func(s *muster.Service) bool { return v.SeesService(s) && keep(s) })
}

// follow updates the services of an instance whose status or node changed, and deletes those of a deleted one.
func (b *Batch) follow(c change[muster.Instance]) {
	before, after := c.before, c.after
	if before == nil || after != nil && before.Status == after.Status && before.NodeUID == after.NodeUID {
		return
	}
	for _, s := range b.View.ServicesOf(before.ID) {
		if after == nil {
			services().remove(s, "its instance was terminated a while ago").apply(b, c.actor)
			continue
		}
		next := s.Clone()
		reason := followed(next, after)
		begins := after.NodeUID != "" && (before.NodeUID == "" || after.Status == muster.Provisioning)
		if begins && waitsForPort(next) {
			b.publish(next, after.NodeUID)
			reason = "its instance was placed"
		}
		if reason == "" {
			continue
		}
		if next.Status == muster.ServiceRemoved {
			next.RemovedAt = new(b.meta.at)
		}
		// No desired revision: the instance that is placed or starts has moved it already.
		services().write(next, reason).apply(b, c.actor)
	}
}

// followed sets the status of a service to the one that follows from its instance. It returns the reason for the
// transition, or "" when the status stays.
func followed(s *muster.Service, i *muster.Instance) string {
	before := s.Status
	running := s.Desired == muster.WantRunning
	switch {
	case s.Status == muster.ServiceRemoved:
	case i.Status == muster.Terminated:
		s.Status = muster.ServiceRemoved
	case s.Status == muster.ServiceRemoving, s.Status == muster.ServiceUnknown:
	case i.Status == muster.Lost:
		s.Status = muster.ServiceLost
	case i.Status == muster.Running && running && (s.Status == muster.ServicePending || s.Status == muster.ServiceLost):
		s.Status = muster.ServiceDeploying
	case i.Status != muster.Running && running && i.Status != muster.Unknown:
		s.Status = muster.ServicePending
	case i.Status != muster.Running && !running:
		s.Status = muster.ServiceStopped
	}
	if s.Status == before {
		return ""
	}
	s.StatusReason = "its instance is " + string(i.Status)
	if s.Status == muster.ServiceDeploying {
		s.StatusReason = ""
	} else {
		s.PID, s.CheckResults = nil, []muster.CheckResult{}
	}
	s.Health, s.HealthReason = HealthOf(s), s.StatusReason
	return "its instance is " + string(i.Status)
}

// HealthOf derives the health of a service from its status alone.
func HealthOf(s *muster.Service) muster.ServiceHealth {
	switch s.Status {
	case muster.ServiceFailed, muster.ServiceLost, muster.ServiceRestarting:
		return muster.HealthBad
	case muster.ServiceRunning:
		return s.Health
	case muster.ServicePending:
		if s.StartedAt != nil {
			return muster.HealthBad // it has run, and is meant to
		}
	case muster.ServiceStopped:
		if s.Desired == muster.WantRunning {
			return muster.HealthBad
		}
	}
	return muster.HealthUnknown
}

// waitsForPort reports whether a service needs a node port and has none. An UNKNOWN service gets one when it is
// adopted.
func waitsForPort(s *muster.Service) bool {
	return s.Publish != nil && s.Publish.Port == 0 && !s.Gone() && s.Status != muster.ServiceUnknown
}

// publish assigns a free node port to a service. When there is none, the service becomes FAILED.
func (b *Batch) publish(s *muster.Service, node muster.NodeUID) {
	p := *s.Publish
	p.Port = b.View.FreePort(node, p.Protocol, b.ports, b.meta.at)
	s.Publish = &p
	if p.Port == 0 {
		s.Status, s.StatusReason = muster.ServiceFailed, NoPort(b.ports)
		s.Health = muster.HealthBad
	}
}
