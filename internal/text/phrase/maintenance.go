package phrase

import (
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// MaintenanceTarget describes what a maintenance was set for, such as "node web-1" or "labels rack=7,team=shop".
func MaintenanceTarget(target model.MaintenanceTarget) string {
	switch {
	case target.ServiceID != nil:
		return "service " + string(*target.ServiceID)
	case target.NodeID != nil:
		return "node " + string(*target.NodeID)
	case len(target.Selector) == 0:
		return "a removed node"
	}
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(target.Selector)) {
		pairs = append(pairs, key+"="+target.Selector[key])
	}
	return "labels " + strings.Join(pairs, ",")
}

// MaintenanceName names a maintenance in a sentence, such as "the maintenance mnt-3 of node web-1". id may be empty.
func MaintenanceName(id model.MaintenanceID, target model.MaintenanceTarget, byRegistrar bool) string {
	name := "the maintenance " + string(id)
	if byRegistrar {
		name = "the registrar's maintenance " + string(id)
	}
	return strings.TrimSpace(name) + " of " + MaintenanceTarget(target)
}
