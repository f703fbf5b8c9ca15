package hosts

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// severityOfDomain judges the state of a domain together with its owner, which is an app or an instance. A domain that
// is DOWN because somebody has stopped its owner needs no attention.
func severityOfDomain(v View, domain *model.Host) model.Severity {
	var ofOwner model.Severity
	ownerID := string(domain.AppID)
	app, instance := appstate.App(v, domain.AppID), v.Instance(model.InstanceID(ownerID))
	switch {
	case domain.State == string(model.HostPending) && app != nil && state.HasCriticalProblem(v, ownerID):
		return model.SeverityCritical
	case domain.State != state.Down, state.HasProblem(v, ownerID):
	case app != nil && app.Status != model.AppDeploying:
		ofOwner = appstate.AppRecordVerdict(app).Severity
	case instance != nil:
		ofOwner = state.InstanceSeverity(instance)
	}
	if ofOwner == model.SeverityIdle || ofOwner == model.SeverityBusy {
		return ofOwner
	}
	return state.HostSeverity(domain.State)
}
