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

// examine looks for problems of the host until ctx ends. The heartbeats report them.
func (a *Agent) examine(ctx context.Context) error {
	if host, ok := a.o.Driver.(driver.Health); ok {
		a.repeat(ctx, "host", a.interval, func(ctx context.Context) []model.NodeConditionInput {
			found := host.Problems(ctx)
			if slices.ContainsFunc(found, func(c model.NodeConditionInput) bool { return c.Code == model.SlowBoot }) {
				a.passDue.Raise() // no event tells that a boot has begun to hang
			}
			return append(a.ranking.addTo(found), a.volumes.FindWithheld()...)
		})
	}
	return nil
}

// examineUnits looks for failed units inside instances until ctx ends.
func (a *Agent) examineUnits(ctx context.Context) error {
	if host, ok := a.o.Driver.(driver.Health); ok {
		a.repeat(ctx, "units", func() time.Duration { return unitsInterval }, host.FailedUnits)
	}
	return nil
}

// repeat calls find until ctx ends, with a pause after each call, and replaces the conditions of a part of the agent.
func (a *Agent) repeat(ctx context.Context, part string, pause func() time.Duration, find func(context.Context) []model.NodeConditionInput) {
	for {
		if found := find(ctx); ctx.Err() == nil {
			a.setConditions(part, found)
		}
		if !delay.Sleep(ctx, delay.Aligned(pause())) {
			return
		}
	}
}
