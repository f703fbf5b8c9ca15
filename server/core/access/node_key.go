package access

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// risksOfRevoking returns a risk for each node in the cluster that has no other active key. The server would refuse the
// agent of such a node, and then take the node for lost.
func (r *Area) risksOfRevoking(v View, k *model.AccessKey) (risks []model.Warning) {
	if k.Role != model.NodeAgent || r.KeyStatus(k) != model.KeyActive {
		return nil
	}
	if k.NodeUID == "" && r.LastUsed(k) == nil { // created by hand, and given to no agent yet
		return nil
	}
	isOtherActiveKey := func(other *model.AccessKey) bool {
		return other.ID != k.ID && r.KeyStatus(other) == model.KeyActive
	}
	for node := range v.LiveNodes() {
		if !k.Scope.HasNode(node.ID) {
			continue
		}
		keys := state.KeysOfAgent(v, node)
		if !slices.Contains(keys, k) || slices.ContainsFunc(keys, isOtherActiveKey) {
			continue
		}
		risks = append(risks, model.Warning{
			Code: model.WarnNodeInUse,
			Message: fmt.Sprintf("%s is the key of the node %s, which the cluster loses together with its instances "+
				"and volumes, until the machine joins again", k.ID, node.ID),
			Avoid: fmt.Sprintf("to replace the secret, run muster key rotate %s --overlap 10m; to retire the machine, "+
				"run muster node remove %s", k.ID, node.ID),
		}.AsRisk(string(node.ID)))
	}
	return risks
}
