package agent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// failuresForProblem is the number of failed launches in a row from which the node reports a problem.
const failuresForProblem = 3

// countLaunch maintains the condition LAUNCHES_FAILING from the result of a launch.
//
// An ephemeral instance that cannot start is terminated, and is no problem. So a broken node would fail every job of a
// pool unnoticed. Only failures to create the container count, because a wrong command or setting fails on every node.
// The next container that the node creates ends the condition.
func (a *Agent) countLaunch(step steps.Step, status driver.Status, err error) {
	const part = "launches"
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil && !status.NotCreated {
		a.state.failedLaunches = 0
		a.conditions.Replace(part, nil)
		return
	}
	if !step.Wanted.Ephemeral || isRefusal(err) {
		return
	}
	a.state.failedLaunches++
	if a.state.failedLaunches < failuresForProblem {
		return
	}
	reason := status.Reason
	if err != nil {
		reason = err.Error()
	}
	message := fmt.Sprintf("the node could not create the containers of several ephemeral instances in a row, "+
		"last %s: %s", step.Wanted.ID, reason)
	a.conditions.Replace(part, []model.NodeConditionInput{{
		Code:    model.LaunchesFailing,
		Message: model.Printable(message, model.MaxReasonBytes),
		Fix:     "muster doctor",
	}})
}

// isRefusal reports whether a driver has refused the settings of an instance.
func isRefusal(err error) bool {
	refusal, ok := errors.AsType[*model.Error](err)
	return ok && slices.Contains([]model.Code{model.Invalid, model.Forbidden, model.NotFound}, refusal.Code)
}
