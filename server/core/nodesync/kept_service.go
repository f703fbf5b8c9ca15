package nodesync

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
)

// The server keeps some services in instances to itself; see state.IsKeptByServer. Their node doesn't know them, so this
// file has what follows for them from the node's reboot and from its silence.

// pingTime is how long an agent may take to answer before its node counts as cut off.
const pingTime = 2 * time.Second

// hasRebooted reports whether a registration is the first since the machine has booted again. before may be nil.
func hasRebooted(before *model.Node, in *model.RegisterNodeInput) bool {
	return before != nil && before.BootID != "" && before.BootID != in.BootID
}

// discardReportsOn discards the results of the services that the server keeps for a node that has rebooted. The node
// may have started its instances again by itself, so that their status stays RUNNING. An OK from before the reboot would
// then publish a program that has not started.
func discardReportsOn(w *Writes, uid model.NodeUID) {
	w.Then(func(v View, w *Writes) error {
		for instance := range v.InstancesOn(uid) {
			for _, service := range v.ServicesOf(instance.ID) {
				if state.IsCheckedByServer(service) {
					w.DiscardReports(service, "its node has rebooted")
				}
			}
		}
		return nil
	})
}

// awaitNode waits until the node of an instance has shown that it is connected, or until ctx ends. It returns since when
// the node has been connected without a break, as far as the server knows.
//
// A TTL check calls it before it expires. A program can't report while its node is cut off, and the node only becomes
// UNHEALTHY after several missed heartbeats. Without this wait, a cut cable would empty the feed before partition
// protection begins.
func (r *Area) awaitNode(ctx context.Context, id model.InstanceID) (connectedSince time.Time) {
	asked := time.Now()
	uid := state.NodeOf(r.View().AnyInstance(id))
	limited, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	answer, err := r.agentcalls.Requests.Ask(limited, uid, model.AgentRequest{}) // agents refuse it, which is an answer
	for answer == nil && !r.heartbeats.Beats.LastSeen(uid).After(asked) {
		if !delay.Sleep(ctx, controller.RetryAfter) {
			break
		}
	}
	if hasTimedOut := err != nil; hasTimedOut {
		return time.Now()
	}
	return r.heartbeats.ConnectedSince(uid)
}
