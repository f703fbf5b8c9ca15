package access_test

import (
	"context"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// overdue is a context whose deadline passes when it is closed.
type overdue chan struct{}

func (overdue) Deadline() (time.Time, bool) { return time.Time{}, false }

func (o overdue) Done() <-chan struct{} { return o }

func (overdue) Value(key any) any { return fixture.Ctx.Value(key) }

func (o overdue) Err() error {
	select {
	case <-o:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// If an agent takes the request for a command and does not answer before the caller's deadline, the caller gets
// UNAVAILABLE with the advice to run `muster why`.
func TestExec_AnAgentThatHangs(t *testing.T) {
	t.Parallel()
	w, n, i, _ := fixture.OpenWithLogs(t, core.Options{})
	there, leave := context.WithCancel(fixture.Ctx)
	gone := make(chan struct{})
	hangs := make(chan overdue, 1)
	go func() {
		defer close(gone)
		_ = w.AgentCalls.AgentRequests(there, n.UID, n.Incarnation, func(*model.AgentRequest) error {
			close(<-hangs) // it has taken the request, and the caller's time is up
			return nil
		})
	}()
	defer func() { leave(); <-gone }()
	fixture.Eventually(t, "the agent is asked", func() bool {
		caller := make(overdue)
		hangs <- caller
		_, err := w.AgentCalls.Exec(caller, i.ID, model.ExecRequest{Session: "s", Command: []string{"x"}})
		fixture.WantCode(t, err, model.Unavailable)
		select {
		case <-caller:
			fixture.WantText(t, err, "does not answer: see muster why i-1")
			return true
		default: // the agent was not there yet
			fixture.WantText(t, err, "is not connected: see muster why i-1")
			<-hangs
			return false
		}
	})
}

// A command in a stopped or failed instance is refused with CONFLICT, and the error says how to start the instance.
func TestExec_WhereNothingRuns(t *testing.T) {
	t.Parallel()
	for _, status := range []model.InstanceStatus{model.Stopped, model.Failed} {
		w, n, i, _ := fixture.OpenWithLogs(t, core.Options{})
		w.Report(t, n, secondReport, map[model.InstanceID]model.InstanceStatus{i.ID: status})
		_, err := w.AgentCalls.Exec(fixture.Ctx, i.ID, model.ExecRequest{Session: "s", Command: []string{"x"}})
		fixture.WantCode(t, err, model.Conflict)
		fixture.WantText(t, err, "is "+string(status)+": start it first, with muster instance start i-1")
	}
}
