package fleet

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// StartService starts a service that has ended or was stopped. It changes nothing if the service runs.
func (r *Area) StartService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if s.Status == model.ServiceUnknown {
			return nil, notAdoptedError(s)
		}
		if s.External != nil {
			return nil, onlyRegisteredError(s)
		}
		switch s.Status {
		case model.ServiceStopped, model.ServiceFailed, model.ServiceStopping, model.ServiceLost:
			return r.startServiceGeneration(v, w, s, "a start was requested")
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
			return nil, notAdoptedError(s)
		}
		switch {
		case s.Status == model.ServiceRemoving:
			return nil, model.Errorf(model.Conflict, "service %s is being removed: deploy another one", s.ID)
		case s.Announced:
			return nil, onlyRegisteredError(s)
		}
		return r.startServiceGeneration(v, w, s, "a restart was requested")
	})
}

// onlyRegisteredError returns the error for starting or stopping a service that muster has not deployed.
func onlyRegisteredError(s *model.Service) error {
	return model.Errorf(model.Conflict,
		"service %s is only registered, so muster does not start or stop its process; "+
			"remove the service to delete its checks and entries", s.ID)
}

// startServiceGeneration starts a new generation of a service. It also assigns a node port if none was free before.
func (r *Area) startServiceGeneration(v View, w *Writes, s *model.Service, reason string) (*model.Service, error) {
	i := v.Instance(s.InstanceID)
	isInstanceStarted := i != nil &&
		(i.Status == model.Running || i.Status == model.Provisioning || i.Status == model.Pending)
	if !isInstanceStarted {
		return nil, model.Errorf(model.Conflict,
			"instance %s of service %s does not run: start it first, with muster instance start %s",
			s.InstanceID, s.ID, s.InstanceID)
	}
	if i.Rescue {
		return nil, rescueError(i)
	}
	next := s.Clone()
	if err := r.assignNodePorts(v, next, i); err != nil {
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
	w.AssignService(next, r.withDrainTime(reason, next.DrainUntil))
	return next, nil
}

// StopService stops a service, which keeps its id, its files and its log.
func (r *Area) StopService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.changeService(ctx, id, func(v View, w *Writes, s *model.Service) (*model.Service, error) {
		if s.Status == model.ServiceUnknown {
			return nil, notAdoptedError(s)
		}
		if s.Announced {
			return nil, onlyRegisteredError(s)
		}
		if s.Desired == model.WantStopped || s.Status == model.ServiceRemoving {
			return s, nil
		}
		next := s.Clone()
		next.DrainUntil = drainService(v, s, v.AnyInstance(s.InstanceID), state.Stamp(r.Opts.Now()))
		reason := r.withDrainTime("a stop was requested", next.DrainUntil)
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
		isAppWanted := a != nil && a.Desired == model.WantRunning
		next.Replica.Replaced = isAppWanted && s.Replica.Number <= a.Replicas
	}
	if reason := whyRemovalWaits(v, s, i, cause); reason == "" {
		r.MarkRemoved(next, cause)
		w.Service(next, next.StatusReason)
	} else {
		next.DrainUntil = drainService(v, s, i, state.Stamp(r.Opts.Now()))
		next.Status, next.StatusReason = model.ServiceRemoving, r.withDrainTime(reason, next.DrainUntil)
		w.AssignService(next, r.withDrainTime(cause, next.DrainUntil))
	}
	if !s.OwnsInstance || i == nil {
		return next
	}
	// A stop signal is sent first, and the instance follows when the process has ended.
	isRunning := s.Status == model.ServiceRunning && i.Status == model.Running
	getsStopSignal := isRunning && (s.StopSignal != "" || hosts.MayHaveRequests(v, s))
	waitsForProcess := !next.Gone() && (drains(v, s, i) || getsStopSignal)
	if !waitsForProcess {
		r.BeginTermination(v, w, i, "its service "+string(s.ID)+" was removed")
	}
	return next
}

// whyRemovalWaits returns why the removal of a service must wait: its node has to end the process. It returns "" when there
// is nothing to wait for, because the instance never had a node, its node will not return, or the instance is
// terminated, too.
func whyRemovalWaits(v View, s *model.Service, i *model.Instance, cause string) string {
	n := v.NodeByUID(state.NodeOf(i))
	switch {
	case n == nil, n.Status == model.Removed, n.Forgotten:
		return ""
	case !n.Live() && s.OwnsInstance:
		return ""
	case !n.Live():
		return cause + ", and its node " + string(n.ID) +
			" is gone: the service is removed when the node returns or the instance is terminated"
	}
	return cause
}

// MarkRemoved sets a service, which must be a copy, to REMOVED.
func (r *Area) MarkRemoved(s *model.Service, reason string) {
	s.Status, s.StatusReason, s.RemovedAt, s.DrainUntil = model.ServiceRemoved, reason, new(state.Stamp(r.Opts.Now())),
		nil
	s.PID, s.Health, s.HealthReason, s.CheckResults = nil, model.HealthUnknown, "", []model.CheckResult{}
}

// changeService runs a mutation of one service in the caller's scope.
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
