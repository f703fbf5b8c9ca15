package core

import (
	"slices"

	"github.com/muster-cloud/muster/internal/drill"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const drillSetting = state.Kind[drill.Mark](model.KindSetting)

func drillMark(v View) *drill.Mark {
	v.Scope = state.Scope{}
	return drillSetting.Get(v, drill.Key)
}

// IsDrill reports whether the cluster was recovered for practice, whatever the scope of the view.
func IsDrill(v View) bool { return drillMark(v) != nil }

// IsFormerNode reports whether the cluster is a drill, and the node belongs to the real cluster.
func IsFormerNode(v View, uid model.NodeUID) bool {
	mark := drillMark(v)
	return mark != nil && slices.Contains(mark.FormerNodes, uid)
}
