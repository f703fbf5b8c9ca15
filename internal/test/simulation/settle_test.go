package simulation_test

import (
	"context"
	"slices"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
)

func pass(d time.Duration) {
	synctest.Sleep(d)
}

// settle ends the faults and lets everything settle.
func (c *cluster) settle() {
	c.note("the faults end")
	c.network.set(quality{delay: 20 * time.Millisecond})
	c.diskFaults.set(diskFast, 0)
	c.portClosed.Store(false)
	c.heal()
	for _, n := range c.nodes {
		n.driverFails.Store(false)
	}
	if c.serverRun.Load() == nil {
		c.start()
	}
	pass(time.Minute) // for what is still on its way
	c.forgetRemovedNodes()
	pass(10 * time.Minute) // longer than an agent stays down: what it finds on its return needs a decision too
	c.terminateUnknown()
	pass(7 * time.Minute)
}

// terminateUnknown terminates the machines that were found on nodes.
func (c *cluster) terminateUnknown() {
	o := c.newOperator(0)
	v := c.serverRun.Load().View()
	for i := range v.Instances() {
		// A found instance is LOST while its node is pruned. Afterwards only its services are still UNKNOWN.
		found := func(s *model.Service) bool { return s.Status == model.ServiceUnknown }
		if i.Status == model.Unknown || slices.ContainsFunc(v.ServicesOf(i.ID), found) {
			o.one(c.ctx, i.ID, "terminate what was found", terminate)
		}
	}
}

func terminate(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
	return l.Fleet.TerminateInstance(ctx, id)
}

// forgetRemovedNodes lets nodes join again that were removed.
func (c *cluster) forgetRemovedNodes() {
	o := c.newOperator(0)
	v := c.serverRun.Load().View()
	for n := range v.Nodes() {
		if !n.Live() {
			o.node(c.ctx, "forget", func(ctx context.Context, l *serverRun) (*model.Node, int64, error) {
				return l.Fleet.ForgetNode(ctx, string(n.UID), model.WarnNodeInUse)
			})
		}
	}
}

// verify checks a cluster that has settled: its objects, its log and its store, and that it stays idle for some time.
func (c *cluster) verify(idleTime time.Duration) {
	c.verifyMemory()
	c.verifySettled()
	c.verifyRequests()
	c.changeLog.verifyAnswers()
	c.changeLog.verifyRemovals()
	before := c.changeLog.head()
	pass(idleTime)
	c.verifyMemory()
	c.verifyIdle(before)
	c.verifySettled()
	for _, found := range c.checkBoards() {
		c.fault("%s", found.text)
	}
	for _, w := range c.watchers {
		c.note("%s: %d events", w.name, w.events)
	}
	c.verifyDisk(c.serverRun.Load())
	kept := present(c.serverRun.Load().View())
	c.stop()
	c.start()
	if diff := cmp.Diff(kept, present(c.serverRun.Load().loaded)); diff != "" {
		c.fault("a restart changes the state (-before +after):\n%s", diff)
	}
}
