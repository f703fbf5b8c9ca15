package insight

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// adjustedReason says why an object has another severity than its record.
func adjustedReason(v View, c *model.Change, severity model.Severity) string {
	if n := v.NodeByUID(state.NodeOf(explain.InstanceOf(v, c))); isSilent(n) {
		return nodeReason(n)
	}
	if c.Instance != nil {
		for _, s := range state.LiveServicesOf(v, c.Instance.ID) {
			if explain.EffectOnInstance(s.Status, state.ServiceVerdict(s).Severity) == severity {
				return serviceReason(s)
			}
		}
	}
	if problems := state.ProblemsOf(v, c.ObjectID); len(problems) > 0 && severity.IsProblem() {
		return problems[0].Summary
	}
	return c.Reason
}

func nodeReason(n *model.Node) string { return fmt.Sprintf("its node %s is %s", n.ID, n.Status) }

func serviceReason(s *model.Service) string {
	return fmt.Sprintf("its service %s is %s", s.Name, state.ServiceVerdict(s).State)
}

// describeCause returns the reason for the derived event of an object whose record has none.
func (d *derivation) describeCause(c *model.Change) string {
	switch {
	case d.cause.ObjectID == c.ObjectID:
		return d.cause.Reason
	case d.cause.Kind == model.KindProblem && d.cause.Deleted:
		return "a problem has ended"
	}
	return ""
}
