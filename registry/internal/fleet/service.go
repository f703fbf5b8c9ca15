package fleet

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/hosts"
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
	if in.Queue && in.NodeID == nil && !state.ScopeOf(ctx).All() {
		return nil, 0, model.InvalidField("nodeId",
			"a key that is limited to some nodes cannot queue an instance for any node; specify a node, or omit queue")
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
		i, err := hosting(v, *in.InstanceID, s)
		if err != nil {
			return nil, err
		}
		return s, r.put(v, w, s, i)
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
	i, err := r.launch(v, &launch, s)
	if err != nil {
		return nil, err
	}
	if i.Status == model.Pending {
		w.Instance(i, i.StatusReason)
	} else {
		w.Assign(i, "launched for the service "+s.Name)
	}
	return s, r.put(v, w, s, i)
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
		RegisterWhenStable: completed(in.RegisterWhenStable),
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

// hosting returns the instance for a new or updated service, or the reason why the service cannot run there.
func hosting(v View, id model.InstanceID, s *model.Service) (*model.Instance, error) {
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
			return nil, nameTaken(other)
		}
		if s.Port != 0 && other.Port == s.Port {
			return nil, portTaken(other)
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

// put stores a new service of an instance, with its node port.
func (r *Area) put(v View, w *Writes, s *model.Service, i *model.Instance) error {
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
	return r.givePort(v, s, i)
}

// StartService starts a service that has ended or was stopped. It changes nothing if the service runs.
func (r *Area) StartService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if s.Status == model.ServiceUnknown {
			return nil, unadopted(s)
		}
		if s.External != nil {
			return nil, announced(s)
		}
		switch s.Status {
		case model.ServiceStopped, model.ServiceFailed, model.ServiceStopping, model.ServiceLost:
			return r.beginService(v, w, s, "a start was requested")
		case model.ServiceRemoving:
			return nil, model.Errorf(model.Conflict, "service %s is being removed: deploy another one", s.ID)
		}
		return s, nil
	})
}

// RestartService stops a service and starts it again.
func (r *Area) RestartService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if s.Status == model.ServiceUnknown {
			return nil, unadopted(s)
		}
		switch {
		case s.Status == model.ServiceRemoving:
			return nil, model.Errorf(model.Conflict, "service %s is being removed: deploy another one", s.ID)
		case s.Announced:
			return nil, announced(s)
		}
		return r.beginService(v, w, s, "a restart was requested")
	})
}

func announced(s *model.Service) error {
	return model.Errorf(model.Conflict,
		"service %s is only registered, so muster does not start or stop its process; "+
			"remove the service to delete its checks and entries", s.ID)
}

// beginService starts a new generation of a service. It also assigns a node port if none was free before.
func (r *Area) beginService(v View, w *Writes, s *model.Service, reason string) (*model.Service, error) {
	i := v.Instance(s.InstanceID)
	if i == nil || i.Status != model.Running && i.Status != model.Provisioning && i.Status != model.Pending {
		return nil, model.Errorf(model.Conflict,
			"instance %s of service %s does not run: start it first, with muster instance start %s",
			s.InstanceID, s.ID, s.InstanceID)
	}
	if i.Rescue {
		return nil, rescueError(i)
	}
	next := s.Clone()
	if err := r.givePort(v, next, i); err != nil {
		return nil, err
	}
	next.DrainUntil = drainService(v, s, i, state.Stamp(r.Opts.Now()))
	next.Generation++
	next.Desired, next.Restarts, next.PID, next.ExitCode, next.EndedAt = model.WantRunning, 0, nil, nil, nil
	next.Status, next.StatusReason = model.ServiceDeploying, ""
	if i.Status != model.Running {
		next.Status, next.StatusReason = model.ServicePending, "its instance is "+string(i.Status)
	}
	next.Health, next.HealthReason, next.CheckResults = model.HealthUnknown, "", []model.CheckResult{}
	w.AssignService(next, r.draining(reason, next.DrainUntil))
	return next, nil
}

// StopService stops a service, which keeps its id, its files and its log.
func (r *Area) StopService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if s.Status == model.ServiceUnknown {
			return nil, unadopted(s)
		}
		if s.Announced {
			return nil, announced(s)
		}
		if s.Desired == model.WantStopped || s.Status == model.ServiceRemoving {
			return s, nil
		}
		next := s.Clone()
		next.DrainUntil = drainService(v, s, v.AnyInstance(s.InstanceID), state.Stamp(r.Opts.Now()))
		reason := r.draining("a stop was requested", next.DrainUntil)
		MarkStopping(next, reason)
		w.AssignService(next, reason)
		return next, nil
	})
}

// MarkStopping changes the copy of a service so that its agent stops it.
func MarkStopping(s *model.Service, reason string) {
	s.Desired = model.WantStopped
	switch s.Status {
	case model.ServiceDeploying, model.ServiceRunning, model.ServiceRestarting:
		s.Status, s.StatusReason = model.ServiceStopping, reason
	case model.ServicePending:
		s.Status, s.StatusReason = model.ServiceStopped, reason
	}
	s.Health, s.HealthReason = state.HealthOf(s), ""
}

// RemoveService deletes a service, and the instance that was launched for it. The service is REMOVING until its node
// confirms that nothing of it is left. If clients may have looked it up, its instance is terminated only after the
// drain.
func (r *Area) RemoveService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if err := RequireOwnService(ctx, v, s); err != nil {
			return nil, err
		}
		if s.OwnsInstance {
			if err := checkUnprotected(v.AnyInstance(s.InstanceID)); err != nil {
				return nil, err
			}
			if err := hosts.CheckTermination(v, v.AnyInstance(s.InstanceID)); err != nil {
				return nil, err
			}
		}
		return r.BeginRemoval(v, w, s, "removal was requested"), nil
	})
}

// BeginRemoval begins the removal of a service, unless it has begun.
func (r *Area) BeginRemoval(v View, w *Writes, s *model.Service, cause string) *model.Service {
	if s.Status == model.ServiceRemoving || s.Gone() {
		return s
	}
	next := s.Clone()
	next.Desired, next.Health, next.HealthReason = model.WantTerminated, model.HealthUnknown, ""
	i := v.Instance(s.InstanceID)
	if s.Replica != nil {
		a := v.App(s.Replica.AppID)
		next.Replica = new(*s.Replica)
		next.Replica.Replaced = a != nil && a.Desired == model.WantRunning && s.Replica.Number <= a.Replicas
	}
	if reason := comesBack(v, s, i, cause); reason == "" {
		r.MarkRemoved(next, cause)
		w.Service(next, next.StatusReason)
	} else {
		next.DrainUntil = drainService(v, s, i, state.Stamp(r.Opts.Now()))
		next.Status, next.StatusReason = model.ServiceRemoving, r.draining(reason, next.DrainUntil)
		w.AssignService(next, r.draining(cause, next.DrainUntil))
	}
	// A stop signal is sent first, and the instance follows when the process has ended.
	signalled := (s.StopSignal != "" || hosts.MayHaveRequests(v, s)) &&
		s.Status == model.ServiceRunning && i != nil && i.Status == model.Running
	if s.OwnsInstance && i != nil && (next.Gone() || !drains(v, s, i) && !signalled) {
		r.BeginTermination(v, w, i, "its service "+string(s.ID)+" was removed")
	}
	return next
}

// comesBack returns why the removal of a service must wait: its node has to end the process. It returns "" when there
// is nothing to wait for, because the instance never had a node, its node will not return, or the instance is
// terminated, too.
func comesBack(v View, s *model.Service, i *model.Instance, cause string) string {
	n := v.NodeByUID(state.NodeOf(i))
	switch {
	case n == nil || n.Status == model.Removed || n.Forgotten || !n.Live() && s.OwnsInstance:
		return ""
	case !n.Live():
		return cause + ", and its node " + string(n.ID) +
			" is gone: the service is removed when the node returns or the instance is terminated"
	}
	return cause
}

// MarkRemoved sets s to REMOVED.
func (r *Area) MarkRemoved(s *model.Service, reason string) {
	s.Status, s.StatusReason, s.RemovedAt, s.DrainUntil = model.ServiceRemoved, reason, new(state.Stamp(r.Opts.Now())),
		nil
	s.PID, s.Health, s.HealthReason, s.CheckResults = nil, model.HealthUnknown, "", []model.CheckResult{}
}

func (r *Area) changeService(
	ctx context.Context, id model.ServiceID, change func(View, *Writes, *model.Service) (*model.Service, error),
) (*model.Service, int64, error) {
	if err := model.CheckID("id", string(id)); err != nil {
		return nil, 0, err
	}
	var out *model.Service
	revision, err := r.Mutate(ctx, func(v View, w *Writes) error {
		v.Scope = state.ScopeOf(ctx)
		s, err := findServiceToChange(ctx, v, id)
		if err != nil {
			return err
		}
		out, err = change(v, w, s)
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}
