package state

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Each function here words the reason for the verdict of a record. A new reason is an event for subscribers, so a reason
// has no age and no output of a check.

// NodeReason says why a node has the severity of NodeVerdict.
func NodeReason(node *model.Node) string {
	switch verdict := NodeVerdict(node); {
	case verdict.Stale, !node.Live():
		return cmp.Or(node.StatusReason, "it is "+string(node.Status))
	case verdict.State == Degraded:
		return worstConditionOf(node).Message
	case verdict.State == drained:
		return "it is drained"
	case verdict.State == draining:
		return "it is being drained"
	case verdict.State == cordoned:
		return "it is cordoned"
	case verdict.State == model.Simulated:
		return "simulated: it runs no programs"
	}
	return "it sends heartbeats"
}

// worstConditionOf returns the first of the worst problems of a node itself.
func worstConditionOf(node *model.Node) (worst model.NodeCondition) {
	for _, condition := range slices.Backward(node.Conditions) {
		isMilder := SeverityOfConditions(condition) != model.SeverityCritical &&
			SeverityOfConditions(worst) == model.SeverityCritical
		if !condition.Notice && IsOfNode(condition) && !isMilder {
			worst = condition
		}
	}
	return worst
}

// InstanceRecordReason says why an instance has the severity of InstanceRecordVerdict.
func InstanceRecordReason(instance *model.Instance) string {
	switch {
	case KeepsCrashing(instance):
		return "it keeps crashing, and was restarted " + phrase.Counted(instance.Restarts, "time")
	case instance.StatusReason != "":
		return instance.StatusReason
	case instance.Status == model.Running:
		return "its process runs"
	case instance.Status == model.Provisioning:
		return "it is starting"
	}
	return "it is " + string(instance.Status)
}

// ServiceRecordReason says why a service has the severity of ServiceRecordVerdict.
func ServiceRecordReason(service *model.Service) string {
	verdict := ServiceRecordVerdict(service)
	isStarting := verdict.State == Starting
	switch {
	case IsInMaintenance(service):
		return phrase.Maintenance(service.Maintenance)
	case verdict.Severity.IsProblem():
		return cmp.Or(describeFailure(service), "it is "+verdict.State)
	case verdict.Severity == model.SeverityOK:
		return describeHealthy(service)
	case service.Status == model.ServicePending && service.StartedAt == nil: // its StatusReason may name an earlier status
		return "it waits for its instance to run"
	case service.StatusReason != "":
		return service.StatusReason
	case isStarting && len(service.Checks) > 0 && (service.Announced || service.Status == model.ServiceRunning):
		return "it waits for the first result of its checks"
	case isStarting:
		return "it is starting"
	}
	return "it is " + string(service.Status)
}

func describeFailure(service *model.Service) string {
	if service.Status != model.ServiceRunning || service.Health != model.HealthOK {
		return cmp.Or(service.HealthReason, service.StatusReason)
	}
	if FailsForOwner(service) {
		return service.Replica.Failure()
	}
	for _, result := range service.CheckResults {
		if result.Status == model.CheckCritical || result.Status == model.CheckWarning {
			return "its check " + result.Name + " is " + string(result.Status)
		}
	}
	return ""
}

func describeHealthy(service *model.Service) string {
	switch {
	case len(service.Checks) > 0:
		return "all of its checks are OK"
	case service.External != nil:
		return "it has no checks"
	case service.Announced:
		return "it has no checks, and its instance runs"
	}
	return "its process runs"
}
