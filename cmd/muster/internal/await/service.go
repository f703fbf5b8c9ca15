package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// ServiceGoal is the state to wait for.
type ServiceGoal string

// The goals of a wait for a service.
const (
	ServiceHealthy ServiceGoal = "HEALTHY"
	ServiceStopped ServiceGoal = "STOPPED"
	ServiceRemoved ServiceGoal = "REMOVED"
)

// judge decides whether a service has reached the goal, can no longer reach it, or still can. s is nil if the service
// no longer exists.
func (g ServiceGoal) judge(s *client.Service) kit.Verdict {
	if s == nil {
		return kit.VerdictOf(g == ServiceRemoved)
	}
	switch s.Status {
	case model.ServiceRunning:
		if g == ServiceHealthy && s.Health == model.HealthOK {
			return kit.Reached
		}
	case model.ServiceStopped:
		if g == ServiceHealthy { // a command that exited with 0 has succeeded
			return kit.VerdictOf(s.Desired == model.WantRunning && s.ExitCode != nil && *s.ExitCode == 0)
		}
		return kit.VerdictOf(g == ServiceStopped)
	case model.ServiceFailed: // a failed service does not run, so a stop has succeeded
		if g != ServiceRemoved {
			return kit.VerdictOf(g == ServiceStopped)
		}
	case model.ServiceLost:
		if g != ServiceRemoved {
			return kit.Missed
		}
	case model.ServiceRemoved, model.ServiceRemoving:
		if g != ServiceRemoved {
			return kit.Missed
		}
		if s.Status == model.ServiceRemoved {
			return kit.Reached
		}
	}
	return kit.Undecided
}

// judgeInstance decides whether the instance of a service prevents the goal.
func (g ServiceGoal) judgeInstance(i *client.Instance) kit.Verdict {
	if g == ServiceHealthy {
		switch i.Status {
		case model.Failed, model.Stopped, model.Lost, model.Terminating, model.Terminated:
			return kit.Missed
		}
	}
	return kit.Undecided
}

// ServiceWait is a goal for a service, with the time allowed to reach it.
type ServiceWait struct {
	Goal    ServiceGoal
	Timeout time.Duration
}

// serviceWatch waits for a service and its instance.
type serviceWatch struct {
	*ServiceWait
	show func(*client.Service)

	mu      sync.Mutex
	service *client.Service // last known state
	present bool            // the watch has returned it
	outcome kit.Verdict
	because string // reason from its instance
	start   startWatch
}

func (w *ServiceWait) newWatch(s *client.Service, show func(*client.Service)) *serviceWatch {
	return &serviceWatch{ServiceWait: w, service: s, show: show, start: newStartWatch()}
}

// Run waits until the service reaches the goal, can no longer reach it, or the time is up. It returns the last known
// state.
func (w *ServiceWait) Run(
	ctx context.Context, api *client.Client, s *client.Service, show func(*client.Service),
) (*client.Service, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	watch := w.newWatch(s, show)
	watches, ctx := errgroup.WithContext(ctx)
	watches.Go(func() error { return watch.awaitStart(ctx) })
	watches.Go(func() error { return watch.poll(ctx, api) })
	watches.Go(func() error {
		if s.Address != "" {
			return watch.onService(client.Event{Service: s})
		}
		filter := &model.ServiceFilter{InstanceID: &s.InstanceID, Name: &s.Name}
		err := api.WatchServices(ctx, filter, client.WatchOptions{}, watch.onService)
		return kit.PollService(api, s.ID).ContinueWait(ctx, err, watch.onService)
	})
	watches.Go(func() error {
		if s.InstanceID == "" {
			return nil
		}
		filter := &model.HealthFilter{InstanceID: &s.InstanceID, Kinds: []model.ChangeKind{model.KindInstance}}
		err := api.WatchHealth(ctx, filter, client.WatchOptions{}, watch.onInstance)
		err = kit.PollInstance(api, s.InstanceID).ContinueWait(ctx, err, watch.onInstance)
		if model.CodeOf(err) == model.NotFound { // removed with the service; the other watch reports that
			return nil
		}
		return err
	})
	return watch.result(watches.Wait())
}

// result returns the last known state of the service, and why it has not reached the goal. err has ended the wait.
func (w *serviceWatch) result(err error) (*client.Service, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.service
	switch {
	case w.outcome == kit.Reached:
		return s, nil
	case w.outcome == kit.Missed:
		return s, &exit.WaitError{
			Text: fmt.Sprintf("%s is %s instead of %s: %s; see muster why %s", s.ID, s.Status, w.Goal, w.reason(), s.ID),
		}
	case errors.Is(err, context.DeadlineExceeded) && w.awaitsOnlyChecks(s):
		return s, &exit.WaitError{Text: fmt.Sprintf(
			"after %s, %s is HEALTHY only by earlier runs: %s; see muster service show %[2]s",
			output.FormatDuration(w.Timeout), s.ID, DescribeUnconfirmed(s))}
	case errors.Is(err, context.DeadlineExceeded):
		text := fmt.Sprintf("%s is still %s after %s instead of %s",
			s.ID, describe.ServiceState(s), output.FormatDuration(w.Timeout), w.Goal)
		if reason := describe.ReasonOf(s); reason != "" {
			text += ": " + reason
		}
		return s, &exit.WaitError{Text: fmt.Sprintf("%s; the operation continues, see muster why %s", text, s.ID)}
	}
	return s, err
}

func (w *serviceWatch) reason() string {
	return cmp.Or(w.because, describe.ReasonOf(w.service), "no reason given")
}

// onService handles an event of the service. Other services with the same name are ignored.
func (w *serviceWatch) onService(e client.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.outcome != kit.Undecided: // an event that was in flight must not undo the result
	case e.Service != nil && e.Service.ID == w.service.ID:
		w.service, w.present = e.Service, true
		w.show(e.Service)
		w.outcome = w.Goal.judge(e.Service)
		if w.start.pending(e.Service, w.outcome) {
			w.outcome = kit.Undecided
		}
		if w.awaitsOnlyChecks(e.Service) && awaitsRun(e.Service) {
			w.outcome = kit.Undecided
		}
	case e.Type == model.EventSynced && (!w.present || e.Left):
		w.outcome = w.Goal.judge(nil)
	}
	return w.decided()
}

// onInstance handles an event of the instance.
func (w *serviceWatch) onInstance(e client.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Instance != nil && w.outcome == kit.Undecided {
		if w.outcome = w.Goal.judgeInstance(e.Instance); w.outcome == kit.Missed {
			w.because = strings.TrimSuffix(fmt.Sprintf("its instance %s is %s: %s",
				e.Instance.ID, e.Instance.Status, e.Instance.StatusReason), ": ")
		}
	}
	return w.decided()
}

func (w *serviceWatch) decided() error {
	if w.outcome != kit.Undecided {
		return kit.ErrDecided
	}
	return nil
}
