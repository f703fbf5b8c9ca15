package agent

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// awaitVolumes prepares the volumes of a step that starts a machine, and reports whether the step can continue. It
// waits until the server has stored their ids, so that no data is written to a volume that could be created again. If a
// volume is missing, the launch has failed.
func (a *Agent) awaitVolumes(ctx context.Context, step steps.Step) bool {
	for pause := 5 * time.Millisecond; ; pause = min(pause*3/2, time.Second) {
		confirmed, err := a.volumes.PrepareLaunch(ctx, step.Wanted, step.Verb == steps.Relaunch)
		if err != nil {
			_ = a.recordLaunch(ctx, step.Machine, err) // records err, and returns an error only if ctx has ended
			return false
		}
		if confirmed {
			return true
		}
		a.reportDue.Raise()
		if !a.wants(step.Machine) || !delay.Sleep(ctx, pause) {
			return false
		}
	}
}

// fillVolumes writes the initial data to the existing volumes of a new machine, and reports whether the step can
// continue.
func (a *Agent) fillVolumes(ctx context.Context, step steps.Step) bool {
	if step.Verb != steps.Launch {
		return true
	}
	fill := a.volumes.PlanFill(step.Wanted)
	return fill == nil || a.downloadFor(ctx, step, "filling its volumes", fill)
}

// fillRoot prepares the root volume of a persistent instance that has never run, and reports whether the step can
// continue.
func (a *Agent) fillRoot(ctx context.Context, step steps.Step) bool {
	if step.Verb != steps.Launch || step.Wanted.Root == nil || !step.Wanted.Root.New {
		return true
	}
	return a.downloadFor(ctx, step, "preparing its root volume", func(ctx context.Context) error {
		host, ok := a.options.Driver.(driver.Roots)
		if !ok {
			return errors.New("this node cannot run persistent instances: launch it on another node")
		}
		spec, err := steps.SpecOf(step)
		if err != nil {
			return err
		}
		return host.FillRoot(ctx, spec)
	})
}
