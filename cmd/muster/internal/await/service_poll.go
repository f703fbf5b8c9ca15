package await

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// ServicePollPause is longer than the server needs to commit the result of a run.
const ServicePollPause = 500 * time.Millisecond

// poll reads the service again and again until the wait is decided. A subscription cannot tell whether the checks have
// passed, because a run that changes no status is no event. A service in an instance has a subscription too, so poll
// reads it only while nothing but such a run is missing.
func (w *serviceWatch) poll(ctx context.Context, api *client.Client) error {
	for delay.Sleep(ctx, ServicePollPause) {
		service := w.latest()
		if service.Address == "" && !w.awaitsOnlyChecks(service) {
			continue
		}
		err := w.read(ctx, api)
		if ctx.Err() == nil && err != nil && model.CodeOf(err) != model.Unavailable {
			return err
		}
	}
	return ctx.Err()
}

func (w *serviceWatch) latest() *client.Service {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.service
}

// read judges the present state of the service. It returns kit.ErrDecided if that ends the wait.
func (w *serviceWatch) read(ctx context.Context, api *client.Client) error {
	id := w.latest().ID
	service, err := api.Service(ctx, id)
	if model.CodeOf(err) == model.Forbidden { // a REGISTRAR has no queries, but an empty update returns its service
		service, err = api.UpdateService(ctx, model.UpdateServiceInput{ID: id})
	}
	if err != nil {
		return err
	}
	return w.onService(client.Event{Service: service})
}

// awaitsOnlyChecks reports whether a service is HEALTHY as wanted, so that only the last runs of its checks can prolong
// the wait.
func (w *serviceWatch) awaitsOnlyChecks(service *client.Service) bool {
	isHealthy := service.Status == model.ServiceRunning && service.Health == model.HealthOK
	return w.Goal == ServiceHealthy && isHealthy && slices.ContainsFunc(service.Checks, model.Check.Connects)
}

// awaitsRun reports whether a HEALTHY service has a check that has yet to pass with its present settings.
func awaitsRun(service *client.Service) bool { return len(service.UnconfirmedChecks) > 0 }

// maxQuotedBytes limits the output of a check in an error, because that output can be a whole page.
const maxQuotedBytes = 100

// DescribeUnconfirmed says which check keeps a HEALTHY service from being trusted, with the output of its last run.
func DescribeUnconfirmed(service *client.Service) string {
	name := service.UnconfirmedChecks[0]
	for _, result := range service.CheckResults {
		if result.Name == name && result.Output != "" {
			return fmt.Sprintf("its check %s has not passed (last run: %s)",
				name, model.Printable(result.Output, maxQuotedBytes))
		}
	}
	return fmt.Sprintf("its check %s has not passed with its present settings", name)
}

func hasRunAllChecks(service *client.Service) bool {
	return !slices.ContainsFunc(service.Checks, func(check model.Check) bool {
		hasRun := func(result model.CheckResult) bool { return result.Name == check.Name && result.At != nil }
		return check.Connects() && !slices.ContainsFunc(service.CheckResults, hasRun)
	})
}

// FirstAnswer gives the HTTP checks of a published external service a second to run, because only their answer
// shows whether they end at a redirect.
func FirstAnswer(ctx context.Context, api *client.Client, service *client.Service) {
	isHTTP := func(check model.Check) bool { return check.Kind == model.HTTPCheck }
	if service.Address == "" || len(service.RegisterWhenStable) == 0 || !slices.ContainsFunc(service.Checks, isHTTP) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var err error
	for err == nil && !hasRunAllChecks(service) && delay.Sleep(ctx, 50*time.Millisecond) {
		service, err = api.Service(ctx, service.ID)
	}
}
