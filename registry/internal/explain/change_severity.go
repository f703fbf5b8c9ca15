package explain

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// ChangeSeverity judges the status and health that a change has given its object. It reads nothing else.
func ChangeSeverity(c *model.Change) model.Severity {
	if c.Deleted {
		return model.SeverityIdle
	}
	switch c.Kind {
	case model.KindNode:
		return nodeSeverity(c.Node)
	case model.KindInstance:
		return state.InstanceSeverity(c.Instance)
	case model.KindService:
		return serviceSeverity(c.Service)
	case model.KindApp:
		return appSeverity(c.App)
	case model.KindProject:
		return projectSeverity(model.ProjectStatus(c.Status))
	case model.KindHost:
		return hostSeverity(model.HostStatus(c.Status))
	case model.KindCluster:
		if c.Condition.Status == model.Holds {
			return conditionSeverity(c.Condition.Name)
		}
	}
	return model.SeverityOK
}

// PresentSeverity is ChangeSeverity for an object of the present state. Its status may look well although its node is
// silent, or although its visitors get no answers.
func PresentSeverity(e Explainer, c *model.Change) model.Severity {
	own := ChangeSeverity(c)
	switch c.Kind {
	case model.KindInstance:
		return withNode(e.View, own, c.Instance)
	case model.KindService:
		return withNode(e.View, own, e.View.AnyInstance(c.Service.InstanceID))
	case model.KindApp:
		return raiseSeverity(own, e.AppVerdict(c.App).Severity)
	}
	return own
}

// SubjectSeverity judges the subject of a problem that begins, changes or ends. Its other problems count as they are
// now, so that a notice or the end of one problem does not make it look well.
func SubjectSeverity(v state.View, p *model.Problem) model.Severity {
	severity := p.Severity
	if p.Notice || p.EndedAt != nil {
		severity = subjectStatusSeverity(v, p)
	}
	scope := v.Scope
	v.Scope = state.Scope{} // a key for some nodes could not walk the problems
	for _, other := range state.Problems.From(v, "") {
		isSibling := other.SubjectID == p.SubjectID && other.Kind == p.Kind && other.ID != p.ID
		if isSibling && !other.Notice && state.SeesProblem(v, scope, other) {
			severity = raiseSeverity(severity, other.Severity)
		}
	}
	return severity
}

// subjectStatusSeverity judges the present status of a problem's subject. One that is gone is IDLE.
func subjectStatusSeverity(v state.View, p *model.Problem) model.Severity {
	switch p.Kind {
	case model.KindNode:
		if n := v.NodeByUID(model.NodeUID(p.SubjectID)); n != nil {
			return nodeSeverity(n)
		}
	case model.KindInstance:
		if i := v.Instance(model.InstanceID(p.SubjectID)); i != nil {
			return withNode(v, state.InstanceSeverity(i), i)
		}
	case model.KindService:
		if s := v.Service(model.ServiceID(p.SubjectID)); s != nil {
			return withNode(v, serviceSeverity(s), v.AnyInstance(s.InstanceID))
		}
	case model.KindApp:
		if a := v.App(model.AppID(p.SubjectID)); a != nil {
			return appSeverity(a)
		}
	case model.KindProject:
		if project := state.Projects.Get(v, p.Project); project != nil && project.Applied != nil {
			return projectSeverity(project.Applied.Status)
		}
	default:
		return model.SeverityOK
	}
	return model.SeverityIdle
}

// raiseSeverity returns other if that is a worse problem, and otherwise own.
func raiseSeverity(own, other model.Severity) model.Severity {
	if other.IsProblem() && own != model.SeverityCritical {
		return other
	}
	return own
}

// withNode raises the severity of an instance, or of a service in it, if its node is silent.
func withNode(v state.View, own model.Severity, i *model.Instance) model.Severity {
	return SeverityOn(v.NodeByUID(state.NodeOf(i)), own, i)
}

// SeverityOn is withNode for a given state of the node, which may be nil.
func SeverityOn(n *model.Node, own model.Severity, i *model.Instance) model.Severity {
	switch {
	case own == model.SeverityIdle, !isSilent(n):
		return own
	case i.Status == model.Stopping, i.Status == model.Terminating:
		return raiseSeverity(own, model.SeverityWarning)
	}
	return model.SeverityCritical
}

func nodeSeverity(n *model.Node) model.Severity {
	switch {
	case n.Status == model.Healthy:
		return model.SeverityOK
	case n.Status == model.Unhealthy && n.Drain != nil && n.Drain.Done != nil: // nothing should run there
		return model.SeverityWarning
	case n.Status == model.Unhealthy:
		return model.SeverityCritical
	case n.Status == model.Pruned && !n.Forgotten:
		return model.SeverityWarning
	}
	return model.SeverityIdle
}

func serviceSeverity(s *model.Service) model.Severity {
	switch {
	case s.Gone():
		return model.SeverityIdle
	case state.IsPaused(s) && s.ReasonCode() == model.BecauseInstanceIdle:
		return model.SeverityIdle
	case state.IsPaused(s):
		return model.SeverityBusy
	case s.Health == model.HealthBad:
		return model.SeverityCritical
	case s.Health == model.HealthWarning, s.Status == model.ServiceUnknown:
		return model.SeverityWarning
	case s.Status == model.ServiceStopped:
		return model.SeverityIdle
	case s.Health == model.HealthOK:
		return model.SeverityOK
	}
	return model.SeverityBusy
}

func appSeverity(a *model.App) model.Severity {
	switch a.Status {
	case model.AppRunning:
		if a.Replicas == 0 {
			return model.SeverityIdle
		}
		return model.SeverityOK
	case model.AppStopped, model.AppCompleted:
		return model.SeverityIdle
	case model.AppDeploying, model.AppStopping, model.AppRemoving:
		return model.SeverityBusy
	case model.AppFailed:
		return model.SeverityCritical
	case model.AppDegraded:
		if a.ReadyReplicas == 0 {
			return model.SeverityCritical
		}
	}
	return model.SeverityWarning
}

func projectSeverity(status model.ProjectStatus) model.Severity {
	switch status {
	case model.ProjectRunning:
		return model.SeverityOK
	case model.ProjectStopped, model.ProjectRemoved, "":
		return model.SeverityIdle
	case model.ProjectDeploying, model.ProjectRemoving:
		return model.SeverityBusy
	case model.ProjectFailed:
		return model.SeverityCritical
	}
	return model.SeverityWarning
}

func hostSeverity(status model.HostStatus) model.Severity {
	switch status {
	case model.HostReady:
		return model.SeverityOK
	case model.HostPending:
		return model.SeverityBusy
	}
	return model.SeverityCritical
}
