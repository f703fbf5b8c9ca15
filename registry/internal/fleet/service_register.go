package fleet

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// RegisterService adds a process that already runs in an instance or elsewhere as a service. It is checked and
// published like a deployed service, but never started or stopped. checkEntries validates the discovery entries of an external service, and of one that a NODE key registers.
func (r *Area) RegisterService(
	ctx context.Context, in model.RegisterServiceInput, checkEntries func(View, *model.Service) error,
) (*model.Service, int64, error) {
	if err := requireRoleToRegister(ctx, &in); err != nil {
		return nil, 0, err
	}
	complete, err := r.completeRegistration(&in)
	if err != nil {
		return nil, 0, err
	}
	return r.createService(ctx, in.RequestID, in, func(v View, w *Writes) (*model.Service, error) {
		s := r.NewService(v, complete)
		s.Announced, s.RemoveAfter = true, in.RemoveAfter
		if in.IsExternal() {
			change := externalChange{area: r, input: &in, checkEntries: checkEntries}
			return change.register(ctx, v, w, s)
		}
		existing, err := existingRegistration(v, &in)
		if err != nil {
			return nil, err
		}
		if existing != nil {
			return existing, RequireOwnService(ctx, v, existing)
		}
		i, err := findHostInstance(v, in.InstanceID, s)
		if err != nil {
			return nil, err
		}
		if err := admitCheckSecrets(ctx, v, i.ID, s.Checks); err != nil {
			return nil, err
		}
		if model.PrincipalOf(ctx).Role != model.NodeAgent {
			return s, r.storeNewService(v, w, s, i)
		}
		v.Scope = state.Scope{} // the key sees no apps, but must respect their names and ports
		if err := setRegistrant(ctx, v, s, i); err != nil {
			return nil, err
		}
		if err := r.AttachService(v, s, i); err != nil {
			return nil, err
		}
		if err := checkEntries(v, s); err != nil {
			return nil, err
		}
		w.AssignService(s, "registered by its node")
		return s, nil
	})
}

// completeRegistration validates the settings of a registered service, and returns them with complete ports.
func (r *Area) completeRegistration(in *model.RegisterServiceInput) (*model.DeployServiceInput, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	if err := r.CheckTTLs(in.RegisterWhenStable); err != nil {
		return nil, err
	}
	return in.Service()
}

// setRegistrant records the caller's NODE key in a service, if that key may register it.
func setRegistrant(ctx context.Context, v View, s *model.Service, i *model.Instance) error {
	if err := requireOwnInstance(ctx, v, i); err != nil {
		return err
	}
	if core.FindApp(v, model.AppID(s.Name)) != nil {
		return model.Errorf(model.Forbidden, "%s is the name of an app: give the service another name", s.Name)
	}
	p := model.PrincipalOf(ctx)
	s.Registrant = &model.Registrant{Key: p.Key, Addr: p.Addr}
	return nil
}

// nameTakenError returns the error for a second service with the name of another in the same instance.
func nameTakenError(other *model.Service) error {
	advice := "remove that service"
	if other.Announced {
		advice = "change that service with muster service update " + string(other.ID)
	}
	return model.Errorf(model.AlreadyExists, "instance %s already has a service named %s, %s: choose another name, or %s",
		other.InstanceID, other.Name, other.ID, advice)
}

// requireOwnInstance refuses an instance that is not on the node of a NODE key. The key's scope alone would also admit
// those that wait for the node, and those of another node with the same name.
func requireOwnInstance(ctx context.Context, v View, i *model.Instance) error {
	n := v.NodeByUID(state.NodeOf(i))
	if n == nil {
		return model.Errorf(model.Conflict, "the instance is on no node yet: wait until it is assigned")
	}
	return core.RequireOwnNode(ctx, n.ID, n.UID)
}

// RequireOwnService returns FORBIDDEN for a NODE key, unless its node has registered the service.
func RequireOwnService(ctx context.Context, v View, s *model.Service) error {
	p := model.PrincipalOf(ctx)
	if p.Role != model.NodeAgent {
		return nil
	}
	// A service that was found on a node can claim any registrant, and its removal may terminate its instance.
	if !s.RegisteredByNode() || s.OwnsInstance {
		return model.Errorf(model.Forbidden,
			"the key %s (%s) may change only services that its node has registered: use an OPERATOR key for %s",
			p.Key, p.Name, s.ID)
	}
	return requireOwnInstance(ctx, v, v.AnyInstance(s.InstanceID))
}
