package agent

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

const (
	// failuresForProblem is the number of failed launches in a row from which the node reports a problem.
	failuresForProblem = 3
	// launchPause is the time for which the problem lasts after the last failure.
	launchPause = 30 * time.Second
)

// countLaunch maintains the condition LAUNCHES_FAILING from the result of a launch.
//
// An ephemeral instance that cannot start is terminated, which frees its capacity. So a broken node is always the
// emptiest, and would fail every job of a queue. The condition keeps new instances away. Only failures to create the
// container count, because a wrong command or setting fails on every node.
//
// The condition expires, because a node without launches could never show that it works again. The next failure then
// raises the condition at once.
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
	a.conditions.ReplaceFor(part, launchPause, []model.NodeConditionInput{{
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
