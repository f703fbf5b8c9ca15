package nodesync

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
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

// recogniseMachine returns the instance of a reported machine. Its id alone is not sufficient after a restore from a backup,
// because the lost history may have issued the same id for another instance.
func (r *Area) recogniseMachine(
	v View, n *model.Node, here map[string]*model.Instance, m *model.InstanceReportInput,
) (*model.Instance, recognition) {
	switch i := persistentInstanceOf(v, m); {
	case i == nil:
	case m.Generation < i.Root.Since:
		return nil, isOurs // its data was replaced, and stays in a kept volume
	case i.NodeUID != n.UID && hasLeftNode(v, i) && hasRootOf(v, n, i):
		return i, isRejoined
	}
	number, named := m.ID.Number()
	fork := v.Meta().Lineage.Fork(state.ParseLabel(m.Epoch), v.Head().Revision)
	if i := here[core.DiskName(m.Machine)]; i != nil {
		if i.ID == m.ID && number > r.issued(v, n, fork, model.InstanceSequence) {
			return nil, isFound // the instance was created after the backup and has not been launched yet
		}
		return i, isOurs
	}
	hasUnknownHistory := fork != nil && fork.Sequences == nil
	if !named || hasUnknownHistory || number > r.issued(v, n, fork, model.InstanceSequence) {
		return nil, isFound
	}
	i := v.Instance(m.ID)
	switch {
	case isPresumedTerminated(i):
		return nil, isFound // it is unknown whether it was to be terminated
	case fork != nil:
		return nil, isFound // the instance with this id is deleted, has another disk, or is on another node
	case i == nil, i.NodeUID == n.UID, i.Status == model.Terminated:
		return i, isOurs
	}
	return i, isElsewhere
}

// issued returns the highest number of a sequence that a machine on this node can have received from the present
// history. A node gets no assignments before its first report to this server process, so until then it has no id that
// was issued after the server's start.
func (r *Area) issued(v View, n *model.Node, fork *model.ServerStart, sequence string) int64 {
	highest := v.Meta().Sequences[sequence]
	if fork != nil && fork.Sequences != nil {
		highest = min(highest, fork.Sequences[sequence])
	}
	if r.start != nil && r.heartbeats.Beats.OwesReport(n.UID) {
		highest = min(highest, r.start.Sequences[sequence])
	}
	return highest
}

// appliedRevisions returns a function that reports whether the node's agent has applied the assignments of a revision of the
// present history.
func (r *Area) appliedRevisions(v View, n *model.Node, in *model.ReportInstancesInput) func(revision int64) bool {
	l := v.Meta().Lineage
	fork := l.Fork(state.ParseLabel(in.Epoch), v.Head().Revision)
	if in.Epoch == "" && len(l.Former) > 0 && r.heartbeats.Beats.OwesReport(n.UID) {
		// An agent that has just started reports no revision. Instances from before the backup that it no longer has
		// ended after the backup. They must not be launched again.
		last := l.Former[len(l.Former)-1]
		return func(revision int64) bool { return revision > 0 && revision <= last.Revision }
	}
	return func(revision int64) bool {
		if in.AppliedRevision < revision {
			return false
		}
		if fork == nil {
			return true
		}
		return fork.Revision > 0 && revision <= fork.Revision
	}
}

// adoptGeneration gives an instance the generation that its node has, if it was restarted after the backup from which the server was restored.
func (r *Area) adoptGeneration(v View, w *Writes, i *model.Instance, m *model.InstanceReportInput) *model.Instance {
	fork := v.Meta().Lineage.Fork(state.ParseLabel(m.Epoch), v.Head().Revision)
	wasRestarted := fork != nil && m.Generation > i.Generation
	if !wasRestarted || i.Status == model.Terminating || i.Status == model.Unknown {
		return i
	}
	next := i.Clone()
	next.Generation, next.Machine, next.DrainUntil = m.Generation, m.Machine, nil
	next.RestartAt, next.Rescue = nil, false
	if m.Status == model.Running || m.Status == model.Provisioning {
		next.Status, next.StatusReason, next.Desired, next.Reserved = model.Provisioning, "", model.WantRunning, true
		next.PID, next.ExitCode, next.EndedAt, next.Output = nil, nil, nil, ""
	}
	w.Assign(next, "its node has restarted it since the backup")
	return next
}

// resolveConflicts gives instances that are not on their node yet another machine name or address if a found machine has
// theirs. It marks them as reported, because they cannot be in the report yet.
func (r *Area) resolveConflicts(
	v View, w *Writes, n *model.Node, found []*model.Instance, reported map[model.InstanceID]bool,
) {
	disks, addresses := map[string]bool{}, map[string]bool{}
	for _, f := range found {
		disks[core.DiskName(f.Machine)], addresses[f.Addr] = true, true
	}
	for i := range v.InstancesOn(n.UID) {
		number, _ := i.ID.Number()
		younger := r.start != nil && r.heartbeats.Beats.OwesReport(n.UID) &&
			number > r.start.Sequences[model.InstanceSequence]
		named := disks[core.DiskName(i.Machine)]
		hasConflict := named || (younger && addresses[i.Addr])
		if i.Status == model.Terminated || !hasConflict {
			continue
		}
		reported[i.ID] = true
		next := i.Clone()
		if named {
			next.Machine = fmt.Sprintf("%s-%.4s-%d", core.DiskName(i.Machine), v.Meta().Epoch, i.Generation)
		}
		if addresses[i.Addr] {
			next.Addr = r.network.FreeAddress(v, n, addresses)
			addresses[next.Addr] = true
		}
		w.Assign(next, "an instance found on its node already uses its container name or address")
	}
}
