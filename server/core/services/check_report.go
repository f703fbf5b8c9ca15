package services

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
)

const (
	// assignmentTime is how long an agent may need to begin the checks of a new service.
	assignmentTime = 10 * time.Second
	// turnTime is how long a report waits until the agent has sent the status that follows from it.
	turnTime = 2 * time.Second
	// The pause between two deliveries to an agent that does not know the service yet doubles between these limits.
	firstDeliveryPause, longestDeliveryPause = 2 * time.Millisecond, 100 * time.Millisecond
)

// ReportRecorder records a report for a service whose checks the server runs. Package external has one.
type ReportRecorder func(context.Context, model.ServiceID, model.ReportCheckInput) (*model.Service, error)

// ReportCheck passes the result of a service's own TTL check to whoever runs its checks: the server, or its agent.
// It retries while the checks of a registered service are about to begin, so a program can report as soon as it has
// registered, or has updated its checks. UNAVAILABLE: the agent is not connected; retry.
func (r *Area) ReportCheck(
	ctx context.Context, input model.ReportCheckInput, record ReportRecorder,
) (*model.Service, error) {
	pauses := delay.Backoff{First: firstDeliveryPause, Max: longestDeliveryPause}
	began := time.Now()
	for {
		service, err := r.deliverReport(ctx, input, record)
		mayBeEarly := model.CodeOf(err) == model.NotFound || model.CodeOf(err) == model.Conflict
		if !mayBeEarly || time.Since(began) >= assignmentTime || !r.awaitsItsChecks(ctx, input.ServiceID) {
			return service, err
		}
		if !delay.Sleep(ctx, pauses.Next()) {
			return nil, ctx.Err()
		}
	}
}

// deliverReport is one attempt of ReportCheck.
func (r *Area) deliverReport(
	ctx context.Context, input model.ReportCheckInput, record ReportRecorder,
) (*model.Service, error) {
	if err := input.Validate(); err != nil {
		return nil, err
	}
	service, err := r.findReportableService(ctx, string(input.ServiceID))
	if err != nil {
		return nil, err
	}
	v := r.View()
	if service == nil || service.Gone() {
		return nil, model.Errorf(model.NotFound,
			"there is no service %q: if it was a lease that has expired, register it again", input.ServiceID)
	}
	if err := RequireOwnService(ctx, v, service); err != nil {
		return nil, err
	}
	isReportedCheck := func(check model.Check) bool { return check.Name == input.Check && check.Kind == model.TTLCheck }
	if !slices.ContainsFunc(service.Checks, isReportedCheck) {
		return nil, model.InvalidField("check", "service %s has no TTL check %q", service.ID, input.Check)
	}
	if state.IsCheckedByServer(service) {
		return record(ctx, service.ID, input)
	}
	if state.IsKeptByServer(service) {
		return nil, model.Errorf(model.Conflict,
			"the service %s is not running: its checks start when it runs", service.ID)
	}
	timed, cancel := context.WithTimeout(ctx, agentcalls.AnswerTime)
	defer cancel()
	request := model.AgentRequest{
		Check: &model.CheckRequest{
			Service: service.ProcessID(),
			Check:   input.Check,
			Status:  input.Status,
			Output:  input.Output,
		},
	}
	answer, err := r.agentcalls.Requests.Ask(timed, state.NodeOf(v.AnyInstance(service.InstanceID)), request)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded), err == nil && answer == nil:
		return nil, model.Errorf(model.Unavailable,
			"the agent of service %s is not connected: report the result again in a moment", service.ID)
	case err != nil:
		return nil, err
	case answer.Code != nil:
		return nil, model.Errorf(*answer.Code,
			"the agent of %s did not accept the result: %s", service.ID, answer.Message)
	}
	return r.awaitTurn(ctx, service, input), nil
}

// awaitTurn returns a service in an instance with the status that a delivered report gives its check.
func (r *Area) awaitTurn(ctx context.Context, service *model.Service, report model.ReportCheckInput) *model.Service {
	ctx, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	for {
		changed := r.Hub.Changed()
		service = cmp.Or(r.View().Service(service.ID), service)
		if !shouldTurn(service, report) {
			return service
		}
		select {
		case <-ctx.Done():
			return service
		case <-changed:
		}
	}
}

// shouldTurn reports whether one report is enough to give a check another status.
func shouldTurn(service *model.Service, report model.ReportCheckInput) bool {
	hasStatus := func(result model.CheckResult) bool {
		return result.Name == report.Check && result.Status == report.Status
	}
	turnsAtOnce := func(check model.Check) bool {
		needed := check.FailAfter
		if report.Status == model.CheckOK {
			needed = check.PassAfter
		}
		return check.Name == report.Check && needed <= 1
	}
	return !slices.ContainsFunc(service.CheckResults, hasStatus) && slices.ContainsFunc(service.Checks, turnsAtOnce)
}

// findReportableService returns the service if the caller may report its TTL checks, otherwise nil. For a REGISTRAR,
// the key's scope must contain the service.
func (r *Area) findReportableService(ctx context.Context, idOrName string) (*model.Service, error) {
	principal := model.PrincipalOf(ctx)
	if principal.Role != model.Registrar {
		return r.FindService(state.ScopeOf(ctx), idOrName)
	}
	if own, err := FindOwnLease(r.View(), principal, model.ServiceID(idOrName)); err == nil {
		return own, nil
	}
	service, err := r.FindService(state.Everything, idOrName)
	isOfOtherKey := service != nil && (state.RegistrarOf(service) != "" || state.StoredProjectOf(r.View(), service) != "")
	if isOfOtherKey {
		return nil, nil
	}
	name := idOrName
	if service != nil {
		name = service.Name
	}
	if !principal.Scope.HasService(name) {
		return nil, nil
	}
	return service, err
}

// awaitsItsChecks reports whether a registered service in an instance, whose report was refused, should accept one in a
// moment. Either the service is new, or it runs and its node has yet to take it over from the server.
func (r *Area) awaitsItsChecks(ctx context.Context, id model.ServiceID) bool {
	service, err := r.findReportableService(ctx, string(id))
	if err != nil || service == nil || service.Gone() {
		return false
	}
	if !service.Announced || service.External != nil || service.Desired != model.WantRunning {
		return false
	}
	isNew := r.Opts.Now().Sub(service.CreatedAt) < assignmentTime
	return isNew || service.Status == model.ServiceDeploying || service.Status == model.ServiceRunning
}
