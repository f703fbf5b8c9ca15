package agent

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// setConditions replaces the problems of the node that one part of the agent, such as "network", has found; none: all
// of them are solved. The next heartbeat reports them. See model.NodeCondition for the effect.
func (a *Agent) setConditions(part string, found []model.NodeConditionInput) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state.conditions == nil {
		a.state.conditions = map[string][]model.NodeConditionInput{}
	}
	if slices.ContainsFunc(found, runsNothing) != slices.ContainsFunc(a.state.conditions[part], runsNothing) {
		a.registerDue.Raise() // a registered node then sends its heartbeat at once
	}
	a.state.conditions[part] = found
}

// runsNothing reports whether a condition says that the node starts no programs at all.
func runsNothing(condition model.NodeConditionInput) bool {
	return condition.Code == model.CannotLaunch || condition.Code == model.Simulated
}

// conditionsLocked returns the problems that all parts have found, sorted by code and object, at most
// model.MaxNodeConditions; nil: there are none.
func (a *Agent) conditionsLocked() *[]model.NodeConditionInput {
	all := slices.Concat(slices.Collect(maps.Values(a.state.conditions))...)
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(left, right model.NodeConditionInput) int {
		return cmp.Or(strings.Compare(left.Code, right.Code), strings.Compare(left.Object, right.Object))
	})
	all = all[:min(len(all), model.MaxNodeConditions)]
	return &all
}
