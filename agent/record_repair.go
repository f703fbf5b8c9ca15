package agent

import (
	"context"
	"errors"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// repairRecords repairs the damaged records of machines from the registry's assignments, and returns the machines as
// they are afterwards. If a record cannot be repaired, it becomes a condition of the node, and the machine stays
// unchanged.
func (a *Agent) repairRecords(ctx context.Context, machines []driver.Status) []driver.Status {
	var found []model.NodeConditionInput
	repaired := false
	for _, m := range machines {
		if m.Damage == "" {
			continue
		}
		err := a.repairRecord(ctx, m.Spec.Machine)
		if err == nil {
			repaired = true
			continue
		}
		found = append(found, model.NodeConditionInput{
			Code: model.RecordDamaged, Object: m.Spec.Instance,
			Message: "the record of container " + m.Spec.Machine + " is damaged: " +
				m.Damage + "; it cannot be rewritten: " + err.Error() +
				". Restart the instance, or terminate it if it is no longer needed",
		})
	}
	a.conditions.Replace("records", found)
	if !repaired {
		return machines
	}
	whole, err := a.options.Driver.List(ctx)
	if err != nil {
		return machines // the next pass lists them again
	}
	return whole
}

func (a *Agent) repairRecord(ctx context.Context, machine string) error {
	mender, ok := a.options.Driver.(driver.Mender)
	if !ok {
		return errors.New("this agent cannot repair records")
	}
	a.mu.Lock()
	desired := a.state.fromServer(a.state.desired)
	a.mu.Unlock()
	if desired == nil {
		return errors.New("the server has not sent the settings of the instance yet")
	}
	i := slices.IndexFunc(desired.Instances, func(w *model.Assignment) bool { return w.Machine == machine })
	if i < 0 {
		return errors.New("the server has no such instance on this node")
	}
	spec, err := steps.SpecOf(steps.Step{Wanted: desired.Instances[i], Subnet: desired.Subnet, Epoch: desired.Epoch})
	if err != nil {
		return err
	}
	return mender.Mend(ctx, spec)
}
