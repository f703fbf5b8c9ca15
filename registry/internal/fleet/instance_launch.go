package fleet

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// LaunchInstance creates an instance and places it on a node. If no node fits and Queue is set, the instance waits for
// one. It returns after the commit; the node provisions the instance afterwards. A repeated requestId returns the
// instance that it created, in its present state.
func (r *Area) LaunchInstance(ctx context.Context, in model.LaunchInstanceInput) (*model.Instance, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	request := r.NewRequest(model.PrincipalOf(ctx), in.RequestID, in)
	if err := checkQueueScope(ctx, in.Queue, in.NodeID); err != nil {
		return nil, 0, err
	}
	domains, err := hosts.PrepareForInstance(ctx, r.View(), in.Hosts, nil)
	if err != nil {
		return nil, 0, err
	}
	existing, _ := existingInstance(r.ViewFor(ctx), &in) // the mutation looks again, and returns the error
	earlier, err := request.EarlierResult(r.View())
	needsImage := err == nil && earlier == "" && existing == nil
	if needsImage {
		if err := r.catalog.ProvideImage(ctx, &in); err != nil {
			return nil, 0, err
		}
	}
	var out *model.Instance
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
		if out, err = r.prepareInstance(v, &in, nil); err != nil {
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

// checkQueueScope refuses to queue an instance that could be placed on a node outside the caller's scope.
func checkQueueScope(ctx context.Context, queue bool, nodeID *string) error {
	if queue && nodeID == nil && !state.ScopeOf(ctx).All() {
		return model.InvalidField("nodeId",
			"a key that is limited to some nodes cannot queue an instance for any node; specify a node, or omit queue")
	}
	return nil
}

// prepareInstance returns a new instance that is placed on a node or queued, and stores nothing. service is the service to deploy into it, or nil.
func (r *Area) prepareInstance(v View, in *model.LaunchInstanceInput, service *model.Service) (*model.Instance, error) {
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
	if waiting := core.Count(v.InstancesIn(model.Pending)); waiting >= r.Opts.MaxPending {
		return nil, &model.Error{
			Code: model.Limit,
			Message: fmt.Sprintf("%d instances already wait for a node: add nodes, "+
				"or terminate some of these instances", waiting),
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
		Entrypoint: slices.Clone(in.Entrypoint), UserNamespace: in.HasUserNamespace(), Nesting: in.Nesting,
		RestartWhen: in.Restart, StopGrace: in.StopGrace, Protected: in.Protected,
	}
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
