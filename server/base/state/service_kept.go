package state

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// IsKeptByServer reports whether a service is in an instance, but not in the assignments of its node.
//
// Reports to TTL checks arrive at the server. If a registered service has no other checks, its node would only send
// those reports back, so the server keeps the service to itself. The node does keep a service for which it has work or
// responsibility: one with a node port, one that the node has registered, and one that the server has found there.
func IsKeptByServer(s *model.Service) bool {
	isRegisteredInInstance := s.Announced && s.External == nil && !s.OwnsInstance
	belongsToNode := s.RegisteredByNode() || s.Process != "" || len(s.Ports()) > 0
	if !isRegisteredInInstance || belongsToNode || !hasOnlyTTLChecks(s) {
		return false
	}
	switch s.Status {
	case model.ServicePending, model.ServiceDeploying, model.ServiceRunning, model.ServiceLost:
		return true
	}
	return false // any other status is from a time when the node had the service, and only the node can end it
}

func hasOnlyTTLChecks(s *model.Service) bool {
	isRun := func(check model.Check) bool { return check.Kind != model.TTLCheck }
	return len(s.Checks) > 0 && !slices.ContainsFunc(s.Checks, isRun)
}

// IsCheckedByServer reports whether the server runs the checks of a service now. It does for an external service, and
// for one that it keeps, unless that waits for its instance to start.
func IsCheckedByServer(s *model.Service) bool {
	if s.External != nil {
		return !s.Gone()
	}
	return s.Status != model.ServicePending && IsKeptByServer(s)
}

// LastingResults returns the results of a service that outlast a restart of its instance: the failed and overdue TTL
// checks of a registered service. Its program may be a nightly job, and a restart does not repair what that has missed.
func LastingResults(s *model.Service) []model.CheckResult {
	lasting := []model.CheckResult{}
	if !s.Announced || s.Replica != nil || s.Gone() {
		return lasting
	}
	for _, result := range s.CheckResults {
		isTTL := func(check model.Check) bool { return check.Name == result.Name && check.Kind == model.TTLCheck }
		hasFailed := result.Status == model.CheckCritical || result.Status == model.CheckWarning
		if hasFailed && slices.ContainsFunc(s.Checks, isTTL) {
			lasting = append(lasting, result)
		}
	}
	return lasting
}

// DiscardReports deletes the passing results of a service that the server keeps, because the program that has reported
// them is gone. The service then waits for its first report again.
//
// The server's checker has the reports in memory too. It starts afresh when it sees another DesiredRevision.
func (w *Writes) DiscardReports(s *model.Service, reason string) {
	next := s.Clone()
	next.CheckResults = LastingResults(s)
	if next.Status == model.ServiceRunning {
		next.Status, next.HealthReason = model.ServiceDeploying, ""
		next.Health = HealthByStatus(next)
		next.SetReason(model.Reason{})
	}
	w.AssignService(next, reason)
}
