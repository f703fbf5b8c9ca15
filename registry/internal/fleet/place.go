package fleet

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
	"github.com/muster-cloud/muster/registry/scheduler"
)

// listedRefusals limits the number of nodes whose reasons a NO_CAPACITY error lists.
const listedRefusals = 100

// noAddress is the reason of a node whose free addresses still belong to instances that were terminated recently.
const noAddress = "all of its addresses are in use or were in use until recently, or an absent node still knows them"

// CandidateNodes walks the nodes that the scheduler considers.
func (r *Area) CandidateNodes(v View) iter.Seq[scheduler.Candidate] {
	return func(yield func(scheduler.Candidate) bool) {
		for n := range v.LiveNodes() {
			if !yield(r.candidate(v, n, v.Allocation(n.UID))) {
				return
			}
		}
	}
}

// RequestedSize returns the size of an instance for the scheduler.
func RequestedSize(i *model.Instance) scheduler.Ask {
	ask := scheduler.Ask{
		CPUPercent: i.Reservation().CPUPercent, MemoryMB: i.Reservation().MemoryMB,
		Image: i.BaseImage, Digest: i.ImageDigest,
		Selector: i.NodeSelector, Pinned: i.PinnedNode, HasAddress: i.Addr != "",
		Mounts: volumes.MountsOf(i),
	}
	if !i.NeedsImage() {
		ask.Image, ask.Digest = "", ""
	}
	return ask
}

// devicesOf returns the host paths of the devices that services need. It skips nil services.
func devicesOf(services []*model.Service) (paths []string) {
	for _, s := range services {
		if s == nil {
			continue
		}
		for _, entry := range s.Runtime.Devices {
			path, _, _ := model.ParseDevice(entry) // validated
			paths = append(paths, path)
		}
	}
	return paths
}

// NeedOf returns what an instance requires of its node. services are new services that are not in the view yet, whose
// node ports must be free and whose features the agent must have.
func NeedOf(v View, i *model.Instance, services ...*model.Service) scheduler.Ask {
	return needWith(v, i, append(services, state.LiveServicesOf(v, i.ID)...))
}

// needWith returns what an instance with exactly these services requires of its node.
func needWith(v View, i *model.Instance, services []*model.Service) scheduler.Ask {
	a := RequestedSize(i)
	a.Mounts.HostPaths = append(a.Mounts.HostPaths, devicesOf(services)...)
	features, portTaken := core.PlacementFeatures(v, i, services...), v.PortTaken(services)
	digest, architectures := catalog.PinnedImage(v, i)
	moving := noteHeldVolumes(v, i, &a.Mounts)
	needsContainer := func(s *model.Service) bool { return core.ContainerNeed(s) != "" }
	a.NeedsContainer = slices.ContainsFunc(services, needsContainer)
	a.Refuse = func(n *model.Node) string {
		reason := cmp.Or(moving, core.MissingFeature(n, features), catalog.WhyUnfit(n, architectures),
			volumes.PendingRename(v, n, a.Mounts.Volumes), volumes.MissingOnNode(v, n, a.Mounts.Volumes),
			volumes.WhyKeysStay(v, n, i))
		if reason != "" || portTaken == nil {
			return reason
		}
		return cmp.Or(portTaken(n), portRefusal(v, n, services...))
	}
	a.Digest, a.Mounts.Homes = digest, volumes.HomeNodes(v, i)
	a.Reserved = claims.ReservedRoom(v, i)
	return a
}

// noteHeldVolumes adds the volumes that are being restored to mounts.Restoring. It returns any other reason why the instance cannot mount its volumes now, or "".
func noteHeldVolumes(v View, i *model.Instance, mounts *scheduler.Mounts) (moving string) {
	for _, name := range mounts.Volumes {
		o := claims.MountHolder(v, i, name)
		switch {
		case o == nil:
		case o.Kind == model.OperationMove:
			moving = fmt.Sprintf("the volume %s is being moved", name)
		default:
			mounts.Restoring = append(mounts.Restoring, name)
		}
	}
	if err := volumes.CheckExclusiveRoots(v, i); err != nil {
		return err.Error()
	}
	return moving
}

// ChooseNode returns the best node for an instance, or why no node fits.
func (r *Area) ChooseNode(v View, need scheduler.Ask) scheduler.Verdict {
	if n := scheduler.Choose(need, r.EmptiestNodes(v, need.Pinned), r.Opts.Scheduler); n != nil {
		return scheduler.Verdict{Node: n}
	}
	return scheduler.Place(need, r.CandidateNodes(v), r.Opts.Scheduler) // collects the reason of each node
}

// EmptiestNodes walks the schedulable nodes, the emptiest first. With a pinned node it returns only that one.
func (r *Area) EmptiestNodes(v View, pinned model.NodeUID) iter.Seq[scheduler.Candidate] {
	return func(yield func(scheduler.Candidate) bool) {
		if pinned != "" {
			if n := v.LiveNode(string(pinned)); n != nil {
				yield(r.candidate(v, n, v.Allocation(n.UID)))
			}
			return
		}
		for n, u := range v.EmptiestNodes() {
			if !yield(r.candidate(v, n, u)) {
				return
			}
		}
	}
}

func (r *Area) candidate(v View, n *model.Node, u *state.Allocation) scheduler.Candidate {
	return scheduler.Candidate{Node: n, Used: r.usedCapacity(v, n, u), FreeAddresses: network.AddressesPerNode - u.Addresses}
}

// PlaceInstance assigns a node, an address and the first container name to an instance, which must be a copy. If no node fits, it leaves the instance as it is and returns the reasons.
func (r *Area) PlaceInstance(v View, i *model.Instance, services ...*model.Service) scheduler.Verdict {
	if state.IsPendingClone(i) {
		return scheduler.Verdict{}
	}
	choose := func(need scheduler.Ask) scheduler.Verdict { return r.ChooseNode(v, need) }
	return r.PlaceBy(v, i, r.needBesideReplicas(v, i, services...), choose)
}

// needBesideReplicas returns what an instance requires of its node, and reserves the capacity of replicas that have crashed or are being replaced. It looks only at the nodes that the scheduler would choose.
func (r *Area) needBesideReplicas(v View, i *model.Instance, services ...*model.Service) scheduler.Ask {
	need := NeedOf(v, i, services...)
	if core.ReplicaIn(v, i) != nil {
		return need
	}
	for {
		n := scheduler.Choose(need, r.EmptiestNodes(v, need.Pinned), r.Opts.Scheduler)
		if n == nil {
			return need
		}
		var returning model.Capacity
		for _, former := range missingReplicasOn(v, n, func(*model.App) bool { return true }) {
			returning.CPUPercent += former.Reservation().CPUPercent
			returning.MemoryMB += former.Reservation().MemoryMB
		}
		room := need.Reserved[n.UID] // an operation may have reserved it already
		room.CPUPercent = max(room.CPUPercent, returning.CPUPercent)
		room.MemoryMB = max(room.MemoryMB, returning.MemoryMB)
		if room == need.Reserved[n.UID] {
			return need
		}
		if need.Reserved == nil {
			need.Reserved = map[model.NodeUID]model.Capacity{}
		}
		need.Reserved[n.UID] = room
		r.retriesWaiting.Store(true) // no capacity is freed if the replica starts elsewhere
	}
}

// PlaceBy places an instance on the node that choose returns. A released address cannot be reused at once, which the scheduler does not know. So choose is asked again without each node that turns out to have no free address.
func (r *Area) PlaceBy(
	v View, i *model.Instance, need scheduler.Ask, choose func(scheduler.Ask) scheduler.Verdict,
) scheduler.Verdict {
	chosen := choose(need)
	verdict := r.ApplyVerdict(v, i, chosen)
	full, refuse := map[model.NodeUID]bool{}, need.Refuse
	need.Refuse = func(n *model.Node) string {
		switch {
		case full[n.UID]:
			return noAddress
		case refuse != nil:
			return refuse(n)
		}
		return ""
	}
	for verdict.Node == nil && chosen.Node != nil && !full[chosen.Node.UID] {
		full[chosen.Node.UID] = true
		if chosen = choose(need); chosen.Node != nil {
			verdict = r.ApplyVerdict(v, i, chosen)
		}
	}
	return verdict
}

// ApplyVerdict puts an instance, which must be a copy, on the node that the scheduler has chosen. If that node has no free address, it changes nothing and returns a refusal.
func (r *Area) ApplyVerdict(v View, i *model.Instance, verdict scheduler.Verdict) scheduler.Verdict {
	if verdict.Node == nil {
		return verdict
	}
	addr := network.FreeAddressFor(r.network, v, verdict.Node, i.AppPath, nil)
	if addr == "" {
		return scheduler.Verdict{Refusals: []model.Refusal{{NodeID: verdict.Node.ID, Reason: noAddress}}}
	}
	i.ImageDigest, i.ImageArchitectures = catalog.PinnedImage(v, i)
	i.NodeUID, i.Addr, i.Reserved = verdict.Node.UID, addr, true
	i.Status, i.StatusReason, i.QueueDeadline = model.Provisioning, "", nil
	limitToNode(i, verdict.Node)
	i.Generation = 1
	i.Machine = core.MachineName(v, i)
	return verdict
}

// NoCapacityError returns the error with the reasons why no node fits.
func NoCapacityError(i *model.Instance, v scheduler.Verdict) *model.Error {
	size := i.Reservation()
	limits := fmt.Sprintf("%d %% of a core, %d MiB", size.CPUPercent, size.MemoryMB)
	kind, smaller := "a "+string(i.Type)+" instance", "choose a smaller type"
	sized := kind + " (" + limits + ")"
	preset, _ := i.Type.Info()
	hasCustomSize := preset.CPULimit != size.CPUPercent || preset.MemLimitMB != size.MemoryMB
	if hasCustomSize {
		sized = "an instance (" + limits + ")"
		kind, smaller = sized, "request less CPU or memory"
	}
	e := model.Errorf(model.NoCapacity, "no node fits %s of the image %q: see each node's reason; add a node, or "+
		"launch with queue: true to wait", kind, i.BaseImage)
	switch {
	case i.Root != nil && !i.Root.Fill:
		e.Message = fmt.Sprintf("%s does not fit on the node of the volume %s: see each node's reason",
			sized, i.Root.Volume)
	case len(v.Refusals) == 0:
		e.Message = "no node is registered: start an agent, or launch with queue: true to wait for one"
	case v.Simulated != nil:
		e = core.SimulatedNodeError(model.NoCapacity, v.Simulated, "run this")
	case v.Never:
		e.Message = fmt.Sprintf("no node is large enough for %s: add a larger node, or %s", sized, smaller)
	}
	listed := v.Refusals[:min(len(v.Refusals), listedRefusals)]
	e.Details = map[string]any{"nodes": slices.Clone(listed), "nodeCount": len(v.Refusals)}
	return e
}

// PlacePending places the waiting instances that fit now, in order of their ids, each in its own mutation. Capacity
// only shrinks in this loop, so equal requirements that did not fit once are not tried again.
func (r *Area) PlacePending(b *state.Batch) {
	waiting := slices.Collect(b.View.InstancesIn(model.Pending))
	full := map[string]bool{}
	for _, i := range waiting {
		need := needKey(b.View, i)
		if full[need] {
			continue
		}
		placed := i.Clone()
		err := b.Run(core.SystemActor, func(v View, w *Writes) error {
			full[need] = r.PlaceInstance(v, placed).Node == nil
			if !full[need] {
				w.Assign(placed, "placed on a node")
			}
			return nil
		})
		if err != nil {
			r.Logger.Error("cannot place a waiting instance", "instance", i.ID, "err", err)
		}
	}
	b.CapacityFreed = false
}

// needKey returns a text that is equal for waiting instances with equal requirements.
func needKey(v View, i *model.Instance) string {
	services := state.LiveServicesOf(v, i.ID)
	var ports []model.PortMapping
	for _, s := range services {
		ports = append(ports, s.Ports()...)
	}
	// fmt prints maps in sorted order.
	return fmt.Sprint(RequestedSize(i), ports, core.PlacementFeatures(v, i, services...), devicesOf(services))
}
