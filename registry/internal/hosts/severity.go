package hosts

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// severityOf judges the state of a domain. One that is DOWN because somebody has stopped its owner needs no attention.
func severityOf(v View, h *model.Host) model.Severity {
	var ofOwner model.Severity
	switch o := ownerOf(v, h.AppID); {
	case h.State == string(model.HostPending) && o.app != nil && state.HasCriticalProblem(v, string(h.AppID)):
		return model.SeverityCritical
	case h.State != state.Down, state.HasProblem(v, string(h.AppID)):
	case o.app != nil && o.app.Status != model.AppDeploying:
		ofOwner = state.AppVerdict(o.app).Severity
	case o.instance != nil:
		ofOwner = state.InstanceSeverity(o.instance)
	}
	if ofOwner == model.SeverityIdle || ofOwner == model.SeverityBusy {
		return ofOwner
	}
	return state.HostSeverity(h.State)
}
