package nodesync

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// restoredHolds is the minimum duration of the condition RESTORED.
const restoredHolds = time.Hour

// checkHistory begins a new epoch when a report proves that the database was restored from a backup. Reports can do
// this only once per start of the server, which limits the harm of a stolen node key.
func (r *Area) checkHistory(ctx context.Context, n *model.Node, in *model.ReportInstancesInput) error {
	if r.Commits.Began.Load() {
		return nil
	}
	m, labels := r.View().Meta(), labelsOf(in)
	why, fork := r.evidence(m, n.UID, in, labels)
	epochs := 1
	for _, label := range labels {
		behind := m.Lineage.EpochsBehind(label)
		if behind > 0 && why == "" {
			why, fork = "another restore came before this one, so ids were raised again", m.Lineage.LastRestore()
		}
		epochs = max(epochs, behind)
	}
	if why == "" {
		return nil
	}
	reason := fmt.Sprintf("node %s reports that %s", n.ID, why)
	return r.Commits.BeginEpoch(ctx, state.Restore{Reason: reason, Fork: fork, Epochs: epochs})
}

// labelsOf returns the labels of a report and of its machines.
func labelsOf(in *model.ReportInstancesInput) []state.Label {
	labels := append(make([]state.Label, 0, 1+len(in.Instances)), state.ParseLabel(in.Epoch))
	for k := range in.Instances {
		labels = append(labels, state.ParseLabel(in.Instances[k].Epoch))
	}
	return labels
}

// evidence returns why a report proves that changes were lost since the present epoch began, and where the lost history
// departed. It returns "" when the report proves nothing.
func (r *Area) evidence(
	m *state.Meta, uid model.NodeUID, in *model.ReportInstancesInput, labels []state.Label,
) (why string, fork *model.ServerStart) {
	for _, label := range labels {
		if why, fork = m.Lineage.Restored(label, m.Head.Revision); why != "" {
			return why, fork
		}
	}
	// An agent may report only a revision. It receives none before its first report to this server process.
	if start := r.start; start != nil && in.Epoch == m.Epoch && in.AppliedRevision > start.Revision &&
		r.heartbeats.Beats.OwesReport(uid) {
		return fmt.Sprintf("it has applied revision %d, and the server started at revision %d", in.AppliedRevision,
			start.Revision), start
	}
	return "", nil
}

// SettleRestore completes a new epoch before the server answers in it. It cancels orders to delete volumes, because a
// newer volume may have the same name, and drains, because an operator may have cancelled them since. It sets the
// condition RESTORED.
func (r *Area) SettleRestore(ctx context.Context) error {
	v := r.View()
	m := v.Meta()
	if len(m.Lineage.Former) == 0 || toldOfRestore(v) {
		return nil
	}
	last := m.Lineage.Former[len(m.Lineage.Former)-1]
	return r.Commits.CommitNow(ctx, base.SystemActor, func(v View, w *Writes) error {
		for n := range v.Nodes() {
			if len(n.RemovingVolumes) > 0 {
				n = n.Clone()
				n.RemovingVolumes = nil
				w.AssignNode(n, "the database was restored: removals of volumes were cancelled; request them again")
			}
			if n.Live() && n.Drain != nil && n.Drain.Done == nil {
				n = n.Clone()
				n.Drain = nil
				w.Node(n, "the database was restored: its drain was cancelled; drain it again, or uncordon it")
			}
		}
		r.endEphemeralAfterRestore(v, w, last.Revision)
		w.Condition(&model.Condition{
			Name: model.Restored, Status: model.Holds, Since: state.Stamp(r.Opts.Now()),
			Reason: fmt.Sprintf("the database was restored to revision %d (%s)",
				last.Revision, last.Reason),
		})
		return nil
	})
}

// toldOfRestore reports whether the condition RESTORED refers to the present epoch.
func toldOfRestore(v View) bool {
	c, m := v.Condition(model.Restored), v.Meta()
	for _, s := range m.Lineage.Starts {
		if s.Epoch == m.Epoch {
			return c != nil && c.Revision > s.Revision
		}
	}
	return true // the epoch began too long ago to be recorded
}

// restoreIsOver reports whether the condition RESTORED can end.
func (r *Area) restoreIsOver(v View, now time.Time) bool {
	c := v.Condition(model.Restored)
	if c == nil || c.Status != model.Holds || now.Sub(c.Since) < restoredHolds {
		return false
	}
	for range v.InstancesIn(model.Unknown) {
		return false
	}
	for s := range v.Services() {
		if s.Status == model.ServiceUnknown {
			return false
		}
	}
	for n := range v.LiveNodes() {
		if r.heartbeats.Beats.OwesReport(n.UID) {
			return false
		}
	}
	return true
}

// ClearRestored ends the condition RESTORED when nothing is left to decide.
func (r *Area) ClearRestored(v View, w *Writes, now time.Time) {
	if r.restoreIsOver(v, now) {
		w.Condition(&model.Condition{
			Name:   model.Restored,
			Status: model.Clear,
			Since:  state.Stamp(now),
			Reason: "every node has reported, and no instance or service is UNKNOWN",
		})
	}
}
