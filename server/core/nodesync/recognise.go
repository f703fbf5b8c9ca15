package nodesync

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// recognition is the result of matching a reported machine with the server's instances. A lost history
// consists of the changes that the server had made after the backup from which it was restored.
type recognition int

const (
	isOurs      recognition = iota // of an instance on this node, or of a deleted one
	isFound                        // of a lost history: an operator must decide about it
	isElsewhere                    // of an instance on another node
	isRejoined                     // of a persistent instance whose node was forgotten
)

// recogniseMachine returns the instance of a reported machine, and how the two are related. byDisk has the node's
// instances by the names of their disks. A nil instance with isOurs means that the node should remove the machine.
//
// The id alone is not sufficient after a restore from a backup, because the lost history may have issued the same id
// for another instance. So it tries the evidence in this order:
//
//  1. A persistent instance is recognised by its root, which also finds it after its node was forgotten.
//  2. Any instance is recognised by its disk, unless its id was issued too late for the node to have received it.
//  3. A machine whose id this history can't have given to the node is found, and left to an operator.
//  4. Otherwise the id decides, but a machine of a lost history must also prove that it continues the same data.
func (r *Area) recogniseMachine(
	v View, node *model.Node, byDisk map[string]*model.Instance, machine *model.InstanceReportInput,
) (*model.Instance, recognition) {
	switch instance := persistentInstanceOf(v, machine); {
	case instance == nil:
	case machine.Generation < instance.Root.Since:
		return nil, isOurs // its data was replaced, and stays in a kept volume
	case instance.NodeUID != node.UID && hasLeftNode(v, instance) && hasRootOf(v, node, instance):
		return instance, isRejoined
	}
	number, hasNumber := machine.ID.Number()
	fork := v.Meta().Lineage.Fork(state.ParseLabel(machine.Epoch), v.Head().Revision)
	if instance := byDisk[base.DiskName(machine.Machine)]; instance != nil {
		if instance.ID == machine.ID && number > r.issued(v, node, fork, model.InstanceSequence) {
			return nil, isFound // the instance was created after the backup and has not been launched yet
		}
		return instance, isOurs
	}
	hasUnknownHistory := fork != nil && fork.Sequences == nil
	if !hasNumber || hasUnknownHistory || number > r.issued(v, node, fork, model.InstanceSequence) {
		return nil, isFound
	}
	instance := v.Instance(machine.ID)
	switch {
	case isPresumedTerminated(instance):
		return nil, isFound // it is unknown whether it was to be terminated
	case fork != nil && hasNewContainer(v, node, machine):
		return instance, isOurs
	case fork != nil:
		return nil, isFound // the instance with this id is deleted, has another disk, or is on another node
	case instance == nil, instance.NodeUID == node.UID, instance.Status == model.Terminated:
		return instance, isOurs
	}
	return instance, isElsewhere
}

// issued returns the highest number of a sequence that a machine on this node can have received from the present
// history. A node gets no assignments before its first report to this server process, so until then it has no id that
// was issued after the server's start.
func (r *Area) issued(v View, node *model.Node, fork *model.ServerStart, sequence string) int64 {
	highest := v.Meta().Sequences[sequence]
	if fork != nil && fork.Sequences != nil {
		highest = min(highest, fork.Sequences[sequence])
	}
	if r.start != nil && r.heartbeats.Beats.OwesReport(node.UID) {
		highest = min(highest, r.start.Sequences[sequence])
	}
	return highest
}

// appliedRevisions returns a function that reports whether the node's agent has applied the assignments of a revision
// of the present history.
//
// Usually that is a comparison with the report's applied revision. After a restore from a backup, the agent may count
// in the lost history, whose revisions above the fork have the same numbers but are other changes. Only the revisions
// up to the fork count as applied then.
func (r *Area) appliedRevisions(
	v View, node *model.Node, report *model.ReportInstancesInput,
) func(revision int64) bool {
	lineage := v.Meta().Lineage
	fork := lineage.Fork(state.ParseLabel(report.Epoch), v.Head().Revision)
	if report.Epoch == "" && len(lineage.Former) > 0 && r.heartbeats.Beats.OwesReport(node.UID) {
		// An agent that has just started reports no revision. Instances from before the backup that it no longer has
		// ended after the backup. They must not be launched again.
		last := lineage.Former[len(lineage.Former)-1]
		return func(revision int64) bool { return revision > 0 && revision <= last.Revision }
	}
	return func(revision int64) bool {
		if report.AppliedRevision < revision {
			return false
		}
		if fork == nil {
			return true
		}
		return fork.Revision > 0 && revision <= fork.Revision
	}
}

// adoptGeneration gives an instance the generation that its node has, if it was restarted after the backup from which
// the server was restored.
func (r *Area) adoptGeneration(
	v View, w *Writes, instance *model.Instance, machine *model.InstanceReportInput,
) *model.Instance {
	fork := v.Meta().Lineage.Fork(state.ParseLabel(machine.Epoch), v.Head().Revision)
	if fork != nil && machine.Generation == instance.Generation && instance.Status == model.Provisioning {
		return r.adoptSettings(v, w, instance, machine) // both histories have started this generation
	}
	wasRestarted := fork != nil && machine.Generation > instance.Generation
	if !wasRestarted || instance.Status == model.Terminating || instance.Status == model.Unknown {
		return instance
	}
	next := instance.Clone()
	next.Generation = machine.Generation
	next.Machine = machine.Machine
	if next.Root != nil && base.DiskName(machine.Machine) != base.DiskName(instance.Machine) {
		next.Root = new(*next.Root)
		next.Root.Since, next.Root.Resume = machine.Generation, false
	}
	next.DrainUntil = nil
	next.DetachedVolumes = nil
	volumes.SetMountsUnknown(next, false)
	next.RestartAt, next.Rescue = nil, false
	if machine.Status == model.Running || machine.Status == model.Provisioning {
		fleet.MarkProvisioning(next)
	}
	w.Assign(next, "its node has restarted it since the backup")
	return r.adoptSettings(v, w, next, machine)
}

// resolveConflicts gives instances that are not on their node yet another machine name or address if a found machine
// has theirs. It marks them as reported, because they cannot be in the report yet.
func (r *Area) resolveConflicts(
	v View, w *Writes, node *model.Node, found []*model.Instance, reported map[model.InstanceID]bool,
) {
	disks, addresses := map[string]bool{}, map[string]bool{}
	for _, instance := range found {
		disks[base.DiskName(instance.Machine)] = true
		addresses[instance.Addr] = true
	}
	for instance := range v.InstancesOn(node.UID) {
		number, _ := instance.ID.Number()
		isFromThisStart := r.start != nil && r.heartbeats.Beats.OwesReport(node.UID) &&
			number > r.start.Sequences[model.InstanceSequence]
		isNameTaken := disks[base.DiskName(instance.Machine)]
		hasConflict := isNameTaken || (isFromThisStart && addresses[instance.Addr])
		if instance.Status == model.Terminated || !hasConflict {
			continue
		}
		reported[instance.ID] = true
		next := instance.Clone()
		if isNameTaken {
			disk := base.DiskName(instance.Machine)
			next.Machine = fmt.Sprintf("%s-%.4s-%d", disk, v.Meta().Epoch, instance.Generation)
		}
		if addresses[instance.Addr] {
			next.Addr = r.network.FreeAddress(v, node, addresses)
			addresses[next.Addr] = true
		}
		w.Assign(next, "an instance found on its node already uses its container name or address")
	}
}
