package fleet

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// Instance returns the instance, or nil when there is none.
func (r *Area) Instance(scope state.Scope, id model.InstanceID) *model.Instance {
	return r.ViewOf(scope).Instance(id)
}

// Instances returns a page of the instances in order of their number.
func (r *Area) Instances(
	scope state.Scope, f *model.InstanceFilter, page model.PageInput,
) (*model.InstanceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	v := r.ViewOf(scope)
	f, err = ResolveInstanceFilter(v, f)
	if err != nil {
		return nil, err
	}
	all := listedInstances(v, f, v.Instances())
	c := &model.InstanceConnection{Edges: []*model.InstanceEdge{}, Count: func() int { return core.Count(all) }}
	add := func(cursor string, i *model.Instance) {
		c.Edges = append(c.Edges, &model.InstanceEdge{Cursor: cursor, Node: i})
	}
	if page.OrderBy != nil {
		c.PageInfo, err = core.TakeOrderedPage(model.KindInstance, all, page, add)
		return c, err
	}
	after, err := core.ParseCursor(page.After, naming.IsInstanceID)
	if err != nil {
		return nil, err
	}
	id := model.InstanceID(after)
	rest := state.Where(listedInstances(v, f, v.InstancesFrom(id)), func(i *model.Instance) bool {
		return after == "" || slices.Compare(state.InstanceNumber(i.ID), state.InstanceNumber(id)) > 0
	})
	key := func(i *model.Instance) string { return string(i.ID) }
	taken, info := core.TakePage(rest, limit, after, key)
	for _, i := range taken {
		add(core.EdgeCursor(key(i)), i)
	}
	c.PageInfo = info
	return c, nil
}

// listedInstances walks the instances that match a resolved filter. It reads candidates only if no index fits.
func listedInstances(v View, f *model.InstanceFilter, candidates iter.Seq[*model.Instance]) iter.Seq[*model.Instance] {
	if f != nil && f.NodeUID != "" {
		candidates = v.InstancesOn(f.NodeUID)
	} else if f != nil && f.Name != nil && !naming.IsInstanceID(*f.Name) {
		candidates = v.InstancesNamed(*f.Name)
	}
	ofProject := f != nil && f.Project != nil
	return state.Where(candidates, func(i *model.Instance) bool {
		return f.Matches(i) && (ofProject || !state.IsOfTestRestore(v, i.AppPath))
	})
}

// ResolveInstanceFilter replaces the node id of a filter by the node's uid.
func ResolveInstanceFilter(v View, f *model.InstanceFilter) (*model.InstanceFilter, error) {
	if f == nil || f.NodeID == nil && f.Project == nil {
		return f, nil
	}
	uid, err := core.ResolveNodeUID(v, f.NodeID)
	if err != nil {
		return nil, err
	}
	resolved := *f
	resolved.NodeUID = cmp.Or(uid, f.NodeUID)
	if f.Project != nil {
		project := model.ProjectName(*f.Project)
		resolved.InProject = func(i *model.Instance) bool { return project != "" && ProjectOfInstance(v, i) == project }
	}
	return &resolved, nil
}

// LaunchInstance creates an instance and places it on a node. If no node fits and Queue is set, the instance waits for
// one. It returns after the commit; the node provisions the instance afterwards. A repeated requestId returns the
// instance that it created, in its present state.
func (r *Area) LaunchInstance(ctx context.Context, in model.LaunchInstanceInput) (*model.Instance, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	request := r.NewRequest(model.PrincipalOf(ctx), in.RequestID, in)
	var out *model.Instance
	if in.Queue && in.NodeID == nil && !state.ScopeOf(ctx).All() {
		return nil, 0, model.InvalidField("nodeId",
			"a key that is limited to some nodes cannot queue an instance for any node; specify a node, or omit queue")
	}
	domains, err := hosts.PrepareForInstance(ctx, r.View(), in.Hosts, nil)
	if err != nil {
		return nil, 0, err
	}
	existing, _ := existingInstance(r.ViewFor(ctx), &in) // the mutation looks again, and returns the error
	if earlier, err := request.EarlierResult(r.View()); earlier == "" && err == nil && existing == nil {
		if err := r.catalog.ProvideImage(ctx, &in); err != nil {
			return nil, 0, err
		}
	}
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = state.ScopeOf(ctx)
		earlier, err := request.EarlierResult(v)
		if err != nil {
			return err
		}
		if earlier != "" {
			if out = v.Instance(model.InstanceID(earlier)); out == nil {
				return model.Errorf(model.NotFound,
					"the instance %s that this requestId launched was terminated a while ago: use a new requestId",
					earlier)
			}
			return nil
		}
		if out, err = existingInstance(v, &in); err != nil {
			return err
		}
		if out != nil {
			request.Record(w, string(out.ID))
			return nil
		}
		if out, err = r.launch(v, &in, nil); err != nil {
			return err
		}
		if err := catalog.SealFirstBoot(w, out, &in); err != nil {
			return err
		}
		if out.Status == model.Pending {
			w.Instance(out, out.StatusReason)
		} else {
			w.Assign(out, "launched")
		}
		r.noteVolumes(w, out)
		request.Record(w, string(out.ID))
		return domains.Apply(v, w, out)
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// launch returns a new instance, placed or waiting. service is the service to deploy into it, or nil.
func (r *Area) launch(v View, in *model.LaunchInstanceInput, service *model.Service) (*model.Instance, error) {
	i := r.NewInstance(v, in)
	if in.NodeID != nil {
		n := v.LiveNode(*in.NodeID)
		if n == nil {
			return nil, &model.Error{
				Code:    model.NotFound,
				Field:   "nodeId",
				Message: core.NodeNotFound(*in.NodeID).Message,
			}
		}
		i.PinnedNode = n.UID
	}
	if err := addRoot(v, i, in); err != nil {
		return nil, err
	}
	if err := checkNesting(v, i); err != nil {
		return nil, err
	}
	if err := volumes.CheckExclusiveRoots(v, i); err != nil {
		return nil, err
	}
	if err := r.catalog.ApplyImage(v, i, in, service); err != nil {
		return nil, err
	}
	verdict := r.PlaceInstance(v, i, service)
	switch {
	case verdict.Node != nil:
		return i, nil
	case !in.Queue || verdict.Never:
		return nil, NoCapacityError(i, verdict)
	}
	if n := core.Count(v.InstancesIn(model.Pending)); n >= r.Opts.MaxPending {
		return nil, &model.Error{
			Code: model.Limit,
			Message: fmt.Sprintf("%d instances already wait for a node: add nodes, "+
				"or terminate some of these instances", n),
			Details: map[string]any{"limit": "max-pending"},
		}
	}
	i.Status, i.StatusReason = model.Pending, "no node fits yet"
	return i, nil
}

// NewInstance returns an instance for an input, without a node.
func (r *Area) NewInstance(v View, in *model.LaunchInstanceInput) *model.Instance {
	size := in.Size()
	now := state.Stamp(r.Opts.Now())
	i := &model.Instance{
		ID: model.InstanceIDOf(v.Meta().Sequences[model.InstanceSequence] + 1), Name: in.Name,
		Type: size.Type, CPULimit: size.CPULimit, MemLimitMB: size.MemLimitMB, BaseImage: in.Image,
		Command: slices.Clone(in.Command), EnvNames: model.EnvNamesOf(in.Env), Env: core.OrEmpty(in.Env),
		Labels: core.OrEmpty(in.Labels), NodeSelector: core.OrEmpty(in.NodeSelector),
		Volumes: append([]model.VolumeMount{}, in.Volumes...), DiskLimitMB: in.DiskLimitMB,
		Desired: model.WantRunning, CreatedAt: now,
	}
	i.Entrypoint = slices.Clone(in.Entrypoint)
	i.UserNamespace, i.Nesting = in.HasUserNamespace(), in.Nesting
	i.RestartWhen, i.StopGrace, i.Protected = in.Restart, in.StopGrace, in.Protected
	if len(in.SSHKeys) > 0 || in.UserData != "" {
		i.FirstBoot = &model.FirstBoot{SSHKeys: in.SSHKeys} // for placement; catalog.SealFirstBoot completes it
	}
	if added, _ := model.ParseCapabilities("capabilities", in.Capabilities); added != 0 { // validated
		i.AddedCapabilities = added.Names()
	}
	if i.Name == "" {
		i.Name = string(i.ID)
	}
	if i.Command == nil {
		i.Command = []string{}
	}
	if i.EnvNames == nil {
		i.EnvNames = []string{}
	}
	if in.QueueTimeout != nil {
		deadline := now.Add(*in.QueueTimeout)
		i.QueueDeadline = &deadline
	}
	return i
}

// StartInstance starts an instance that was stopped or has failed, on its node and with a new generation. It changes
// nothing if the instance runs.
func (r *Area) StartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning, model.Pending:
			return i, nil
		case model.Stopped, model.Failed:
			return r.begin(v, w, i, "a start was requested")
		}
		return nil, refused(i, "started")
	})
}

// RestartInstance stops an instance and starts it with a new generation.
func (r *Area) RestartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning, model.Stopped, model.Failed:
			return r.begin(v, w, i, "a restart was requested")
		}
		return nil, refused(i, "restarted")
	})
}

// begin starts a new generation of an instance on its node.
func (r *Area) begin(v View, w *Writes, i *model.Instance, reason string) (*model.Instance, error) {
	next, err := r.nextGeneration(v, i)
	if err != nil {
		return nil, err
	}
	w.Assign(next, r.draining(reason, next.DrainUntil))
	return next, nil
}

// nextGeneration returns an instance as it is at its next start. NO_CAPACITY: it had released its capacity, and no
// longer fits.
func (r *Area) nextGeneration(v View, i *model.Instance) (*model.Instance, error) {
	if i.NodeUID == "" {
		return nil, model.Errorf(model.Conflict,
			"instance %s was never placed on a node: terminate it and launch a new one", i.ID)
	}
	if i.ReasonCode() == model.BecauseLeaseExpired && i.Lease == 0 { // it was adopted after a restore
		return nil, model.Errorf(model.Conflict,
			"instance %s was a replica of an exclusive app, which replaces it: terminate it", i.ID)
	}
	if err := checkRootStart(v, i); err != nil {
		return nil, err
	}
	next := i.Clone()
	applyNextSize(next)
	if !i.Reserved {
		again := RequestedSize(next)
		again.Pinned, again.Selector, again.Mounts.Homes = i.NodeUID, nil, volumes.HomeNodes(v, i)
		again.Reserved = claims.ReservedRoom(v, i)
		isReturning := core.ReplicaIn(v, i) != nil || i.Resumes()
		again.DespiteCordon = isReturning && TakesReplicasBack(v.NodeByUID(i.NodeUID))
		if verdict := r.ChooseNode(v, again); verdict.Node == nil {
			return nil, NoCapacityError(next, verdict)
		}
	}
	if err := r.network.RenewAddress(v, next); err != nil {
		return nil, err
	}
	next.DrainUntil = r.drainInstance(v, i)
	next.Generation++
	next.Machine = core.MachineName(v, next)
	if next.Root != nil {
		attach(v, next)
	}
	next.Status, next.StatusReason, next.Desired, next.Reserved = model.Provisioning, "", model.WantRunning, true
	next.PID, next.ExitCode, next.StartedAt, next.EndedAt, next.Output = nil, nil, nil, nil, ""
	next.RestartAt, next.Restarts, next.Rescue = nil, 0, false
	next.DetachedVolumes = nil
	return next, nil
}

// StopInstance stops an instance, which keeps its id and its disk. If it has ended already, only its desired state
// changes.
func (r *Area) StopInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		switch i.Status {
		case model.Running, model.Provisioning:
		case model.Stopping, model.Stopped, model.Failed:
			if i.Desired == model.WantStopped && !i.Resumes() {
				return i, nil
			}
		default:
			return nil, refused(i, "stopped")
		}
		return r.stop(v, w, i, "a stop was requested"), nil
	})
}

// stop orders a node to stop an instance after its services have drained.
func (r *Area) stop(v View, w *Writes, i *model.Instance, reason string) *model.Instance {
	next := i.Clone()
	next.Desired, next.DrainUntil = model.WantStopped, r.drainInstance(v, i)
	cancelStart(next)
	reason = r.draining(reason, next.DrainUntil)
	if i.Status == model.Running || i.Status == model.Provisioning {
		next.Status, next.StatusReason = model.Stopping, reason
	}
	w.Assign(next, reason)
	return next
}

// TerminateInstance deletes an instance and its disk, but no root volume. The instance is TERMINATING until its node
// confirms that nothing of it is left.
func (r *Area) TerminateInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		if err := checkUnprotected(i); err != nil {
			return nil, err
		}
		if state.IsPendingClone(i) {
			return nil, claims.OfClone(v, i).Refusal()
		}
		if err := hosts.CheckTermination(v, i); err != nil {
			return nil, err
		}
		return r.BeginTermination(v, w, i, "termination was requested"), nil
	})
}

// BeginTermination deletes an instance, unless its termination has begun.
func (r *Area) BeginTermination(v View, w *Writes, i *model.Instance, reason string) *model.Instance {
	if i.Status == model.Terminating || i.Status == model.Terminated {
		return i
	}
	if state.IsPersistent(i) {
		volumes.NoteRootMounts(w, i, r.Opts.Now())
	}
	next := i.Clone()
	next.Desired = model.WantTerminated
	cancelStart(next)
	n := v.NodeByUID(i.NodeUID)
	if n == nil || !n.Live() {
		r.heartbeats.MarkTerminated(next, reason)
		w.Instance(next, next.StatusReason)
		return next
	}
	next.DrainUntil = r.drainInstance(v, i)
	next.Status, next.StatusReason = model.Terminating, r.draining(reason, next.DrainUntil)
	w.Assign(next, next.StatusReason)
	return next
}

// AdoptInstance takes an UNKNOWN instance and its services under management. It is then treated like an instance that
// was launched here, and keeps running or stays stopped as it was found. For a managed instance, it adopts the UNKNOWN
// services in it.
func (r *Area) AdoptInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.changeInstance(ctx, id, func(v View, w *Writes, i *model.Instance) (*model.Instance, error) {
		if i.Status != model.Unknown {
			if some, err := r.adoptServices(v, w, i); some || err != nil {
				return i, err
			}
			return nil, model.Errorf(model.Conflict,
				"instance %s is %s: only UNKNOWN instances can be adopted", i.ID, i.Status)
		}
		next := i.Clone()
		next.Status, next.StatusReason, next.Desired = model.Running, "adopted", model.WantRunning
		if !i.Reserved {
			next.Status, next.Desired = model.Stopped, model.WantStopped
		}
		w.Assign(next, "adopted")
		_, err := r.adoptServices(v, w, next)
		return next, err
	})
}

// changeInstance runs a mutation of one instance in the caller's scope.
func (r *Area) changeInstance(
	ctx context.Context, id model.InstanceID, change func(View, *Writes, *model.Instance) (*model.Instance, error),
) (*model.Instance, int64, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return nil, 0, err
	}
	var out *model.Instance
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = state.ScopeOf(ctx)
		id, err := core.ResolveInstanceID(v, id)
		if err != nil {
			return err
		}
		i := v.Instance(id)
		if i == nil {
			return core.InstanceNotFound(id)
		}
		out, err = change(v, w, i)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

func refused(i *model.Instance, verb string) *model.Error {
	advice := fmt.Sprintf("muster why %s shows what it waits for", i.ID)
	switch i.Status {
	case model.Unknown:
		advice = fmt.Sprintf("run muster instance adopt %s first", i.ID)
		if i.ReasonCode() == model.BecauseFormerReplica {
			advice = fmt.Sprintf("run muster instance terminate %s to let its app take over", i.ID)
		}
	case model.Lost:
		if i.Root != nil {
			advice = fmt.Sprintf("wait for its node, or run muster instance recover %s", i.ID)
		}
	case model.Terminating, model.Terminated:
		advice = "launch a new one"
	}
	return model.Errorf(model.Conflict, "instance %s is %s and cannot be %s: %s", i.ID, i.Status, verb, advice)
}
