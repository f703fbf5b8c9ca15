package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// serviceGoal is the state to wait for.
type serviceGoal string

const (
	serviceHealthy serviceGoal = "HEALTHY"
	serviceStopped serviceGoal = "STOPPED"
	serviceRemoved serviceGoal = "REMOVED"
)

// judge decides whether a service has reached the goal, can no longer reach it, or still can. s is nil if the service
// no longer exists.
func (g serviceGoal) judge(s *client.Service) verdict {
	if s == nil {
		return verdictOf(g == serviceRemoved)
	}
	switch s.Status {
	case model.ServiceRunning:
		if g == serviceHealthy && s.Health == model.HealthOK {
			return reached
		}
	case model.ServiceStopped:
		if g == serviceHealthy { // a command that exited with 0 has succeeded
			return verdictOf(s.Desired == model.WantRunning && s.ExitCode != nil && *s.ExitCode == 0)
		}
		return verdictOf(g == serviceStopped)
	case model.ServiceFailed: // a failed service does not run, so a stop has succeeded
		if g != serviceRemoved {
			return verdictOf(g == serviceStopped)
		}
	case model.ServiceLost:
		if g != serviceRemoved {
			return missed
		}
	case model.ServiceRemoved, model.ServiceRemoving:
		if g != serviceRemoved {
			return missed
		}
		if s.Status == model.ServiceRemoved {
			return reached
		}
	}
	return undecided
}

// judgeInstance decides whether the instance of a service prevents the goal.
func (g serviceGoal) judgeInstance(i *client.Instance) verdict {
	if g == serviceHealthy {
		switch i.Status {
		case model.Failed, model.Stopped, model.Lost, model.Terminating, model.Terminated:
			return missed
		}
	}
	return undecided
}

// service returns what to wait for, or nil without --wait.
func (w *waitFlags) service(g serviceGoal) *serviceWaiting {
	if !w.wanted {
		return nil
	}
	return &serviceWaiting{goal: g, timeout: w.timeout}
}

type serviceWaiting struct {
	goal    serviceGoal
	timeout time.Duration
}

// finishService waits if --wait is set, then prints the service.
func (a *app) finishService(ctx context.Context, api *client.Client, s *client.Service, w *serviceWaiting) error {
	var failure error
	if w != nil {
		line := startProgress(ctx, a.std.Err, serviceProgress(s))
		s, failure = w.await(ctx, api, s, func(s *client.Service) {
			line.show(serviceProgress(s))
			if s.Status == model.ServiceRunning && s.Health == model.HealthBad {
				line.keep() // this state can last until the timeout, and its cause is at the end of the line
			}
		})
		line.stop()
	}
	if wait := (*waitError)(nil); failure != nil && !errors.As(failure, &wait) {
		return failure
	}
	err := a.write(s, func(out io.Writer) { a.printServices(out, []*client.Service{s}) })
	return errors.Join(failure, err)
}

// serviceProgress describes the state of a service.
func serviceProgress(s *client.Service) string {
	text := fmt.Sprintf("%s %s", s.ID, s.Status)
	if s.Node != nil {
		text += " on " + string(s.Node.ID)
	}
	if s.Status == model.ServiceRunning {
		text += ", " + string(s.Health)
	}
	if reason := serviceReason(s); reason != "" {
		text += ": " + reason
	}
	return text
}

// serviceWatch waits for a service and its instance.
type serviceWatch struct {
	*serviceWaiting
	show func(*client.Service)

	mu      sync.Mutex
	service *client.Service // last known state
	present bool            // the watch has returned it
	outcome verdict
	because string // reason from its instance
	start   startWatch
}

// await waits until the service reaches the goal, can no longer reach it, or the time is up. It returns the last known
// state.
func (w *serviceWaiting) await(ctx context.Context, api *client.Client, s *client.Service, show func(*client.Service)) (*client.Service, error) {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	watch := &serviceWatch{serviceWaiting: w, service: s, show: show, start: newStartWatch()}
	watches, ctx := errgroup.WithContext(ctx)
	watches.Go(func() error { return watch.awaitStart(ctx) })
	watches.Go(func() error {
		filter := &model.ServiceFilter{InstanceID: &s.InstanceID, Name: &s.Name}
		err := api.WatchServices(ctx, filter, client.WatchOptions{}, watch.onService)
		return pollService(api, s.ID).after(ctx, err, watch.onService)
	})
	watches.Go(func() error {
		filter := &model.HealthFilter{InstanceID: &s.InstanceID, Kinds: []model.ChangeKind{model.KindInstance}}
		err := api.WatchHealth(ctx, filter, client.WatchOptions{}, watch.onInstance)
		err = pollInstance(api, s.InstanceID).after(ctx, err, watch.onInstance)
		if model.CodeOf(err) == model.NotFound { // removed with the service; the other watch reports that
			return nil
		}
		return err
	})
	err := watches.Wait()
	watch.mu.Lock()
	defer watch.mu.Unlock()
	s = watch.service
	switch {
	case watch.outcome == reached:
		return s, nil
	case watch.outcome == missed:
		return s, &waitError{fmt.Sprintf("%s is %s instead of %s: %s; see muster why %s", s.ID, s.Status, w.goal, watch.reason(), s.ID)}
	case errors.Is(err, context.DeadlineExceeded):
		text := fmt.Sprintf("%s is still %s after %s instead of %s", s.ID, serviceState(s), span(w.timeout), w.goal)
		if reason := serviceReason(s); reason != "" {
			text += ": " + reason
		}
		return s, &waitError{fmt.Sprintf("%s; the operation continues, see muster why %s", text, s.ID)}
	}
	return s, err
}

func (w *serviceWatch) reason() string {
	if w.because != "" {
		return w.because
	}
	if reason := serviceReason(w.service); reason != "" {
		return reason
	}
	return "no reason given"
}

// onService handles an event of the service. Other services with the same name are ignored.
func (w *serviceWatch) onService(e client.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.outcome != undecided: // an event that was in flight must not undo the result
	case e.Service != nil && e.Service.ID == w.service.ID:
		w.service, w.present = e.Service, true
		w.show(e.Service)
		w.outcome = w.goal.judge(e.Service)
		if w.start.pending(e.Service, w.outcome) {
			w.outcome = undecided
		}
	case e.Type == model.EventSynced && (!w.present || e.Left):
		w.outcome = w.goal.judge(nil)
	}
	return w.decided()
}

// onInstance handles an event of the instance.
func (w *serviceWatch) onInstance(e client.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Instance != nil && w.outcome == undecided {
		if w.outcome = w.goal.judgeInstance(e.Instance); w.outcome == missed {
			w.because = strings.TrimSuffix(fmt.Sprintf("its instance %s is %s: %s", e.Instance.ID, e.Instance.Status, e.Instance.StatusReason), ": ")
		}
	}
	return w.decided()
}

func (w *serviceWatch) decided() error {
	if w.outcome != undecided {
		return errDecided
	}
	return nil
}
