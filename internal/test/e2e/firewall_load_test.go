package e2e_test

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// caller requests a page from another host at a steady rate, whether or not earlier requests have been answered.
type caller struct {
	net  *network
	from int
	addr string

	mu       sync.Mutex
	count    int
	failed   []request
	answered []time.Time // when the last requests began that were answered, without a failure since
}

// request is a failed request.
type request struct {
	began, ended time.Time
	err          error
}

// How often callers request, how long they wait, and how many answers in a row show that all is well.
const requestEvery, requestWait, answersInARow = 100 * time.Millisecond, 5 * time.Second, 5

func (c *caller) run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	for tick := time.NewTicker(requestEvery); ; {
		select {
		case <-ctx.Done():
			tick.Stop()
			return
		case <-tick.C:
			all.Go(c.request)
		}
	}
}

func (c *caller) request() {
	r := request{began: time.Now()}
	r.err = c.net.getPage(c.from, c.addr, requestWait)
	r.ended = time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	if r.err != nil {
		c.failed = append(c.failed, r)
		c.answered = nil
		return
	}
	c.answered = append(c.answered, r.began)
	c.answered = c.answered[max(0, len(c.answered)-answersInARow):]
}

// answeredSince reports whether the last requests began after a time and were all answered, and when the first of them
// began.
func (c *caller) answeredSince(since time.Time) (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.answered) < answersInARow {
		return time.Time{}, false
	}
	first := c.answered[0]
	for _, at := range c.answered {
		if at.Before(first) {
			first = at
		}
	}
	return first, first.After(since)
}

// requestAll starts the callers. The function that it returns ends them.
func (f *firewall) requestAll() func() {
	ctx, cancel := context.WithCancel(f.t.Context())
	var all sync.WaitGroup
	for _, c := range f.callers {
		all.Go(func() { c.run(ctx) })
	}
	return f.net.ending(cancel, &all)
}

// launchAndWatch launches short instances, one at a time, and terminates each when a watcher reports its end. Another
// watcher records withdrawn registration entries. The function that it returns ends that.
func (f *firewall) launchAndWatch(pause time.Duration) func() {
	ctx, cancel := context.WithCancel(f.t.Context())
	ended := make(chan *client.Instance, 100)
	var all sync.WaitGroup
	all.Go(func() {
		err := f.api.WatchInstances(ctx, nil, client.WatchOptions{}, func(e client.Event) error {
			if i := e.Instance; i != nil && (i.Status == model.Stopped || i.Status == model.Failed) {
				ended <- i
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			f.t.Errorf("the watcher ended: %v", err)
		}
	})
	all.Go(func() {
		filter := &model.RegistrationFilter{Cluster: "prod", Service: "web"}
		err := f.api.WatchRegistrations(ctx, filter, client.WatchOptions{}, func(e client.Event) error {
			if e.Left {
				f.withdrawn = append(f.withdrawn, time.Now())
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			f.t.Errorf("the watcher of entries ended: %v", err)
		}
	})
	all.Go(func() {
		count := 0
		for tick := time.NewTicker(pause); ; count++ {
			select {
			case <-ctx.Done():
				tick.Stop()
				f.t.Logf("%d launches", count)
				return
			case <-tick.C:
				f.launchOne(ctx, f.light[count%len(f.light)].id(), ended)
			}
		}
	})
	return f.net.ending(cancel, &all)
}

// launchOne launches an instance on a node, waits until it has ended, and terminates it.
func (f *firewall) launchOne(ctx context.Context, node string, ended <-chan *client.Instance) {
	f.launching.Lock()
	defer f.launching.Unlock()
	i, err := f.api.LaunchInstance(ctx, model.LaunchInstanceInput{
		Type: model.Nano, Image: "minimal", NodeID: &node, Command: []string{"true"},
	})
	late := time.After(time.Minute)
	for err == nil {
		select {
		case <-ctx.Done():
			return
		case <-late:
			err = errors.New("the watcher did not hear of its end")
		case now := <-ended:
			if now.ID != i.ID {
				continue
			}
			if now.Status == model.Failed {
				f.t.Errorf("%s on %s has failed: %s", i.ID, node, now.StatusReason)
			}
			if _, err = f.api.TerminateInstance(ctx, i.ID); err == nil {
				return
			}
		}
	}
	if ctx.Err() == nil {
		f.t.Errorf("launch on %s: %v", node, err)
	}
}
