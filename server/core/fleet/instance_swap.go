package fleet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/claims"
	"github.com/muster-cloud/muster/server/base/scheduler"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// An operation that replaces a volume of a persistent instance suspends the instance, and detaches it at the switch. It
// resumes as soon as no claim holds its volumes, however the operation has ended.

// Suspend stops a persistent instance, which keeps its capacity.
func (r *Area) Suspend(v View, w *Writes, i *model.Instance, reason string) {
	next := r.BeginStop(v, w, i, reason) // the write is applied later
	editRoot(next).Resume = !i.HasUnknownMounts()
	next.Reserved = i.Reserved
}

// Detach gives up the present run of a persistent instance, because a volume of it was replaced. Its node removes that
// run whenever it is heard. The next one is on the node with a uid.
func (r *Area) Detach(v View, w *Writes, i *model.Instance, uid model.NodeUID) {
	if state.IsDetached(i) && i.NodeUID == uid {
		return
	}
	const reason = "its volumes were restored or moved"
	next := i.Clone()
	root := editRoot(next)
	root.Resume, root.Since = claims.ShouldRun(i), i.Generation+1
	next.Desired, next.Reserved = model.WantStopped, i.Reserved && root.Resume
	next.PID, next.DrainUntil, next.RestartAt = nil, nil, nil
	if n := v.NodeByUID(uid); n != nil && n.Live() && i.Status != model.Failed {
		next.Status, next.StatusReason = model.Stopped, reason
		if i.HasUnknownMounts() {
			next.StatusReason = "its mounts are those of the server's backup: check them before you start it"
		}
		next.EndedAt = cmp.Or(i.EndedAt, new(state.Stamp(r.Opts.Now())))
	}
	if uid == i.NodeUID {
		w.Assign(next, reason)
		return
	}
	r.relocate(v, w, next, uid)
}

// relocate writes the copy of an instance that does not run, with another node.
func (r *Area) relocate(v View, w *Writes, next *model.Instance, uid model.NodeUID) {
	before, n := v.AnyInstance(next.ID), v.NodeByUID(uid)
	need := needOnArrival(v, before, volumes.NamesOf(before.Volumes))
	need.Pinned, need.DespiteCordon = uid, true
	next.Reserved = next.Resumes() && r.ChooseNode(v, need).Node != nil
	next.NodeUID, next.PinnedNode = uid, ""
	next.Addr = r.network.FreeAddressFor(v, n, "", nil) // without one, its start tries again
	for _, s := range v.ServicesOf(next.ID) {
		if len(s.Ports()) > 0 {
			w.Service(WithoutAssignedPorts(s), "its instance has another node")
		}
	}
	w.Assign(next, "it has moved with its root volume to "+string(n.ID))
	r.network.KeepLeftAddress(v, w, before)
	if left := v.NodeByUID(before.NodeUID); left != nil {
		w.AssignNode(left.Clone(), "instance "+string(next.ID)+" has left it")
	}
}

// WithoutAssignedPorts returns a copy of a service that gets new ports at the next start of its instance.
func WithoutAssignedPorts(s *model.Service) *model.Service {
	s = s.Clone()
	ports := slices.Clone(s.Ports())
	for k := range ports {
		if ports[k].Assigned {
			ports[k].Port, ports[k].Assigned = 0, false
		}
	}
	s.SetPorts(ports)
	return s
}

// needOnArrival returns what a persistent instance requires of a node to which some of its volumes are brought.
func needOnArrival(v View, i *model.Instance, arriving []string) scheduler.Ask {
	trial := i.Clone()
	trial.Addr, trial.PinnedNode = "", ""
	trial.Volumes = slices.DeleteFunc(trial.Volumes,
		func(m model.VolumeMount) bool { return slices.Contains(arriving, m.Name) })
	services := state.LiveServicesOf(v, i.ID)
	for k, s := range services {
		services[k] = WithoutAssignedPorts(s) // another node assigns its own
	}
	need := needWith(v, trial, services)
	if !claims.ShouldRun(i) {
		need.CPUPercent, need.MemoryMB = 0, 0
	}
	return need
}

// CheckArrival refuses an operation that brings volumes to arrival.Node, if their persistent instance could not start
// there afterwards.
func (r *Area) CheckArrival(v View, i *model.Instance, arrival Arrival) error {
	if i.NodeUID != arrival.Node {
		_, err := r.ChooseNewNode(v, i, arrival)
		return err
	}
	if i.Status != model.Running {
		return nil // the operation takes nothing down, and may be the repair
	}
	n := v.NodeByUID(i.NodeUID)
	if reason := whyNoReturn(v, i, n); reason != "" {
		return model.Errorf(model.Conflict, "instance %s would have to stop, and could not start again on node %s: %s. "+
			"To continue anyway, stop the instance first", i.Name, n.ID, reason)
	}
	return nil
}

// whyNoReturn returns why a persistent instance cannot start on its node after Detach, or "".
func whyNoReturn(v View, i *model.Instance, n *model.Node) string {
	return needOnArrival(v, i, volumes.NamesOf(i.Volumes)).Refuse(n)
}

// ChooseNewNode returns a node on which a persistent instance fits when some of its volumes have arrived.
// NO_CAPACITY: there is none.
func (r *Area) ChooseNewNode(v View, i *model.Instance, arrival Arrival) (*model.Node, error) {
	need := needOnArrival(v, i, arrival.Volumes)
	need.Pinned = arrival.Node
	architecture := cmp.Or(v.NodeByUID(i.NodeUID), &model.Node{}).Architecture()
	refuse := need.Refuse
	need.Refuse = func(n *model.Node) string {
		if architecture != "" && n.Architecture() != architecture {
			return "it is not " + architecture + ", which the instance's programs need"
		}
		return cmp.Or(refuse(n), arrival.Refuse(n), volumes.PendingRename(v, n, arrival.Volumes))
	}
	verdict := r.ChooseNode(v, need)
	if verdict.Node != nil {
		return verdict.Node, nil
	}
	var reasons []string
	for _, refusal := range verdict.Refusals {
		if arrival.Node == "" || v.NodeByUID(arrival.Node).ID == refusal.NodeID {
			reasons = append(reasons, string(refusal.NodeID)+": "+refusal.Reason)
		}
	}
	return nil, model.Errorf(model.NoCapacity, "instance %s does not fit on %s", i.Name,
		cmp.Or(base.JoinFirst(reasons, "; "), "any node: add one"))
}

// Arrival describes volumes that a move or a restore brings to a node.
type Arrival struct {
	Volumes []string
	Node    model.NodeUID // empty: any
	// Refuse returns why a node cannot get them, or "".
	Refuse func(*model.Node) string
}

// Resume starts an instance that an operation has stopped, unless one still holds its volumes. If it cannot start, its
// status says why, and a later call tries again.
func (r *Area) Resume(v View, w *Writes, i *model.Instance) {
	if !state.IsAtRest(i) || !i.Resumes() {
		return
	}
	if o := claims.Holder(v, claims.Start, claims.Instance(i)); o != nil && o.LostNode == nil {
		return
	}
	if n := v.NodeByUID(i.NodeUID); !TakesReplicasBack(n) {
		switch {
		case awaitsMove(v, i):
		case n != nil && n.Drain != nil && n.Drain.DataFailure != "": // it was stopped only until its move
			strand(w, i, "the drain of its node could not move it; drain "+string(n.ID)+" again, or uncordon it")
		default:
			r.BeginStop(v, w, i, "its node is drained")
		}
		return
	}
	_, err := r.StartGeneration(v, w, i, "it starts again on its volumes")
	if err == nil {
		return
	}
	reason := err.Error()
	if model.CodeOf(err) == model.NoCapacity {
		reason = "it does not fit on its node; muster instance start " + string(i.ID) + " says why"
	}
	strand(w, i, reason)
}

// strand records that a suspended instance should run again and cannot, which is an outage.
func strand(w *Writes, i *model.Instance, reason string) {
	if !state.IsStranded(i) || i.StatusReason != reason {
		next := i.Clone()
		next.Desired, next.StatusReason = model.WantRunning, reason
		w.Assign(next, reason)
	}
}

// attach prepares the copy of a persistent instance for its next generation. After Detach it gets a new name on its
// node, which may still be removing the previous one.
func attach(v View, i *model.Instance) {
	editRoot(i).Resume = false
	volumes.SetMountsUnknown(i, false) // only a person starts such an instance
	if i.Generation == i.Root.Since {
		i.Machine = fmt.Sprintf("%s-%d", unusedDiskName(v, i), i.Generation)
	}
}

// unusedDiskName returns the name for the new container of a persistent instance. After a restore of the server, the
// node may have a container of the lost history with the usual name. Reports about the new container would then be taken
// for reports about that one.
func unusedDiskName(v View, i *model.Instance) string {
	isTaken := map[string]bool{}
	for other := range v.InstancesOn(i.NodeUID) {
		if other.ID != i.ID {
			isTaken[base.DiskName(other.Machine)] = true
		}
	}
	name := fmt.Sprintf("%s-%s-r%d", state.ShortID(v.Meta().ClusterUID), i.ID, i.Generation)
	for isTaken[name] {
		name += "x"
	}
	return name
}
