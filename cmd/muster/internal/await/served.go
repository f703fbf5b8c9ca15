package await

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// maxServed and askTime limit the time for one examination.
	maxServed = 10
	askTime   = 10 * time.Second
	// returnTime is the time that a URL gets after an update, for an app without a check that is still starting.
	returnTime = time.Minute
	returnPoll = 2 * time.Second
)

// Reacher examines a URL as `muster why` does.
type Reacher interface {
	ReachURL(ctx context.Context, url string) (*model.Reach, error)
}

// failingURLs examines the first URLs, and returns those whose app answers with a failure. It leaves out a URL whose
// requests reach no app, or whose app is in maintenance.
func failingURLs(ctx context.Context, api Reacher, urls []string) (failing []string) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	answers := make([]*model.Reach, min(len(urls), maxServed))
	var asking sync.WaitGroup
	for k := range answers {
		asking.Go(func() {
			if reach, err := api.ReachURL(ctx, urls[k]); err == nil {
				answers[k] = reach
			}
		})
	}
	asking.Wait()
	for k, reach := range answers {
		if reach == nil || len(reach.Links) == 0 {
			continue
		}
		if last := reach.Links[len(reach.Links)-1]; last.Kind == model.LinkCheck && last.Status == model.LinkBroken {
			failing = append(failing, urls[k])
		}
	}
	return failing
}

// Repaired returns an error if one of the URLs still fails after a minute.
func Repaired(ctx context.Context, api Reacher, urls []string) error {
	deadline := time.Now().Add(returnTime)
	for {
		urls = failingURLs(ctx, api, urls)
		if len(urls) > 0 && time.Now().After(deadline) {
			return errors.New(urls[0] + " is not served")
		}
		if len(urls) == 0 || !delay.Sleep(ctx, returnPoll) {
			return ctx.Err()
		}
	}
}
