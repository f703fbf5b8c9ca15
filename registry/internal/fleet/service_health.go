package fleet

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// effectiveHealth is the health of a service, including its instance and node, with the reason.
type effectiveHealth struct {
	Health model.ServiceHealth
	Reason string
}

// HealthOf returns the health of a service. A service that should run is unhealthy if its instance or its node is.
func HealthOf(v View, s *model.Service) effectiveHealth {
	i := v.AnyInstance(s.InstanceID)
	meant := s.Desired == model.WantRunning && s.StartedAt != nil && !s.Gone()
	if i != nil && meant && i.Status != model.Running {
		return effectiveHealth{model.HealthBad, "its instance " + string(i.ID) + " is " + string(i.Status)}
	}
	if n := v.NodeByUID(state.NodeOf(i)); n != nil && meant && n.Status != model.Healthy {
		return effectiveHealth{model.HealthBad, "its node " + string(n.ID) +
			" is " + string(n.Status) + ": " + n.StatusReason}
	}
	reason := s.HealthReason
	if s.Health != model.HealthOK && reason == "" {
		reason = s.StatusReason
	}
	return effectiveHealth{s.Health, reason}
}

// ServiceHealth returns the health of a service, including that of its instance and node.
func (r *Area) ServiceHealth(s *model.Service) model.ServiceHealth {
	return HealthOf(r.View(), s).Health
}

// ServiceEvidence returns why a service is not healthy, or nil when it is.
func (r *Area) ServiceEvidence(s *model.Service) *model.Evidence {
	v := r.View()
	w := HealthOf(v, s)
	if w.Health == model.HealthOK {
		return nil
	}
	e := &model.Evidence{Reason: w.Reason, ExitCode: s.ExitCode}
	if n := v.NodeByUID(state.NodeOf(v.AnyInstance(s.InstanceID))); n != nil && n.Status != model.Healthy {
		if of := r.heartbeats.NodeEvidence(n); of != nil {
			e.LastBeat, e.Silence, e.MissedBeats, e.ClockSkew = of.LastBeat, of.Silence, of.MissedBeats, of.ClockSkew
		}
	}
	return e
}

// CheckResults returns the results of a service's checks, with their last output if it is known.
func (r *Area) CheckResults(s *model.Service) []model.CheckResult {
	return r.CheckOutputs.resultsWithOutput(s)
}
