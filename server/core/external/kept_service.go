package external

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/services"
)

// NodeAwaiter waits until the node of an instance is connected, and returns since when it has been.
type NodeAwaiter func(context.Context, model.InstanceID) (connectedSince time.Time)

// AwaitNodesWith sets the function that the TTL check of a service in an instance calls before it expires. Call it
// before Run.
func (r *Area) AwaitNodesWith(await NodeAwaiter) { r.awaitNode = await }

// instanceChecker is a checker that can also check a service in an instance.
type instanceChecker interface {
	CheckInInstance(started time.Time, awaitReports func(context.Context) time.Time)
}

// adaptToInstance tells the checker of a service in an instance when its program has started, and how to wait for its
// node.
func (r *Area) adaptToInstance(one *runner) {
	checker, canAdapt := one.checker.(instanceChecker)
	if !canAdapt {
		return
	}
	started := one.service.CreatedAt
	if len(one.service.CheckResults) == 0 || one.service.Status == model.ServiceDeploying {
		started = one.since
	}
	checker.CheckInInstance(started, func(ctx context.Context) time.Time {
		return r.awaitNode(ctx, one.service.InstanceID)
	})
}

// isSameRun reports whether the reports to one state of a service in an instance still count for a later state.
func isSameRun(earlier, later *model.Service) bool {
	return earlier.DesiredRevision == later.DesiredRevision && reflect.DeepEqual(earlier.Checks, later.Checks)
}

// compareInInstance is compare for a service in an instance. Its first result makes it RUNNING. While it is LOST with
// its node, its results are stored but don't decide its health, so that they count again when the node returns.
func compareInInstance(s *model.Service, results []model.CheckResult, now time.Time) (*model.Service, string) {
	isResult := func(result model.CheckResult) bool { return result.At != nil || result.Status != model.CheckUnknown }
	if s.Status != model.ServiceRunning && !slices.ContainsFunc(results, isResult) {
		return nil, ""
	}
	next := s.Clone()
	if s.Status == model.ServiceDeploying {
		next.Status, next.StartedAt, next.EndedAt = model.ServiceRunning, &now, nil
	}
	if s.Status == model.ServiceLost {
		next.CheckResults = services.DatedResults(s.CheckResults, results, now)
	} else {
		var longAgo time.Time // so an added TTL check counts at once, as that of an external service does
		next = services.WithResults(next, results, longAgo, now)
	}
	switch {
	case next.Status == s.Status && services.HasSameHealth(s, next):
		return nil, ""
	case next.Health == model.HealthOK:
		next.NeverPublished = false // saves a second change of the service in the commit of its first entry
		return next, "all of its checks are OK"
	}
	return next, cmp.Or(services.DescribeTurnedCheck(s, next), next.HealthReason)
}
