package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// serviceAssignments returns the assignments for the services of an instance.
func serviceAssignments(v View, services []*model.Service, now time.Time) []*model.ServiceAssignment {
	out := []*model.ServiceAssignment{}
	for _, s := range services {
		if s.Gone() {
			continue
		}
		standby := s.Replica != nil && !s.Replica.Serving || v.AnyInstance(s.InstanceID).Isolated
		out = append(out, &model.ServiceAssignment{
			ID: s.ProcessID(), Generation: s.Generation, Name: s.Name, Desired: s.Desired, Announced: onlyWatched(s),
			Drain: left(s.DrainUntil, s.DrainFor, now),
			Ended: s.Desired == model.WantRunning &&
				(s.Status == model.ServiceStopped || s.Status == model.ServiceFailed),
			DeployURL: s.DeployURL, SHA256: s.SHA256, Command: s.Command, Env: s.Env, User: s.User, Dir: s.Dir,
			Port: s.Port, Publish: s.Publish, Checks: s.Checks, Restart: s.Restart, StopSignal: s.StopSignal,
			Record: recordOf(v, s), MissingEnv: missingEnv(s),
			SharedPort: s.SharedPort(), Standby: standby,
		})
	}
	return out
}

// onlyWatched reports whether a node should check and expose a service without managing its process.
func onlyWatched(s *model.Service) bool {
	if s.Process != "" && s.Desired == model.WantTerminated {
		return false // its node has a process to end, even if the service was announced
	}
	return s.Announced || s.Status == model.ServiceUnknown
}

// observe updates an instance's services from a report about a running machine. In all other cases their status follows
// from that of the instance. An instance that restarts may have two machines while the former one drains.
func (f *finder) observe(i *model.Instance, m *model.InstanceReportInput) {
	runs := m.Status == model.Running && said(i, m) == model.Running && i.Desired == model.WantRunning
	for k := range m.Services {
		s := f.present[m.Services[k].ID]
		if s == nil || s.InstanceID != i.ID || s.Status == model.ServiceRemoving || s.Status == model.ServiceUnknown {
			continue
		}
		s = f.caughtUp(s, m, &m.Services[k])
		if runs {
			f.r.observeService(f.w, i, s, &m.Services[k])
		}
	}
}

// servicesIn returns the ids of all services in a report.
func servicesIn(in *model.ReportInstancesInput) map[model.ServiceID]bool {
	there := map[model.ServiceID]bool{}
	for _, m := range in.Instances {
		for _, s := range m.Services {
			there[s.ID] = true
		}
	}
	return there
}

// endServices completes the removal of services that are gone from the node. It reports whether that begins the
// termination of the instance.
func (r *Registry) endServices(v View, w *Writes, i *model.Instance, gone func(*model.Service) bool) (ends bool) {
	for _, s := range v.ServicesOf(i.ID) {
		if s.Status != model.ServiceRemoving || !gone(s) {
			continue
		}
		next := s.Clone()
		r.removed(next, "its node confirmed that it is gone")
		r.outputs.forget(s.ID)
		w.Service(next, next.StatusReason)
		if s.OwnsInstance && i.Status != model.Terminating {
			r.terminate(v, w, i, "its service "+string(s.ID)+" was removed")
			ends = true
		}
	}
	return ends
}

// observeService updates a service from the report about its present generation.
func (r *Registry) observeService(w *Writes, i *model.Instance, s *model.Service, m *model.ServiceReportInput) {
	if m.Generation != s.Generation || !observable(m.Status) {
		return // the agent has not applied the desired state yet, or has not noticed that the instance runs
	}
	r.outputs.keep(s.ID, m.Checks, i.Env, s.Env)
	next := s.Clone()
	now := state.Stamp(r.opts.Now())
	next.Status = m.Status
	next.StatusReason = model.Printable(hideValues(m.Reason, i.Env, s.Env), model.MaxReasonBytes) // it quotes the log
	if s.Desired == model.WantStopped && m.Status != model.ServiceStopped && m.Status != model.ServiceFailed {
		next.Status = model.ServiceStopping
	} else if s.Desired == model.WantStopped {
		next.Status = model.ServiceStopped
	}
	next.Restarts, next.PID, next.ExitCode = m.Restarts, m.PID, m.ExitCode
	if next.SHA256 == "" { // the first deployment fixes the checksum
		next.SHA256 = m.SHA256
	}
	next.CheckResults = turned(s.CheckResults, m.Checks, now)
	next.Health, next.HealthReason = m.Health, m.HealthReason
	next.Health = state.HealthOf(next)
	if next.Status == model.ServiceRunning || next.Status == model.ServiceStopped || next.Status == model.ServiceFailed {
		next.DrainUntil = nil
	}
	switch {
	case next.Status == model.ServiceRunning && (s.Status != model.ServiceRunning || !equalPointees(s.PID, m.PID)):
		next.StartedAt, next.EndedAt = &now, nil
	case (next.Status == model.ServiceStopped || next.Status == model.ServiceFailed) && s.Status != next.Status:
		next.EndedAt = &now
	}
	next.Replica = observedReplica(s, next, m)
	if sameService(s, next) {
		return
	}
	w.Service(next, observed(s, next))
}

// observed returns a short description of the change that a report caused.
func observed(s, next *model.Service) string {
	switch {
	case next.StatusReason != "":
		return next.StatusReason
	case next.Health != s.Health && next.HealthReason != "":
		return next.HealthReason
	case next.Status != s.Status && next.Status == model.ServiceRunning:
		return "its process runs"
	case next.Status != s.Status && next.Status == model.ServiceStopped:
		return "it has ended"
	case next.Status != s.Status:
		return "reported by its node"
	case next.Health != s.Health && next.Health == model.HealthOK && len(next.CheckResults) > 0:
		return "all of its checks are OK"
	}
	for _, c := range next.CheckResults {
		turned := func(before model.CheckResult) bool { return before.Name == c.Name && before.Status == c.Status }
		if !slices.ContainsFunc(s.CheckResults, turned) {
			return fmt.Sprintf("its check %s is %s", c.Name, c.Status)
		}
	}
	switch {
	case next.Restarts > s.Restarts:
		return "it was started again"
	case !equalPointees(s.PID, next.PID):
		return "its process was replaced"
	}
	return "reported by its node"
}

// observable reports whether an agent can report that status while the instance runs. Only the registry sets the
// others.
func observable(s model.ServiceStatus) bool {
	switch s {
	case model.ServiceDeploying, model.ServiceRunning, model.ServiceRestarting,
		model.ServiceStopping, model.ServiceStopped, model.ServiceFailed:
		return true
	}
	return false
}

// turned returns the status of each check and since when it has had that status. It leaves out the output and the time
// of the last run, which change often.
func turned(before, reported []model.CheckResult, now time.Time) []model.CheckResult {
	out := make([]model.CheckResult, 0, len(reported))
	for _, c := range reported {
		since := &now
		for _, old := range before {
			if old.Name == c.Name && old.Status == c.Status {
				since = old.Since
			}
		}
		out = append(out, model.CheckResult{Name: c.Name, Status: c.Status, Since: since})
	}
	return out
}

func sameService(a, b *model.Service) bool {
	same := func(x, y model.CheckResult) bool { return x.Name == y.Name && x.Status == y.Status }
	return a.SHA256 == b.SHA256 && a.Status == b.Status && a.StatusReason == b.StatusReason &&
		a.Health == b.Health && a.HealthReason == b.HealthReason && equalPointees(a.Replica, b.Replica) &&
		a.Restarts == b.Restarts && equalPointees(a.PID, b.PID) && equalPointees(a.ExitCode, b.ExitCode) &&
		slices.EqualFunc(a.CheckResults, b.CheckResults, same)
}

// outputs holds the last output of each check. It is not part of the state, so an update is no change.
type outputs struct {
	mu sync.RWMutex
	of map[model.ServiceID][]model.CheckResult
	// bad has the last results that were not OK, which explain a flap after the check has recovered.
	bad map[model.ServiceID][]model.CheckResult
}

// keep stores the results of a service's checks, without the values of its variables.
func (o *outputs) keep(id model.ServiceID, results []model.CheckResult, envs ...model.Map) {
	results = slices.Clone(results)
	for k := range results {
		results[k].Output = model.Storable(hideValues(results[k].Output, envs...), model.MaxOutputBytes)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.of == nil {
		o.of, o.bad = map[model.ServiceID][]model.CheckResult{}, map[model.ServiceID][]model.CheckResult{}
	}
	o.of[id] = results
	var bad []model.CheckResult
	for _, c := range results {
		if c.Status != model.CheckOK && c.Output != "" {
			bad = append(bad, c)
		}
	}
	if bad != nil {
		o.bad[id] = bad
	}
}

// failed returns the last results of a service's checks that were not OK.
func (o *outputs) failed(id model.ServiceID) []model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.bad[id]
}

func (o *outputs) forget(id model.ServiceID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.of, id)
	delete(o.bad, id)
}

// onto returns the service's check results with the output and time of the last run.
func (o *outputs) onto(s *model.Service) []model.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	out := slices.Clone(s.CheckResults)
	for i := range out {
		for _, c := range o.of[s.ID] {
			if c.Name == out[i].Name {
				out[i].Output, out[i].At = c.Output, c.At
			}
		}
	}
	return out
}

// reportable returns the service if the caller may report its TTL checks, otherwise nil. For a REGISTRAR, the key's
// scope must contain the service.
func (r *Registry) reportable(ctx context.Context, idOrName string) (*model.Service, error) {
	p := model.PrincipalOf(ctx)
	if p.Role != model.Registrar {
		return r.Seen(ctx).FindService(idOrName)
	}
	s, err := Seen{r: r}.FindService(idOrName)
	if s != nil && p.Scope.HasService(s.Name) || s == nil && p.Scope.HasService(idOrName) {
		return s, err
	}
	return nil, nil
}

// ReportCheck forwards the result of a service's own TTL check to its agent. UNAVAILABLE: the agent is not connected;
// retry.
func (r *Registry) ReportCheck(ctx context.Context, in model.ReportCheckInput) (*model.Service, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	s, err := r.reportable(ctx, string(in.ServiceID))
	if err != nil {
		return nil, err
	}
	v := r.View()
	if s == nil || s.Gone() {
		return nil, noService(in.ServiceID)
	}
	if !slices.ContainsFunc(s.Checks, func(c model.Check) bool { return c.Name == in.Check && c.Kind == model.TTLCheck }) {
		return nil, model.InvalidField("check", "service %s has no TTL check %q", s.ID, in.Check)
	}
	timed, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	request := model.AgentRequest{Check: &model.CheckRequest{Service: s.ProcessID(), Check: in.Check, Status: in.Status, Output: in.Output}}
	answer, err := r.agentRequests.ask(timed, state.NodeOf(v.AnyInstance(s.InstanceID)), request)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded), err == nil && answer == nil:
		return nil, model.Errorf(model.Unavailable,
			"the agent of service %s is not connected: report the result again in a moment", s.ID)
	case err != nil:
		return nil, err
	case answer.Code != nil:
		return nil, model.Errorf(*answer.Code, "the agent of %s did not accept the result: %s", s.ID, answer.Message)
	}
	return s, nil
}
