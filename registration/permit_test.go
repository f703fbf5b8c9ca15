package registration_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

func TestFeed_WritesOnlyWithAPermit(t *testing.T) {
	t.Parallel()
	var allowed atomic.Bool
	var refusals atomic.Int64
	f, _, _ := opened(t, registration.FeedOptions{Permit: func(context.Context) error {
		if allowed.Load() {
			return nil
		}
		refusals.Add(1)
		return errors.New("another server may lead")
	}})
	entry := &model.Registration{Cluster: "prod", Protocol: "http", Service: "web", Address: "192.0.2.1", Priority: 1}
	for before, wanted := range []map[string]*model.Registration{{registration.Subject(entry): entry}, {}} {
		allowed.Store(false)
		refusals.Store(0)
		f.Replace(wanted)
		eventually(t, "two refusals", func() bool { return refusals.Load() >= 2 })
		if c := f.Counts(); c.Publishes+c.Markers != before {
			t.Fatalf("without a permit: %+v", c)
		}
		allowed.Store(true)
		eventually(t, "the write", func() bool { c := f.Counts(); return c.Publishes+c.Markers == before+1 })
	}
}
