package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// unitsInterval is the interval between two examinations of the units in instances. Each starts a process per instance.
const unitsInterval = time.Minute

// monitorHost looks for problems of the host until ctx ends. The heartbeats report them.
func (a *Agent) monitorHost(ctx context.Context) error {
	if host, ok := a.options.Driver.(driver.Health); ok {
		a.pollConditions(ctx, "host", a.interval, func(ctx context.Context) []model.NodeConditionInput {
			found := host.Problems(ctx)
			if slices.ContainsFunc(found, isSlowBoot) {
				a.passDue.Raise() // no event tells that a boot has begun to hang
			}
			return append(a.ranking.addTo(found), a.volumes.FindWithheld()...)
		})
	}
	return nil
}

func isSlowBoot(condition model.NodeConditionInput) bool { return condition.Code == model.SlowBoot }

// monitorUnits looks for failed units inside instances until ctx ends.
func (a *Agent) monitorUnits(ctx context.Context) error {
	if host, ok := a.options.Driver.(driver.Health); ok {
		a.pollConditions(ctx, "units", func() time.Duration { return unitsInterval }, host.FailedUnits)
	}
	return nil
}

// pollConditions calls find until ctx ends, with a pause after each call, and replaces the conditions of a part of the
// agent.
func (a *Agent) pollConditions(
	ctx context.Context, part string, pause func() time.Duration, find func(context.Context) []model.NodeConditionInput,
) {
	for {
		found := find(ctx)
		if ctx.Err() == nil {
			a.setConditions(part, found)
		}
		if !delay.Sleep(ctx, delay.Aligned(pause())) {
			return
		}
	}
}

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
