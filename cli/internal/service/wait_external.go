package service

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// externalPollPause is longer than the server needs to commit the result of a run.
const externalPollPause = 500 * time.Millisecond

// pollExternal waits until an external service is healthy by runs of its present checks. A subscription cannot tell
// that: an edited check keeps its status until it has run, and a run that changes nothing is no event.
func (w *serviceWatch) pollExternal(ctx context.Context, api *client.Client, service *client.Service) error {
	hasRun := hasRunAllChecks(service) || service.Health != model.HealthOK
	for {
		isUnconfirmed := service.Health == model.HealthOK && !(hasRun && hasRunAllChecks(service))
		if !isUnconfirmed {
			if err := w.onService(client.Event{Service: service}); err != nil {
				return err
			}
		}
		hasRun = hasRun || hasRunAllChecks(service)
		if !delay.Sleep(ctx, externalPollPause) {
			return ctx.Err()
		}
		latest, err := readExternal(ctx, api, service.ID)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			service = latest
		case model.CodeOf(err) != model.Unavailable:
			return err
		}
	}
}

func readExternal(ctx context.Context, api *client.Client, id model.ServiceID) (*client.Service, error) {
	service, err := api.Service(ctx, id)
	if model.CodeOf(err) == model.Forbidden { // a REGISTRAR has no queries, but an empty update returns its service
		return api.UpdateService(ctx, model.UpdateServiceInput{ID: id})
	}
	return service, err
}

func hasRunAllChecks(service *client.Service) bool {
	return !slices.ContainsFunc(service.Checks, func(check model.Check) bool {
		hasRun := func(result model.CheckResult) bool { return result.Name == check.Name && result.At != nil }
		return check.Connects() && !slices.ContainsFunc(service.CheckResults, hasRun)
	})
}

// awaitFirstAnswer gives the HTTP checks of a published external service a second to run, because only their answer
// shows whether they end at a redirect.
func awaitFirstAnswer(ctx context.Context, api *client.Client, service *client.Service) {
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
