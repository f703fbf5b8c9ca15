package nodesync

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// ReportInstances applies the inventory of a node. Impossible parts are counted and ignored; they do not affect the
// rest. It returns the machines of terminated instances, which the agent must remove.
func (r *Area) ReportInstances(ctx context.Context, in model.ReportInstancesInput) ([]string, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	known, err := r.CallingNode(ctx, r.View(), in.UID, in.Incarnation)
	if err != nil {
		return nil, 0, err
	}
	if err := r.checkHistory(ctx, known, &in); err != nil {
		return nil, 0, err
	}
	var remove []string
	var accepted *inventory
	revision, err := r.MutateAsNode(ctx, known.ID, func(v View, w *Writes) error {
		n, err := r.CallingNode(ctx, v, in.UID, in.Incarnation)
		if err != nil {
			return err
		}
		u := v.Allocation(n.UID)
		isOutdated := u.ReportIncarnation == in.Incarnation && in.Sequence <= u.ReportSequence
		if isOutdated {
			remove, accepted = []string{}, nil
			return nil // a newer report has been applied
		}
		var part excerpt
		if accepted, part, err = r.mergeReport(v, n, &in); err != nil {
			return err
		}
		n = applyNodeReport(v, w, n, &in)
		w.Reported(accepted.mark)
		remove = r.applyReport(v, w, n, part, false)
		for _, p := range r.participants {
			p.ApplyReport(w, n, &in)
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	if accepted != nil && !hasLostHistory(r.View(), &in) {
		accepted.unwanted = remove
		r.inventories.Store(in.UID, accepted)
	}
	r.heartbeats.MarkAlive(in.UID)
	r.heartbeats.Beats.MarkReported(in.UID)
	return remove, revision, nil
}

// applyNodeReport updates the images, features and volumes of a node from a report and returns the updated node.
func applyNodeReport(v View, w *Writes, n *model.Node, in *model.ReportInstancesInput) *model.Node {
	reason := ""
	if images := core.Sorted(in.Images); in.Images != nil && !slices.Equal(images, n.Images) {
		n = n.Clone()
		n.Images, reason = images, "its images changed"
	}
	if features := core.Sorted(in.Features); in.Features != nil && !slices.Equal(features, n.Features) {
		n = n.Clone()
		n.Features, reason = features, "its features changed"
	}
	if in.Volumes != nil {
		if after, news := volumes.ApplyReported(v, n, in.Volumes, in.VolumeDirectories); news {
			n, reason = after, "its volumes changed"
		}
	}
	if reason != "" {
		volumes.WriteNode(v, w, n, reason)
	}
	return n
}

// applyReport updates a node's instances from a report. It matches a machine by its disk, which all generations of an
// instance share, or else by the instance's id. restarted: the agent has just started. If it lacks an instance that
// ran, its state directory is an older copy, and it must not launch the instance with an empty disk.
func (r *Area) applyReport(v View, w *Writes, n *model.Node, part excerpt, restarted bool) (remove []string) {
	in := part.report
	remove = []string{}
	here := map[string]*model.Instance{}
	for _, i := range part.instances {
		if !isPresumedTerminated(i) {
			here[core.DiskName(i.Machine)] = i
		}
	}
	reported := map[model.InstanceID]bool{}
	next := v.Meta().Sequences[model.InstanceSequence]
	var found []*model.Instance
	services := r.newFinder(v, w, n, part.instances)
	applied := r.appliedRevisions(v, n, in)
	for k := range in.Instances {
		m := &in.Instances[k]
		i, known := r.recogniseMachine(v, n, here, m)
		switch {
		case known == isFound:
			i = r.newUnknownInstance(n, m, model.InstanceIDOf(next+1))
			if !restoreFilter(v, w, i, r.recordedFilter(m)) {
				remove = append(remove, m.Machine)
				services.freeIDs(m)
				continue
			}
			next++
			markFormerReplica(v, i)
			found = append(found, i)
			w.Instance(i, "found on a node")
			volumes.NoteInstanceVolumes(w, i)
			services.find(i, m)
		case known == isRejoined:
			rejoin(w, n, i)
		case known == isElsewhere:
			r.ignore(n, m, "it belongs to another node")
		case i == nil || i.Status == model.Terminated:
			remove = append(remove, m.Machine)
			services.freeIDs(m)
		default:
			reported[i.ID] = true
			i = r.adoptGeneration(v, w, i, m)
			i = applyReportedName(w, i, m)
			r.applyInstanceReport(w, n, i, m)
			services.find(i, m)
			services.observe(i, m, applied)
			services.missRemoved(i, m, in)
		}
	}
	if len(found) > 0 {
		r.resolveConflicts(v, w, n, found, reported)
	}
	there := servicesIn(in)
	isGone := func(s *model.Service) bool {
		return !there[s.ProcessID()] && applied(s.DesiredRevision)
	}
	for _, i := range part.instances {
		isTerminating := r.completeRemovals(v, w, i, isGone)
		ranBeforeRestart := restarted && core.WasRunning(i)
		isExpected := applied(i.DesiredRevision) || i.Status == model.Unknown || ranBeforeRestart
		if isExpected && !isTerminating && !reported[i.ID] {
			r.markMissing(v, w, i)
		}
	}
	return remove
}

// isPresumedTerminated reports whether an instance counts as terminated although its termination was not requested: its node was
// forgotten, or no longer had it. If its machine appears again, it is kept.
func isPresumedTerminated(i *model.Instance) bool {
	return i != nil && i.Status == model.Terminated && i.Desired != model.WantTerminated
}

// ignore counts and logs an impossible part of a report.
func (r *Area) ignore(n *model.Node, m *model.InstanceReportInput, why string) {
	r.Ignored.Add(1)
	r.Logger.Warn("part of a report was ignored", "node", n.ID, "instance", m.ID,
		"generation", m.Generation, "status", m.Status, "reason", why)
}

// newUnknownInstance returns an UNKNOWN instance with a new id for a machine that this server did not launch. It is kept until
// an operator decides about it.
func (r *Area) newUnknownInstance(n *model.Node, m *model.InstanceReportInput, id model.InstanceID) *model.Instance {
	reservation := r.recordedReservation(m)
	return &model.Instance{
		ID: id, Name: reportedName(m), NodeUID: n.UID, Machine: m.Machine, AppPath: r.recordedApp(m),
		Type: model.TypeFor(m.CPULimit, m.MemLimitMB), CPULimit: m.CPULimit, MemLimitMB: m.MemLimitMB,
		CPUReservation: reservation.CPUPercent, MemReservationMB: reservation.MemoryMB,
		BaseImage: m.BaseImage, ImageDigest: m.ImageDigest, Root: rootOf(m),
		AddedCapabilities: m.AddedCapabilities, CapabilityMask: m.CapabilityMask, UserNamespace: m.UserNamespace,
		Command: []string{}, EnvNames: []string{}, Labels: model.Map{}, NodeSelector: model.Map{},
		Volumes: append([]model.VolumeMount{}, m.Volumes...), DiskLimitMB: m.DiskLimitMB, Env: model.Map{},
		Status:       model.Unknown,
		StatusReason: "found on node " + string(n.ID) + "; this server did not launch it: adopt or terminate it",
		Desired:      model.WantRunning, Generation: m.Generation, Addr: m.Addr, PID: m.PID,
		Reserved: m.Status != model.Stopped && m.Status != model.Failed, CreatedAt: state.Stamp(r.Opts.Now()),
	}
}

// markFormerReplica replaces the advice to adopt a found instance if it was a replica of an existing app. An adopted
// replica gets no traffic of the app, and still keeps its successor from the volumes.
func markFormerReplica(v View, i *model.Instance) {
	if i.AppPath == "" {
		return
	}
	if a := v.AppAt(i.AppPath); a != nil && claims.IsReplicaName(a, i.Name) {
		i.StatusReason = "a previous replica of " + i.AppPath + ": terminate it to let the app take over"
		i.SetReasonCode(model.BecauseFormerReplica)
	}
}
