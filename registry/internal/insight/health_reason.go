package insight

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// adjustedReason says why an object has another severity than its record.
func adjustedReason(v View, object *model.Change, severity model.Severity) string {
	if node := v.NodeByUID(state.NodeOf(explain.InstanceOf(v, object))); isSilent(node) {
		return nodeReason(node)
	}
	if object.Instance != nil {
		for _, service := range state.LiveServicesOf(v, object.Instance.ID) {
			if explain.EffectOnInstance(service.Status, state.ServiceVerdict(service).Severity) == severity {
				return serviceReason(service)
			}
		}
	}
	if problems := state.ProblemsOf(v, object.ObjectID); len(problems) > 0 && severity.IsProblem() {
		return problems[0].Summary
	}
	return object.Reason
}

func nodeReason(node *model.Node) string {
	return fmt.Sprintf("its node %s is %s", node.ID, node.Status)
}

func serviceReason(service *model.Service) string {
	return fmt.Sprintf("its service %s is %s", service.Name, state.ServiceVerdict(service).State)
}

// describeCause returns the reason for the derived event of an object whose record has none.
func (d *derivation) describeCause(object *model.Change) string {
	switch {
	case d.cause.ObjectID == object.ObjectID:
		return d.cause.Reason
	case d.cause.Kind == model.KindProblem && d.cause.Deleted:
		return "a problem has ended"
	}
	return ""
}
