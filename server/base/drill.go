package base

import (
	"slices"

	"github.com/muster-cloud/muster/internal/backup/drill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
)

const drillSetting = state.Kind[drill.Mark](model.KindSetting)

func drillMark(v View) *drill.Mark {
	return drillSetting.Get(v.Unrestricted(), drill.Key)
}

// IsDrill reports whether the cluster was recovered for practice, whatever the scope of the view.
func IsDrill(v View) bool { return drillMark(v) != nil }

// IsFormerNode reports whether the cluster is a drill, and the node belongs to the real cluster.
func IsFormerNode(v View, uid model.NodeUID) bool {
	mark := drillMark(v)
	return mark != nil && slices.Contains(mark.FormerNodes, uid)
}

// DrillSymptoms returns the notice that the cluster is a drill, or nothing.
func DrillSymptoms(v View) []state.Symptom {
	if !IsDrill(v) {
		return nil
	}
	return []state.Symptom{{
		Code:     problemcode.Drill,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Notice:   true,
		Summary:  "this cluster is a drill, and serves no visitors",
		Because: []string{
			"it was recovered with --drill, so all of its projects are isolated",
			"it sends no alerts, runs no scheduled jobs, orders no certificates and writes no backups",
		},
		Remedies: []model.Remedy{{
			Title:   "Look at an app",
			Text:    "look at an app, and delete the machine afterwards: %s",
			Command: "muster forward PROJECT/APP PORT",
		}},
	}}
}
