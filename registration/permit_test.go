package registration_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/registration"
)

// The feed calls Permit before each write. While Permit refuses, the feed neither publishes nor removes, but retries.
func TestFeed_WritesOnlyWithAPermit(t *testing.T) {
	t.Parallel()
	var isPermitted atomic.Bool
	var refusals atomic.Int64
	feed := startFeed(t, registration.FeedOptions{Permit: func(context.Context) error {
		if isPermitted.Load() {
			return nil
		}
		refusals.Add(1)
		return errors.New("another server may lead")
	}})

	// A publication waits for the permit.
	feed.Replace(bySubject(entryWithoutTTL("web")))
	waitUntil(t, "the publication was refused twice", func() bool { return refusals.Load() >= 2 })
	wantEqual(t, "writes without a permit", feed.Counts().Publishes+feed.Counts().Markers, 0)
	isPermitted.Store(true)
	waitUntil(t, "the entry is published", func() bool { return feed.Counts().Publishes == 1 })

	// So does a removal.
	isPermitted.Store(false)
	refusals.Store(0)
	feed.Replace(nil)
	waitUntil(t, "the removal was refused twice", func() bool { return refusals.Load() >= 2 })
	wantEqual(t, "removal markers without a permit", feed.Counts().Markers, 0)
	isPermitted.Store(true)
	waitUntil(t, "the entry is removed", func() bool { return feed.Counts().Markers == 1 })
	wantEqual(t, "publishes", feed.Counts().Publishes, 1)
}
