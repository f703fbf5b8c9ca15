package simulation_test

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/agent/proc"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
)

// verifyServiceLocked checks that a service stays where it is and counts up, that it is at
// work only in an instance that runs, and that nobody else has its port.
func (b *changeLog) verifyServiceLocked(row *model.Change, was *model.Service) {
	s := row.Service
	if was != nil && (was.InstanceID != s.InstanceID || was.Generation > s.Generation || was.DesiredRevision > s.DesiredRevision || was.Name != s.Name) {
		b.c.fault("revision %d: %s was %+v and is %+v", row.Revision, s.ID, was, s)
	}
	if s.External != nil {
		return
	}
	i := b.instances[s.InstanceID]
	if i == nil {
		b.c.fault("revision %d: %s is in %s, which there is not", row.Revision, s.ID, s.InstanceID)
		return
	}
	if works(s.Status) && i.Status != model.Running {
		b.c.fault("revision %d: %s is %s in %s, which is %s", row.Revision, s.ID, s.Status, i.ID, i.Status)
	}
	if s.Gone() != (s.RemovedAt != nil) {
		b.c.fault("revision %d: %s is %s, removed at %v", row.Revision, s.ID, s.Status, s.RemovedAt)
	}
	for _, other := range b.services {
		if s.SharedPort() != "" && s.SharedPort() == other.SharedPort() {
			continue
		}
		if other.ID != s.ID && !s.Gone() && !other.Gone() && samePort(s.Publish, other.Publish) && i.NodeUID != "" && b.nodeOfLocked(other) == i.NodeUID {
			b.c.fault("revision %d: %s has the port %d of %s that %s has", row.Revision, s.ID, s.Publish.Port, i.NodeUID, other.ID)
		}
	}
}

// works reports whether a service in that status has something going on in its instance.
func works(s model.ServiceStatus) bool {
	return slices.Contains([]model.ServiceStatus{model.ServiceDeploying, model.ServiceRunning, model.ServiceRestarting, model.ServiceStopping}, s)
}

func samePort(a, b *model.Published) bool {
	return a != nil && b != nil && a.Port != 0 && *a == *b
}

func (b *changeLog) nodeOfLocked(s *model.Service) model.NodeUID {
	if i := b.instances[s.InstanceID]; i != nil {
		return i.NodeUID
	}
	return ""
}

// verifyEntryLocked checks that an entry is of services that are well at that revision.
func (b *changeLog) verifyEntryLocked(row *model.Change) {
	if len(row.Entry.Owners) == 0 {
		b.c.fault("revision %d: %s is nobody's", row.Revision, row.ObjectID)
	}
	for _, owner := range row.Entry.Owners {
		s := b.services[model.ServiceID(owner)]
		if s == nil {
			b.c.fault("revision %d: %s is of %s, which there is not", row.Revision, row.ObjectID, owner)
			continue
		}
		if s.Maintenance != nil {
			b.c.fault("revision %d: %s is of %s, which is in maintenance", row.Revision, row.ObjectID, owner)
		}
		if s.External != nil {
			if !isHealthy(s) && row.Entry.Status != model.EntryStale {
				b.c.fault("revision %d: %s is of %+v", row.Revision, row.ObjectID, s)
			}
			continue
		}
		n := b.nodes[b.nodeOfLocked(s)]
		silent := row.Entry.Status == model.EntryStale || b.braking // others of its owners may be sure
		if !isHealthy(s) || b.instances[s.InstanceID].Status != model.Running || n == nil || n.Status != model.Healthy && !silent {
			b.c.fault("revision %d: %s is %s and of %+v on %+v", row.Revision, row.ObjectID, row.Entry.Status, s, n)
		}
	}
}

func isHealthy(s *model.Service) bool {
	return s.Status == model.ServiceRunning && s.Health == model.HealthOK && s.Desired == model.WantRunning && len(s.CheckResults) == len(s.Checks)
}

// nameService notes services that a node was told to remove.
func (b *changeLog) nameService(n *node, id model.ServiceID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.named[n.name+"/"+string(id)] = true
}

// removingService checks that what an agent removes was named.
func (b *changeLog) removingService(n *node, id model.ServiceID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.named[n.name+"/"+string(id)] {
		b.c.fault("%s removes %s, and nobody named it", n.name, id)
	}
}

// processes are those on the host, whoever asks.
func (n *node) processes() []driver.ProcessStatus {
	all, err := drivertest.NewFake(n.host).ListProcesses(context.Background())
	if err != nil {
		panic(err) // a fake's never fails
	}
	return all
}

// isPresent reports whether a machine is an instance's newest: what has ended in those before goes with them.
func isPresent(v registry.View, machine string) bool {
	for i := range v.Instances() {
		if i.Machine == machine {
			return true
		}
	}
	return false
}

// verifySettledServices checks services and entries once everything has had its time.
func (c *cluster) verifySettledServices(l *serverRun, v registry.View) {
	running := map[model.ServiceID]driver.ProcessStatus{}
	for _, n := range c.nodes {
		for _, p := range n.processes() {
			id := model.ServiceID(p.Spec.Name)
			if p.State != driver.Exited {
				running[id] = p
			}
			s := v.Service(id)
			if gone := s == nil || s.Gone(); gone && (p.State != driver.Exited || isPresent(v, p.Spec.Machine)) {
				c.fault("%s still has %s, which was removed", n.name, p.Spec)
			} else if !gone && p.State != driver.Exited && s.Status != model.ServiceRunning {
				c.fault("%s runs %s, which is %s: %s", n.name, p.Spec, s.Status, s.StatusReason)
			}
		}
	}
	owners := map[string]bool{}
	entries := 0
	for e := range v.Entries() {
		entries++
		for _, owner := range e.Owners {
			owners[owner] = true
		}
		if !l.fakeFeed.keeps(e.Key) {
			c.fault("%s is registered, and the feed does not have it", e.Key)
		}
	}
	if n := l.fakeFeed.count(); n != entries {
		c.fault("%d entries are registered, and the feed has %d", entries, n)
	}
	for s := range v.Services() {
		c.verifyService(v, s, running)
		i := v.Instance(s.InstanceID)
		runs := s.External != nil || i != nil && i.Status == model.Running
		if want := len(s.RegisterWhenStable) > 0 && isHealthy(s) && runs && s.Maintenance == nil; owners[string(s.ID)] != want {
			c.fault("that %s is registered is %t: %+v (%s)", s.ID, !want, s, l.Discovery.NotRegistered(s))
		}
		delete(owners, string(s.ID))
	}
	for owner := range owners {
		c.fault("an entry is of %s, which there is not", owner)
	}
	c.verifyMaintenances(v)
}

// verifyService checks that a service got where it was wanted, or ended.
func (c *cluster) verifyService(v registry.View, s *model.Service, running map[model.ServiceID]driver.ProcessStatus) {
	if s.External != nil {
		c.verifyExternal(s)
		return
	}
	i := v.Instance(s.InstanceID)
	if i == nil {
		c.fault("%s is in %s, which there is not", s.ID, s.InstanceID)
		return
	}
	n := v.NodeByUID(i.NodeUID)
	away := i.Status == model.Lost && n != nil && !n.Live() // a node that never learnt its uid comes back as another one
	ok := s.Gone()
	switch {
	case i.Status == model.Terminated || ok:
	case s.Desired == model.WantTerminated:
		ok = away && s.Status == model.ServiceRemoving
	case away:
		ok = s.Status == model.ServiceLost
	case s.Desired == model.WantStopped:
		ok = s.Status == model.ServiceStopped || s.Status == model.ServiceFailed
	case i.Status != model.Running, i.Rescue:
		ok = s.Status == model.ServicePending
	default:
		ok = s.Status == model.ServiceRunning || s.Status == model.ServiceStopped || s.Status == model.ServiceFailed
	}
	if !ok {
		c.fault("%s is wanted %s in %s, which is %s, and stays %s: %s", s.ID, s.Desired, i.ID, i.Status, s.Status, s.StatusReason)
	}
	if s.RemovedAt != nil && c.now().Sub(*s.RemovedAt) > terminatedTTL+time.Minute {
		c.fault("%s was removed at %s and is still remembered", s.ID, s.RemovedAt)
	}
	if s.Status == model.ServiceRunning {
		c.verifyProcess(i, s, running[s.ID])
	}
}

// verifyProcess checks that a service that runs is the process of it.
func (c *cluster) verifyProcess(i *model.Instance, s *model.Service, p driver.ProcessStatus) {
	if p.Spec.Machine != i.Machine || s.PID == nil || p.PID != *s.PID || proc.Generation(p) != s.Generation {
		c.fault("%s is RUNNING in %s, and its process is %+v: %+v", s.ID, i.Machine, p, s)
	}
	if s.Publish == nil {
		return
	}
	for _, n := range c.nodes {
		port, there := n.ports.of(s.ID)
		here := slices.ContainsFunc(n.list(), func(m driver.Status) bool { return m.Spec.Machine == i.Machine })
		if here && (!there || port.Published != *s.Publish || port.Addr != i.Addr) {
			c.fault("%s is published as %+v on %s, which leads %+v", s.ID, s.Publish, n.name, port)
		}
	}
}
