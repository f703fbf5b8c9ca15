package registry

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// serviceAssignments returns the assignments for the services of an instance.
func serviceAssignments(v View, services []*muster.Service, now time.Time) []*muster.ServiceAssignment {
	out := []*muster.ServiceAssignment{}
	for _, s := range services {
		if s.Gone() {
			continue
		}
		standby := s.Replica != nil && !s.Replica.Serving || v.AnyInstance(s.InstanceID).Isolated
		out = append(out, &muster.ServiceAssignment{
			ID: s.ProcessID(), Generation: s.Generation, Name: s.Name, Desired: s.Desired, Announced: onlyWatched(s),
			Drain: left(s.DrainUntil, s.DrainFor, now),
			Ended: s.Desired == muster.WantRunning &&
				(s.Status == muster.ServiceStopped || s.Status == muster.ServiceFailed),
			DeployURL: s.DeployURL, SHA256: s.SHA256, Command: s.Command, Env: s.Env, User: s.User, Dir: s.Dir,
			Port: s.Port, Publish: s.Publish, Checks: s.Checks, Restart: s.Restart, StopSignal: s.StopSignal,
			Record: recordOf(v, s), MissingEnv: missingEnv(s),
			SharedPort: s.SharedPort(), Standby: standby,
		})
	}
	return out
}

// onlyWatched reports whether a node should check and expose a service without managing its process.
func onlyWatched(s *muster.Service) bool {
	if s.Process != "" && s.Desired == muster.WantTerminated {
		return false // its node has a process to end, even if the service was announced
	}
	return s.Announced || s.Status == muster.ServiceUnknown
}

// observe updates an instance's services from a report about a running machine. In all other cases their status follows
// from that of the instance. An instance that restarts may have two machines while the former one drains.
func (f *finder) observe(i *muster.Instance, m *muster.InstanceReportInput) {
	runs := m.Status == muster.Running && said(i, m) == muster.Running && i.Desired == muster.WantRunning
	for k := range m.Services {
		s := f.present[m.Services[k].ID]
		if s == nil || s.InstanceID != i.ID || s.Status == muster.ServiceRemoving || s.Status == muster.ServiceUnknown {
			continue
		}
		s = f.caughtUp(s, m, &m.Services[k])
		if runs {
			f.r.observeService(f.w, i, s, &m.Services[k])
		}
	}
}

// servicesIn returns the ids of all services in a report.
func servicesIn(in *muster.ReportInstancesInput) map[muster.ServiceID]bool {
	there := map[muster.ServiceID]bool{}
	for _, m := range in.Instances {
		for _, s := range m.Services {
			there[s.ID] = true
		}
	}
	return there
}

// endServices completes the removal of services that are gone from the node. It reports whether that begins the
// termination of the instance.
func (r *Registry) endServices(v View, w *Writes, i *muster.Instance, gone func(*muster.Service) bool) (ends bool) {
	for _, s := range v.ServicesOf(i.ID) {
		if s.Status != muster.ServiceRemoving || !gone(s) {
			continue
		}
		next := s.Clone()
		r.removed(next, "its node confirmed that it is gone")
		r.outputs.forget(s.ID)
		w.Service(next, next.StatusReason)
		if s.OwnsInstance && i.Status != muster.Terminating {
			r.terminate(v, w, i, "its service "+string(s.ID)+" was removed")
			ends = true
		}
	}
	return ends
}

// observeService updates a service from the report about its present generation.
func (r *Registry) observeService(w *Writes, i *muster.Instance, s *muster.Service, m *muster.ServiceReportInput) {
	if m.Generation != s.Generation || !observable(m.Status) {
		return // the agent has not applied the desired state yet, or has not noticed that the instance runs
	}
	r.outputs.keep(s.ID, m.Checks, i.Env, s.Env)
	next := s.Clone()
	now := state.Stamp(r.opts.Now())
	next.Status = m.Status
	next.StatusReason = muster.Printable(hideValues(m.Reason, i.Env, s.Env), muster.MaxReasonBytes) // it quotes the log
	if s.Desired == muster.WantStopped && m.Status != muster.ServiceStopped && m.Status != muster.ServiceFailed {
		next.Status = muster.ServiceStopping
	} else if s.Desired == muster.WantStopped {
		next.Status = muster.ServiceStopped
	}
	next.Restarts, next.PID, next.ExitCode = m.Restarts, m.PID, m.ExitCode
	if next.SHA256 == "" { // the first deployment fixes the checksum
		next.SHA256 = m.SHA256
	}
	next.CheckResults = turned(s.CheckResults, m.Checks, now)
	next.Health, next.HealthReason = m.Health, m.HealthReason
	next.Health = state.HealthOf(next)
	if next.Status == muster.ServiceRunning || next.Status == muster.ServiceStopped || next.Status == muster.ServiceFailed {
		next.DrainUntil = nil
	}
	switch {
	case next.Status == muster.ServiceRunning && (s.Status != muster.ServiceRunning || !equalPointees(s.PID, m.PID)):
		next.StartedAt, next.EndedAt = &now, nil
	case (next.Status == muster.ServiceStopped || next.Status == muster.ServiceFailed) && s.Status != next.Status:
		next.EndedAt = &now
	}
	next.Replica = observedReplica(s, next, m)
	if sameService(s, next) {
		return
	}
	w.Service(next, observed(s, next))
}

// observed returns a short description of the change that a report caused.
func observed(s, next *muster.Service) string {
	switch {
	case next.StatusReason != "":
		return next.StatusReason
	case next.Health != s.Health && next.HealthReason != "":
		return next.HealthReason
	case next.Status != s.Status && next.Status == muster.ServiceRunning:
		return "its process runs"
	case next.Status != s.Status && next.Status == muster.ServiceStopped:
		return "it has ended"
	case next.Status != s.Status:
		return "reported by its node"
	case next.Health != s.Health && next.Health == muster.HealthOK && len(next.CheckResults) > 0:
		return "all of its checks are OK"
	}
	for _, c := range next.CheckResults {
		turned := func(before muster.CheckResult) bool { return before.Name == c.Name && before.Status == c.Status }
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
func observable(s muster.ServiceStatus) bool {
	switch s {
	case muster.ServiceDeploying, muster.ServiceRunning, muster.ServiceRestarting,
		muster.ServiceStopping, muster.ServiceStopped, muster.ServiceFailed:
		return true
	}
	return false
}

// turned returns the status of each check and since when it has had that status. It leaves out the output and the time
// of the last run, which change often.
func turned(before, reported []muster.CheckResult, now time.Time) []muster.CheckResult {
	out := make([]muster.CheckResult, 0, len(reported))
	for _, c := range reported {
		since := &now
		for _, old := range before {
			if old.Name == c.Name && old.Status == c.Status {
				since = old.Since
			}
		}
		out = append(out, muster.CheckResult{Name: c.Name, Status: c.Status, Since: since})
	}
	return out
}

func sameService(a, b *muster.Service) bool {
	same := func(x, y muster.CheckResult) bool { return x.Name == y.Name && x.Status == y.Status }
	return a.SHA256 == b.SHA256 && a.Status == b.Status && a.StatusReason == b.StatusReason &&
		a.Health == b.Health && a.HealthReason == b.HealthReason && equalPointees(a.Replica, b.Replica) &&
		a.Restarts == b.Restarts && equalPointees(a.PID, b.PID) && equalPointees(a.ExitCode, b.ExitCode) &&
		slices.EqualFunc(a.CheckResults, b.CheckResults, same)
}

// outputs holds the last output of each check. It is not part of the state, so an update is no change.
type outputs struct {
	mu sync.RWMutex
	of map[muster.ServiceID][]muster.CheckResult
	// bad has the last results that were not OK, which explain a flap after the check has recovered.
	bad map[muster.ServiceID][]muster.CheckResult
}

// keep stores the results of a service's checks, without the values of its variables.
func (o *outputs) keep(id muster.ServiceID, results []muster.CheckResult, envs ...muster.Map) {
	results = slices.Clone(results)
	for k := range results {
		results[k].Output = muster.Storable(hideValues(results[k].Output, envs...), muster.MaxOutputBytes)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.of == nil {
		o.of, o.bad = map[muster.ServiceID][]muster.CheckResult{}, map[muster.ServiceID][]muster.CheckResult{}
	}
	o.of[id] = results
	var bad []muster.CheckResult
	for _, c := range results {
		if c.Status != muster.CheckOK && c.Output != "" {
			bad = append(bad, c)
		}
	}
	if bad != nil {
		o.bad[id] = bad
	}
}

// failed returns the last results of a service's checks that were not OK.
func (o *outputs) failed(id muster.ServiceID) []muster.CheckResult {
	o.mu.RLock()
	defer o.mu.RUnlock()
	return o.bad[id]
}

func (o *outputs) forget(id muster.ServiceID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.of, id)
	delete(o.bad, id)
}

// onto returns the service's check results with the output and time of the last run.
func (o *outputs) onto(s *muster.Service) []muster.CheckResult {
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
func (r *Registry) reportable(ctx context.Context, idOrName string) (*muster.Service, error) {
	p := muster.PrincipalOf(ctx)
	if p.Role != muster.Registrar {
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
func (r *Registry) ReportCheck(ctx context.Context, in muster.ReportCheckInput) (*muster.Service, error) {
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
	if !slices.ContainsFunc(s.Checks, func(c muster.Check) bool { return c.Name == in.Check && c.Kind == muster.TTLCheck }) {
		return nil, muster.InvalidField("check", "service %s has no TTL check %q", s.ID, in.Check)
	}
	timed, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	request := muster.AgentRequest{Check: &muster.CheckRequest{Service: s.ProcessID(), Check: in.Check, Status: in.Status, Output: in.Output}}
	answer, err := r.agentRequests.ask(timed, state.NodeOf(v.AnyInstance(s.InstanceID)), request)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded), err == nil && answer == nil:
		return nil, muster.Errorf(muster.Unavailable,
			"the agent of service %s is not connected: report the result again in a moment", s.ID)
	case err != nil:
		return nil, err
	case answer.Code != nil:
		return nil, muster.Errorf(*answer.Code, "the agent of %s did not accept the result: %s", s.ID, answer.Message)
	}
	return s, nil
}
