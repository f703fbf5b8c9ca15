package agent

import (
	"context"
	"slices"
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
