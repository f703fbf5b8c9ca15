package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// DeployService creates a service in an existing instance, or in a new instance that it launches. It returns after the
// commit; the node deploys the service afterwards. A repeated requestId returns the service that it created, in its
// present state.
func (r *Area) DeployService(ctx context.Context, in model.DeployServiceInput) (*model.Service, int64, error) {
	if err := in.Validate(); err != nil {
		return nil, 0, err
	}
	if err := r.CheckTTLs(in.RegisterWhenStable); err != nil {
		return nil, 0, err
	}
	if err := checkQueueScope(ctx, in.Queue, in.NodeID); err != nil {
		return nil, 0, err
	}
	earlier, err := r.NewRequest(model.PrincipalOf(ctx), in.RequestID, in).EarlierResult(r.View())
	if earlier == "" && err == nil {
		if err := r.catalog.ProvideImage(ctx, new(in.Launch())); err != nil {
			return nil, 0, err
		}
	}
	requested := in
	if err := r.catalog.IdentifyStoredMounts(ctx, nil, &in.Runtime); err != nil {
		return nil, 0, err
	}
	noUpload := cmp.Or(r.catalog.RetainUpload(in.DeployURL), r.catalog.RetainMountedFiles(in.Runtime.StoredMounts()))
	return r.createService(ctx, in.RequestID, requested, func(v View, w *Writes) (*model.Service, error) {
		if existing, err := existingDeployment(v, &in); existing != nil || err != nil {
			return existing, err
		}
		if noUpload != nil { // only here, because a repeated requestId needs no upload
			return nil, noUpload
		}
		if err := admitCheckSecrets(ctx, v, core.ValueOrZero(in.InstanceID), in.Checks); err != nil {
			return nil, err
		}
		if in.InstanceID == nil {
			return r.deployWithInstance(v, w, &in)
		}
		complete, err := in.WithImage(nil)
		if err != nil {
			return nil, err
		}
		s := r.NewService(v, &complete)
		i, err := findHostInstance(v, *in.InstanceID, s)
		if err != nil {
			return nil, err
		}
		return s, r.storeNewService(v, w, s, i)
	})
}

// deployWithInstance creates a service and the instance for it.
func (r *Area) deployWithInstance(v View, w *Writes, in *model.DeployServiceInput) (*model.Service, error) {
	launch := in.Launch()
	if err := launch.Validate(); err != nil {
		return nil, err
	}
	image := r.catalog.FindImage(v, launch.Image)
	complete, err := in.WithImage(image)
	if err != nil && image == nil {
		err = cmp.Or(catalog.CheckImage(v, &launch), err) // a mistyped image explains the missing settings
	}
	if err != nil {
		return nil, err
	}
	if err := catalog.ResolveSecrets(v, model.DefaultProject, &complete.Runtime, in.Env); err != nil {
		return nil, err
	}
	if complete.Runtime.Secrets, err = catalog.SealSecrets(v, w, nil, in.Runtime.Secrets); err != nil {
		return nil, err
	}
	s := r.NewService(v, &complete)
	s.OwnsInstance = true
	i, err := r.prepareInstance(v, &launch, s)
	if err != nil {
		return nil, err
	}
	if i.Status == model.Pending {
		w.Instance(i, i.StatusReason)
	} else {
		w.Assign(i, "launched for the service "+s.Name)
	}
	return s, r.storeNewService(v, w, s, i)
}

// createService creates a service, at most once per requestId.
func (r *Area) createService(
	ctx context.Context, requestID string, input any, create func(View, *Writes) (*model.Service, error),
) (*model.Service, int64, error) {
	request := r.NewRequest(model.PrincipalOf(ctx), requestID, input)
	var out *model.Service
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = registrationScope(ctx)
		earlier, err := request.EarlierResult(v)
		if err != nil {
			return err
		}
		if earlier != "" {
			if out = v.Service(model.ServiceID(earlier)); out == nil {
				return model.Errorf(model.NotFound,
					"the service %s that this requestId created was removed a while ago: use a new requestId", earlier)
			}
			return nil
		}
		if out, err = create(v, w); err != nil {
			return err
		}
		request.Record(w, string(out.ID))
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// NewService returns a service for an input, without an instance.
func (r *Area) NewService(v View, in *model.DeployServiceInput) *model.Service {
	s := &model.Service{
		ID: model.ServiceIDOf(v.Meta().Sequences[model.ServiceSequence] + 1), Name: in.Name,
		DeployURL: in.DeployURL, SHA256: strings.ToLower(in.SHA256), Command: slices.Clone(in.Command),
		EnvNames: model.EnvNamesOf(in.Env), Env: core.OrEmpty(in.Env),
		User: in.User, Dir: in.Dir, Port: in.Port, Publish: in.Publish, StopSignal: in.StopSignal,
		RegisterWhenStable: withDefaultPriority(in.RegisterWhenStable),
		StableFor:          in.StableFor, RequireReachable: in.RequireReachable,
		Restart: model.RestartPolicy{}.WithDefaults(), Status: model.ServicePending, Health: model.HealthUnknown,
		Desired: model.WantRunning, Generation: 1, CreatedAt: state.Stamp(r.Opts.Now()),
		Checks: []model.Check{}, CheckResults: []model.CheckResult{},
		Runtime: in.Runtime,
	}
	if in.Restart != nil {
		s.Restart = in.Restart.WithDefaults()
	}
	if s.Runtime.StopGrace != nil || len(s.Runtime.PreStop) > 0 {
		s.StopSignal = cmp.Or(s.StopSignal, "SIGTERM") // without one, a removal kills the process
	}
	s.DrainFor = model.DefaultDrainFor
	if in.DrainFor != nil {
		s.DrainFor = *in.DrainFor
	}
	for _, c := range in.Checks {
		s.Checks = append(s.Checks, c.WithDefaults())
	}
	if s.Command == nil {
		s.Command = []string{}
	}
	if s.EnvNames == nil {
		s.EnvNames = []string{}
	}
	if s.RegisterWhenStable == nil {
		s.RegisterWhenStable = []model.RegistrationSpec{}
	}
	return s
}

// findHostInstance returns the instance for a new or updated service, or the reason why the service cannot run there.
func findHostInstance(v View, id model.InstanceID, s *model.Service) (*model.Instance, error) {
	id, err := core.ResolveInstanceID(v, id)
	if err != nil {
		return nil, err
	}
	i := v.Instance(id)
	if i == nil {
		return nil, core.InstanceNotFound(id)
	}
	switch i.Status {
	case model.Running, model.Provisioning, model.Pending:
		if i.Rescue {
			return nil, rescueError(i)
		}
	case model.Stopped, model.Failed, model.Stopping:
		return nil, model.Errorf(model.Conflict,
			"instance %s is %s: start it first, with muster instance start %s", i.ID, i.Status, i.ID)
	default:
		return nil, model.Errorf(model.Conflict, "instance %s is %s: deploy into another instance", i.ID, i.Status)
	}
	if n := v.NodeByUID(i.NodeUID); n != nil && n.Status != model.Healthy {
		return nil, model.Errorf(model.Conflict,
			"node %s of instance %s is %s: wait until it is back, or use an instance of another node",
			n.ID, i.ID, n.Status)
	}
	if err := core.CheckFeatures(v, i, s); err != nil {
		return nil, err
	}
	live := 0
	for _, other := range state.LiveServicesOf(v, id) {
		if other.ID == s.ID { // it is being updated
			continue
		}
		live++
		if other.Name == s.Name && other.Status != model.ServiceRemoving {
			return nil, nameTakenError(other)
		}
		if s.Port != 0 && other.Port == s.Port {
			return nil, portTakenError(other)
		}
	}
	if live >= model.MaxServices {
		return nil, &model.Error{
			Code: model.Limit,
			Message: "the instance " + string(id) +
				" has the maximum number of services: remove some, or deploy into another instance",
			Details: map[string]any{"limit": "services"},
		}
	}
	return i, nil
}

// storeNewService stores a new service of an instance, with its node port.
func (r *Area) storeNewService(v View, w *Writes, s *model.Service, i *model.Instance) error {
	if err := r.AttachService(v, s, i); err != nil {
		return err
	}
	reason := "deployed"
	if s.Announced {
		reason = "registered"
	}
	w.AssignService(s, reason)
	return nil
}

// AttachService gives a new service its instance and its node port.
func (r *Area) AttachService(v View, s *model.Service, i *model.Instance) error {
	s.InstanceID = i.ID
	if i.Status == model.Running {
		s.Status = model.ServiceDeploying
	} else {
		s.StatusReason = "its instance is " + string(i.Status)
	}
	s.NeverPublished, s.FixedPort = true, s.RequestsFixedPort()
	return r.assignNodePorts(v, s, i)
}
