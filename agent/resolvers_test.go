package agent_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
)

// resolverDriver counts how often it was asked to update name servers, in which it fails.
type resolverDriver struct {
	*drivertest.Fake
	asked *atomic.Int32
}

func (d resolverDriver) UpdateResolvers(context.Context) error {
	d.asked.Add(1)
	return errors.New("the disk is full")
}

// The agent asks its driver to refresh the name servers about every ten seconds.
func TestAgent_KeepsNameServersCurrent(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		var asked atomic.Int32
		w.wrap = func(one driver.Driver) driver.Driver { return resolverDriver{one.(*drivertest.Fake), &asked} }
		w.start()
		pass(35 * time.Second)
		if n := asked.Load(); n < 3 || n > 5 {
			t.Errorf("in 35 s it looked %d times, want once each 10 s", n)
		}
	})
}
