package registry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/scheduler"
)

// namedRefusals limits the number of nodes whose reasons the status of an app names.
const namedRefusals = 5

// notRoom begins the reason of a replica that waits for something else than room.
const notRoom = "not yet: "

// placer starts the replicas of an app within one commit. A replica goes to a node with the fewest replicas of the app,
// and among those to the node of its predecessor.
type placer struct {
	r       *Registry
	app     *model.App
	home    map[int]model.NodeUID   // of the last replica with each number
	on      map[model.NodeUID]int   // how many of these homes each node has
	numbers map[model.NodeUID][]int // of all replicas on each node, also outgoing ones
	// refused has the reasons why replicas did not fit, by the node to which they were bound.
	refused map[model.NodeUID]string
}

func (r *Registry) newPlacer(v View, a *model.App) *placer {
	p := &placer{
		r: r, app: a, home: map[int]model.NodeUID{}, on: map[model.NodeUID]int{},
		numbers: map[model.NodeUID][]int{}, refused: map[model.NodeUID]string{},
	}
	serves := map[int]bool{}
	for s := range v.ReplicasOf(a.ID) {
		number, live := s.Replica.Number, s.Desired == model.WantRunning && !s.Gone()
		uid := state.NodeOf(v.AnyInstance(s.InstanceID))
		if number > 0 && !s.Gone() {
			p.numbers[uid] = append(p.numbers[uid], number)
		}
		if number == 0 || number > a.Replicas || serves[number] && !live {
			continue
		}
		serves[number] = live
		p.home[number] = uid
	}
	for _, uid := range p.home {
		p.on[uid]++
	}
	return p
}

// start creates a replica and returns its node. If it does not fit, start writes nothing and returns the reason.
func (p *placer) start(v View, w *Writes, release *model.Release, number int) (*model.Node, string) {
	s, i, err := p.r.newReplica(v, release, number)
	if err != nil {
		return nil, err.Error()
	}
	if reason := cmp.Or(awaitedVolume(v, p.app, i), p.r.formerReplica(v, release, i)); reason != "" {
		return nil, notRoom + reason
	}
	for _, path := range release.OwnVolumes() {
		if _, err := imageVolume(v, volumeOwner(p.app, number), path); err != nil && number > 0 {
			return nil, err.Error()
		}
	}
	need := p.need(v, release, s, i)
	cacheable := number > 0 && len(release.OwnVolumes()) == 0 && !(release.OnePerNode && p.home[number] != "")
	if reason, known := p.refused[need.Pinned]; known && cacheable && p.app.Rollout.Unavailable == 0 {
		return nil, reason
	}
	verdict := p.r.settle(v, i, p.choose(v, need, s))
	if verdict.Node == nil {
		reason := refusalText(verdict, v.NodeByUID(need.Pinned))
		if cacheable {
			p.refused[need.Pinned] = reason
		}
		return nil, reason
	}
	if err := p.r.attach(v, s, i); err != nil {
		return nil, fmt.Sprintf("%s: %v", verdict.Node.ID, err)
	}
	w.Assign(i, "launched for the app "+p.app.Name)
	w.AssignService(s, fmt.Sprintf("deployed for release %d of %s", release.Number, p.app.Name))
	if number > 0 {
		p.note(number, verdict.Node.UID)
	}
	return verdict.Node, ""
}

// note records that a replica was placed on a node.
func (p *placer) note(number int, uid model.NodeUID) {
	p.on[p.home[number]]--
	p.home[number], p.numbers[uid] = uid, append(p.numbers[uid], number)
	p.on[uid]++
}

// need returns what a new replica requires of its node.
func (p *placer) need(v View, release *model.Release, s *model.Service, i *model.Instance) scheduler.Ask {
	ask := need(v, i, s)
	home := v.NodeByUID(p.home[s.Replica.Number])
	if s.SharedPort() != "" && i.PinnedNode == "" && keepsPort(v, home, i, s) {
		ask.Pinned = home.UID
	}
	if number, refuse := s.Replica.Number, ask.Refuse; number > 0 && release.OnePerNode {
		other := func(n *model.Node) int {
			return slices.IndexFunc(p.numbers[n.UID], func(k int) bool { return k != number })
		}
		if i.PinnedNode == "" && ask.Pinned != "" && other(home) >= 0 {
			ask.Pinned = ""
		}
		ask.Refuse = func(n *model.Node) string {
			if k := other(n); k >= 0 {
				name := model.ReplicaName(p.app.Name, p.numbers[n.UID][k])
				return "it has " + name + ", and the app allows one per node"
			}
			return refuse(n)
		}
	}
	return ask
}

// refuseInstead returns why a replica of a release would not fit after the end of the old one, or "" if it would.
func (p *placer) refuseInstead(v View, release *model.Release, old *model.Service) string {
	s, i, err := p.r.newReplica(v, release, old.Replica.Number)
	if err != nil {
		return err.Error()
	}
	need, ended := p.need(v, release, s, i), v.AnyInstance(old.InstanceID)
	afterwards := func(yield func(scheduler.Candidate) bool) {
		for c := range candidates(v) {
			if c.Node.UID == ended.NodeUID && ended.Reserved {
				c.Used.CPUPercent -= ended.CPULimit
				c.Used.MemoryMB -= ended.MemLimitMB
				c.Used.Instances--
			}
			if !yield(c) {
				return
			}
		}
	}
	if verdict := scheduler.Place(need, afterwards, p.r.opts.Scheduler); verdict.Node == nil {
		return refusalText(verdict, v.NodeByUID(need.Pinned))
	}
	return ""
}

// keepsPort reports whether a replica must stay on a node because clients use the app's fixed port there.
func keepsPort(v View, home *model.Node, i *model.Instance, s *model.Service) bool {
	if home == nil || home.Status != model.Healthy || !home.Schedulable || !home.Labels.Matches(i.NodeSelector) {
		return false
	}
	if holder := v.PortHolder(home.UID, *s.Publish); holder != nil {
		return state.SharePort(holder, s)
	}
	for old := range v.InstancesOn(home.UID) { // a predecessor gives up its port before its room
		if was := replicaIn(v, old); old.Reserved && was != nil && was.Publish != nil &&
			was.SharedPort() == s.SharedPort() && was.Publish.Port == s.Publish.Port {
			return true
		}
	}
	return false
}

// choose asks the scheduler for nodes with more and more replicas of the app, each time for the replica's home first.
func (p *placer) choose(v View, need scheduler.Ask, s *model.Service) scheduler.Verdict {
	home, refuse := p.home[s.Replica.Number], need.Refuse
	others := func(n *model.Node) int {
		if n.UID == home {
			return p.on[n.UID] - 1
		}
		return p.on[n.UID]
	}
	need.Refuse = func(n *model.Node) string {
		if s.SharedPort() != "" && others(n) >= model.MaxSharedPort {
			return fmt.Sprintf("%d replicas share its port %d already", model.MaxSharedPort, s.Publish.Port)
		}
		return refuse(n)
	}
	if need.Pinned != "" {
		return p.r.choose(v, need)
	}
	levels := append(slices.Collect(maps.Values(p.on)), 0, max(p.on[home]-1, 0))
	slices.Sort(levels)
	for _, most := range slices.Compact(levels) {
		if at := need; home != "" && p.on[home]-1 == most {
			at.Pinned = home
			if n := scheduler.Choose(at, emptiest(v, home), p.r.opts.Scheduler); n != nil {
				return scheduler.Verdict{Node: n}
			}
		}
		sparse := state.Where(emptiest(v, ""), func(c scheduler.Candidate) bool { return others(c.Node) <= most })
		if n := scheduler.Choose(need, sparse, p.r.opts.Scheduler); n != nil {
			return scheduler.Verdict{Node: n}
		}
	}
	return p.r.choose(v, need)
}

// newReplica returns the service and the instance of a replica, without a node.
func (r *Registry) newReplica(
	v View, release *model.Release, number int,
) (*model.Service, *model.Instance, error) {
	in := release.Replica(number)
	launch := in.Launch()
	s, i := r.deployed(v, &in), r.newInstance(v, &launch)
	s.OwnsInstance, s.FixedPort = true, s.Publish != nil && s.Publish.Port != 0
	s.Replica = &model.Replica{AppID: release.AppID, Release: release.Number, Number: number}
	if i.ImageDigest = release.ImageDigest; release.Leased() && number > 0 {
		i.Lease = r.leaseTerm()
	}
	if launch.NodeID != nil {
		n := v.LiveNode(*launch.NodeID)
		if n == nil {
			return nil, nil, noNode(*launch.NodeID)
		}
		i.PinnedNode = n.UID
	}
	if release.OCI == nil {
		return s, i, nil
	}
	i.ImageArchitectures, i.Labels = release.OCI.Architectures, release.OCI.Config.WithLabels(i.Labels)
	if a := v.App(release.AppID); number > 0 || migratesOwnVolumes(a) {
		i.Volumes = append(i.Volumes, ownVolumes(a, release, max(number, 1))...)
	}
	return s, i, model.CheckVolumeMounts("volumes", i.Volumes)
}

// migratesOwnVolumes reports whether the beforeDeploy of an app mounts the separate volumes of its only replica.
func migratesOwnVolumes(a *model.App) bool {
	return a.DefaultsVersion >= model.VolumeDefaults && a.Replicas <= 1
}

// ownVolumes returns the mounts of a replica's separate volumes.
func ownVolumes(a *model.App, release *model.Release, number int) (mounts []model.VolumeMount) {
	for _, path := range release.OwnVolumes() {
		mounts = append(mounts, model.VolumeMount{Name: model.ImageVolume(volumeOwner(a, number), path), Path: path})
	}
	return mounts
}

// volumeOwner returns the beginning of the names of a replica's separate volumes.
func volumeOwner(a *model.App, number int) string {
	return strings.ReplaceAll(model.AppPath(a.Project, model.ReplicaName(a.Name, number)), "/", ".")
}

// refusalText returns why no node fits. pinned is the only node that may, or nil.
func refusalText(verdict scheduler.Verdict, pinned *model.Node) string {
	var texts []string
	for _, refusal := range verdict.Refusals {
		if pinned == nil || pinned.ID == refusal.NodeID {
			texts = append(texts, fmt.Sprintf("%s: %s", refusal.NodeID, refusal.Reason))
		}
	}
	if len(texts) == 0 {
		return "no node is registered"
	}
	if more := len(texts) - namedRefusals; more > 0 {
		texts = append(texts[:namedRefusals], fmt.Sprintf("%d more nodes do not fit", more))
	}
	return strings.Join(texts, "; ")
}

// stopFirstAdvice continues the reason why a replacement has no room beside the old replica.
func stopFirstAdvice(a *model.App) string {
	return fmt.Sprintf(". To stop the old replica first, run muster deploy %s --unavailable 1",
		model.AppPath(a.Project, a.Name))
}
