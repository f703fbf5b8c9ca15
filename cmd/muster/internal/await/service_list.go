package await

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// lastLook is the least time for the wait for a file, which --prune may have used up, and for each of its queries.
const lastLook = 2 * time.Second

// Services waits for services until a deadline, and replaces each by its last known state. wait may be nil.
//
// It reads all undecided services in each round, and pauses only between rounds. A subscription for each of up to 2,000
// services would exceed the server's limits.
func Services(
	ctx context.Context, api *client.Client, services []*client.Service, wait *ServiceWait, deadline time.Time,
) error {
	if wait == nil {
		return nil
	}
	if time.Until(deadline) < lastLook {
		deadline = time.Now().Add(lastLook)
	}
	watches := make([]*serviceWatch, len(services))
	for k, service := range services {
		watches[k] = wait.newWatch(service, func(*client.Service) {})
	}
	ends := make([]error, len(watches)) // what has ended the wait for each service
	for !readRound(ctx, api, watches, ends, deadline) && time.Now().Before(deadline) {
		if !delay.Sleep(ctx, ServicePollPause) {
			return ctx.Err()
		}
	}
	for k, watch := range watches {
		if ends[k] == nil {
			ends[k] = context.DeadlineExceeded
		}
		services[k], ends[k] = watch.result(ends[k])
	}
	return errors.Join(ends...)
}

// readRound reads each service whose wait has not ended, and stores in ends what ends it. It reports whether all waits
// have ended, and gives up the round if the server doesn't answer.
func readRound(
	ctx context.Context, api *client.Client, watches []*serviceWatch, ends []error, deadline time.Time,
) (isDone bool) {
	isDone = true
	for k, watch := range watches {
		if ends[k] != nil {
			continue
		}
		timed, cancel := context.WithTimeout(ctx, max(time.Until(deadline), lastLook))
		err := watch.readWithInstance(timed, api)
		isUnanswered := timed.Err() != nil || model.CodeOf(err) == model.Unavailable
		cancel()
		if isUnanswered && !errors.Is(err, kit.ErrDecided) {
			return false
		}
		ends[k] = err
		isDone = isDone && err != nil
	}
	return isDone
}

// readWithInstance judges the present state of the service, and then that of its instance if it has one.
func (w *serviceWatch) readWithInstance(ctx context.Context, api *client.Client) error {
	id := w.latest().InstanceID
	if err := w.read(ctx, api); err != nil || id == "" {
		return err
	}
	instance, err := api.Instance(ctx, id)
	if err != nil {
		return err
	}
	return w.onInstance(client.Event{Instance: instance})
}
