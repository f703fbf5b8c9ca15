package nodesync

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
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
		if u := v.Allocation(n.UID); u.ReportIncarnation == in.Incarnation && in.Sequence <= u.ReportSequence {
			remove, accepted = []string{}, nil
			return nil // a newer report has been applied
		}
		var part excerpt
		if accepted, part, err = r.mergeReport(v, n, &in); err != nil {
			return err
		}
		n = reportedNode(v, w, n, &in)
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

// reportedNode updates the images, features and volumes of a node from a report and returns the updated node.
func reportedNode(v View, w *Writes, n *model.Node, in *model.ReportInstancesInput) *model.Node {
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
		if !writtenOff(i) {
			here[core.DiskName(i.Machine)] = i
		}
	}
	reported := map[model.InstanceID]bool{}
	next := v.Meta().Sequences[model.InstanceSequence]
	var found []*model.Instance
	services := r.newFinder(v, w, n, part.instances)
	applied := r.applied(v, n, in)
	for k := range in.Instances {
		m := &in.Instances[k]
		i, known := r.recognised(v, n, here, m)
		switch {
		case known == isFound:
			i = r.foundOn(n, m, model.InstanceIDOf(next+1))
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
			i = renamed(w, r.caughtUp(v, w, i, m), m)
			r.observe(w, n, i, m)
			services.find(i, m)
			services.observe(i, m, applied)
			services.missRemoved(i, m, in)
		}
	}
	if len(found) > 0 {
		r.makeRoom(v, w, n, found, reported)
	}
	there := servicesIn(in)
	for _, i := range part.instances {
		ends := r.endServices(v, w, i,
			func(s *model.Service) bool { return !there[s.ProcessID()] && applied(s.DesiredRevision) })
		expected := applied(i.DesiredRevision) || i.Status == model.Unknown || restarted && core.WasRunning(i)
		if !ends && !reported[i.ID] && expected {
			r.miss(v, w, i)
		}
	}
	return remove
}

// writtenOff reports whether an instance counts as terminated although its termination was not requested: its node was
// forgotten, or no longer had it. If its machine appears again, it is kept.
func writtenOff(i *model.Instance) bool {
	return i != nil && i.Status == model.Terminated && i.Desired != model.WantTerminated
}

func (r *Area) ignore(n *model.Node, m *model.InstanceReportInput, why string) {
	r.Ignored.Add(1)
	r.Logger.Warn("part of a report was ignored", "node", n.ID, "instance", m.ID,
		"generation", m.Generation, "status", m.Status, "reason", why)
}

// foundOn returns an UNKNOWN instance with a new id for a machine that this server did not launch. It is kept until
// an operator decides about it.
func (r *Area) foundOn(n *model.Node, m *model.InstanceReportInput, id model.InstanceID) *model.Instance {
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

// observe updates an instance from the report about its present generation.
func (r *Area) observe(w *Writes, n *model.Node, i *model.Instance, m *model.InstanceReportInput) {
	s := reportedStatus(i, m)
	switch {
	case m.Generation < i.Generation || i.Status == model.Terminating || i.Status == model.Unknown:
		return // the agent has not applied the desired state yet, or an operator has yet to decide about the instance
	case state.IsDetached(i):
		return
	case m.Generation > i.Generation:
		r.ignore(n, m, "its generation is newer than the server's")
		return
	case s == "":
		r.ignore(n, m, "its status is "+string(i.Status)+" here")
		return
	}
	next := i.Clone()
	next.Status = s
	now := state.Stamp(r.Opts.Now())
	switch s {
	case model.Running:
		next.StatusReason, next.PID, next.Reserved, next.DrainUntil = "", m.PID, true, nil
		next.CapabilityMask = m.CapabilityMask
		if n.Labels[model.SimulatedLabel] == "true" {
			next.StatusReason, next.PID = "simulated: it runs no program", nil
		}
		if i.Rescue {
			next.StatusReason = "in rescue mode until its next restart"
		}
		if i.StartedAt == nil || i.Status != model.Running {
			next.StartedAt = &now
		}
	case model.Stopped, model.Failed:
		next.StatusReason, next.PID, next.DrainUntil = m.Reason, nil, nil
		if (i.Status == model.Stopping || i.Status == model.Stopped) && m.ReasonCode == model.BecauseStopped {
			next.StatusReason = i.StatusReason // who stopped it, and why, is more useful
		}
		if state.IsStranded(i) {
			next.StatusReason = i.StatusReason
		}
		next.SetReasonCode(m.ReasonCode)
		next.ExitCode = m.ExitCode
		next.Output = model.Storable(core.HideOutput(r.View(), m.Output, i), model.MaxOutputBytes)
		if i.Status != s {
			next.EndedAt = &now
			fleet.PlanRestart(next, now)
		}
		isSuspended := i.Resumes() && i.Reserved
		next.Reserved = next.RestartAt != nil || isSuspended
	case model.Provisioning:
		next.Reserved, next.StatusReason = true, m.Reason
		next.SetReasonCode(m.ReasonCode)
	case model.Stopping:
		next.Reserved = true
	}
	fleet.NoteRun(next)
	noteUserData(next, m)
	if !sameInstance(i, next) {
		w.Instance(next, changeReason(next))
		volumes.NoteRun(w, i, next)
	}
}

// noteUserData records the first result of the user data. If a boot has ended without one, none will come. instance
// must be a copy.
func noteUserData(instance *model.Instance, report *model.InstanceReportInput) {
	if core.ValueOrZero(instance.UserDataStatus) != model.UserDataPending {
		return
	}
	switch status := core.ValueOrZero(report.UserDataStatus); {
	case status == model.UserDataSucceeded:
		instance.UserDataStatus = &status
	case status == model.UserDataFailed:
		instance.UserDataStatus, instance.UserDataFailedUnit = &status, report.UserDataFailedUnit
	case status == "" && report.Status == model.Running && !instance.Rescue:
		instance.UserDataStatus = nil
	}
}

// reportedStatus returns the status of an instance according to a report. It returns "" when the report is about
// another generation, or when the transition is impossible.
func reportedStatus(i *model.Instance, m *model.InstanceReportInput) model.InstanceStatus {
	if m.Generation != i.Generation || i.Status == model.Terminating || i.Status == model.Unknown {
		return ""
	}
	if i.Status == model.Running && m.Status == model.Provisioning && m.ReasonCode == model.BecauseBooting {
		return model.Provisioning // its node has rebooted, and no service runs until the boot completes
	}
	reported := m.Status
	if m.ReasonCode == model.BecauseRebooted && i.AppPath == "" && i.Status != model.Failed {
		reported = model.Stopped // agents say FAILED, because older servers leave the instance down
	}
	if s := statusOf(i, reported); s != "" && i.Status.MayBecome(s) {
		return s
	}
	return ""
}

// statusOf returns the status that follows from a reported one, or "" when the report is impossible. An instance that
// is STOPPING stays so until it has ended, and is then STOPPED, no matter how it ended.
func statusOf(i *model.Instance, reported model.InstanceStatus) model.InstanceStatus {
	ended := reported == model.Stopped || reported == model.Failed
	switch {
	case i.Status == model.Stopping && ended:
		return model.Stopped
	case i.Status == model.Stopping &&
		(reported == model.Running || reported == model.Provisioning || reported == model.Stopping):
		return model.Stopping
	case i.Status == model.Stopped && ended:
		return model.Stopped
	case (i.Status == model.Stopped || i.Status == model.Failed) && !ended:
		return "" // its capacity was released: only a start brings it back
	case i.Status == model.Running && reported == model.Provisioning:
		return model.Running // it starts again after a reboot of the host
	case ended || reported == model.Running || reported == model.Provisioning || reported == model.Stopping:
		return reported
	}
	return ""
}

func changeReason(i *model.Instance) string {
	if i.StatusReason != "" {
		return i.StatusReason
	}
	if i.Status == model.Running {
		return "its process runs"
	}
	return "reported by its node"
}

func sameInstance(a, b *model.Instance) bool {
	return a.Status == b.Status && a.StatusReason == b.StatusReason && a.Reserved == b.Reserved &&
		a.CapabilityMask == b.CapabilityMask && core.EqualPointees(a.UserDataStatus, b.UserDataStatus) &&
		core.EqualPointees(a.PID, b.PID) && core.EqualPointees(a.ExitCode, b.ExitCode) && a.Output == b.Output
}
