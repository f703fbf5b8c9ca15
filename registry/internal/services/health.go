package services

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
func HealthOf(v View, service *model.Service) effectiveHealth {
	instance := v.AnyInstance(service.InstanceID)
	shouldRun := service.Desired == model.WantRunning && service.StartedAt != nil && !service.Gone()
	if instance != nil && shouldRun && instance.Status != model.Running {
		reason := "its instance " + string(instance.ID) + " is " + string(instance.Status)
		return effectiveHealth{model.HealthBad, reason}
	}
	node := v.NodeByUID(state.NodeOf(instance))
	if node != nil && shouldRun && node.Status != model.Healthy {
		reason := "its node " + string(node.ID) + " is " + string(node.Status) + ": " + node.StatusReason
		return effectiveHealth{model.HealthBad, reason}
	}
	reason := service.HealthReason
	if service.Health != model.HealthOK && reason == "" {
		reason = service.StatusReason
	}
	return effectiveHealth{service.Health, reason}
}

// ServiceHealth returns the health of a service, including that of its instance and node.
func (r *Area) ServiceHealth(service *model.Service) model.ServiceHealth {
	return HealthOf(r.View(), service).Health
}

// ServiceEvidence returns why a service is not healthy, or nil when it is.
func (r *Area) ServiceEvidence(service *model.Service) *model.Evidence {
	v := r.View()
	health := HealthOf(v, service)
	if health.Health == model.HealthOK {
		return nil
	}
	evidence := &model.Evidence{Reason: health.Reason, ExitCode: service.ExitCode}
	node := v.NodeByUID(state.NodeOf(v.AnyInstance(service.InstanceID)))
	if node != nil && node.Status != model.Healthy {
		if ofNode := r.heartbeats.NodeEvidence(node); ofNode != nil {
			evidence.LastBeat = ofNode.LastBeat
			evidence.Silence = ofNode.Silence
			evidence.MissedBeats = ofNode.MissedBeats
			evidence.ClockSkew = ofNode.ClockSkew
		}
	}
	return evidence
}

// CheckResults returns the results of a service's checks, with their last output if it is known.
func (r *Area) CheckResults(service *model.Service) []model.CheckResult {
	return r.CheckOutputs.resultsWithOutput(service)
}
