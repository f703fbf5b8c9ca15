package nodesync

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/agentcalls"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const (
	// assignmentTime is how long an agent may need to begin the checks of a new service.
	assignmentTime = 10 * time.Second
	deliveryPause  = 100 * time.Millisecond
)

// DeliverCheck forwards the result of a TTL check, and retries while the agent does not know a newly registered service yet. So a program can report as soon as it has registered.
func (r *Area) DeliverCheck(ctx context.Context, in model.ReportCheckInput) (*model.Service, error) {
	for {
		s, err := r.ReportCheck(ctx, in)
		mayBeEarly := model.CodeOf(err) == model.NotFound || model.CodeOf(err) == model.Conflict
		if !mayBeEarly || !r.isNewlyRegistered(ctx, in.ServiceID) {
			return s, err
		}
		if !delay.Sleep(ctx, deliveryPause) {
			return nil, ctx.Err()
		}
	}
}

// ReportCheck forwards the result of a service's own TTL check to its agent, or to the server's checker if the service is external. UNAVAILABLE: the agent is not connected; retry.
func (r *Area) ReportCheck(ctx context.Context, in model.ReportCheckInput) (*model.Service, error) {
	if err := in.Validate(); err != nil {
		return nil, err
	}
	s, err := r.findReportableService(ctx, string(in.ServiceID))
	if err != nil {
		return nil, err
	}
	v := r.View()
	if s == nil || s.Gone() {
		return nil, core.ServiceNotFound(in.ServiceID)
	}
	if err := fleet.RequireOwnService(ctx, v, s); err != nil {
		return nil, err
	}
	isReportedCheck := func(c model.Check) bool { return c.Name == in.Check && c.Kind == model.TTLCheck }
	if !slices.ContainsFunc(s.Checks, isReportedCheck) {
		return nil, model.InvalidField("check", "service %s has no TTL check %q", s.ID, in.Check)
	}
	if s.External != nil {
		return r.external.ReportCheck(ctx, s.ID, in)
	}
	timed, cancel := context.WithTimeout(ctx, agentcalls.AnswerTime)
	defer cancel()
	request := model.AgentRequest{
		Check: &model.CheckRequest{Service: s.ProcessID(), Check: in.Check, Status: in.Status, Output: in.Output},
	}
	answer, err := r.agentcalls.Requests.Ask(timed, state.NodeOf(v.AnyInstance(s.InstanceID)), request)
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

// findReportableService returns the service if the caller may report its TTL checks, otherwise nil. For a REGISTRAR, the key's
// scope must contain the service.
func (r *Area) findReportableService(ctx context.Context, idOrName string) (*model.Service, error) {
	p := model.PrincipalOf(ctx)
	if p.Role != model.Registrar {
		return r.FindService(state.ScopeOf(ctx), idOrName)
	}
	if own, err := fleet.FindOwnLease(r.View(), p, model.ServiceID(idOrName)); err == nil {
		return own, nil
	}
	s, err := r.FindService(state.Scope{}, idOrName)
	if s != nil && state.RegistrarOf(s) != "" { // another key owns it
		return nil, nil
	}
	name := idOrName
	if s != nil {
		name = s.Name
	}
	if !p.Scope.HasService(name) {
		return nil, nil
	}
	return s, err
}

func (r *Area) isNewlyRegistered(ctx context.Context, id model.ServiceID) bool {
	s, err := r.findReportableService(ctx, string(id))
	if err != nil || s == nil || s.Gone() {
		return false
	}
	return s.Announced && s.External == nil &&
		s.Desired == model.WantRunning && r.Opts.Now().Sub(s.CreatedAt) < assignmentTime
}
