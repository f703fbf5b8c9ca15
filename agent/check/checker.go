package check

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Options configures a Checker. Checks must have been validated.
type Options struct {
	Checks  []model.Check
	Probe   Probe
	Started time.Time // when the service started: initial delays begin then; default: when Run is called
	// Before has earlier results, for example from before a restart of the agent. Their statuses hold until enough runs
	// contradict them. Default: all checks are UNKNOWN.
	Before []model.CheckResult
	// Changed is called from any goroutine when the status of a check has changed, or its first run says UNKNOWN.
	// Default: no call.
	Changed func()
	Slots   chan struct{} // limits the runs at a time on the node to its capacity; default: no limit
	// Stuck is called from any goroutine after each run of a check that has been CRITICAL for three runs in a row. A
	// check that has never been OK is not stuck until a minute after its initial delay. Default: no call.
	Stuck func(check string)
	// Hurry is called from any goroutine. While it returns true, checks run every second, whatever their interval.
	// Default: they never do.
	Hurry func() bool
	// Epoch makes TCP and HTTP checks that pass run at multiples of their interval after it, for which one pause is
	// shorter. Waking the process costs more than such a check, so those of a node run together. Default: they do not.
	Epoch time.Time
	// AwaitReports waits until reports for TTL checks can arrive, or until ctx ends, and returns since when they can.
	// Default: they always can.
	AwaitReports func(ctx context.Context) (since time.Time)
	// Secret returns the present value of a secret for a header. It is called before each run. Default: none exists.
	Secret func(ctx context.Context, name string) (string, error)
	// Run makes one run of a check. Default: Probe.Run.
	Run func(context.Context, model.Check) Outcome
	// Noted is called from any goroutine after each result that counts. Default: no call.
	Noted func()
	// KeepsInterval omits the extra runs of a check that has never passed.
	KeepsInterval bool
}

// start returns when the service started, by the monotonic clock, so that setting the wall clock has no effect.
func (o Options) start() time.Time {
	now := time.Now()
	if o.Started.IsZero() {
		return now
	}
	return now.Add(-max(now.Sub(o.Started), 0))
}

// Checker runs the checks of one service. Its methods are safe for concurrent use.
type Checker struct {
	o Options

	mu     sync.Mutex
	checks []*state
}

// state is the state of one check. The Checker's mu guards hysteresis, stuck and result.
type state struct {
	check      model.Check
	hysteresis Hysteresis
	stuck      stuckCounter
	result     model.CheckResult
	reported   chan struct{} // TTL: signals a report
	awaited    time.Time     // until when a check that has never passed makes extra runs; zero: it has passed
	started    time.Time     // when its initial delay began; zero: when the service started
	resumed    time.Time     // after Continue: the time of its last result, or else started
	hasResult  bool          // Continue has taken over a result
	isMoved    bool          // Continue has found it on another port, so its service is not starting
}

// New returns a Checker. Run starts the checks.
func New(o Options) *Checker {
	if o.Changed == nil {
		o.Changed = func() {}
	}
	if o.Run == nil {
		o.Run = o.Probe.Run
	}
	c := &Checker{o: o}
	started := o.start()
	for _, check := range o.Checks {
		check = check.WithDefaults()
		s := &state{
			check:      check,
			hysteresis: Hysteresis{FailAfter: check.FailAfter, PassAfter: check.PassAfter},
			stuck:      stuckCounter{starting: started.Add(check.InitialDelay + max(startTime, check.StartPeriod))},
			result:     model.CheckResult{Name: check.Name, Status: model.CheckUnknown},
			reported:   make(chan struct{}, 1),
			awaited:    started.Add(check.InitialDelay + check.StartPeriod + slowStart),
		}
		i := slices.IndexFunc(o.Before, func(r model.CheckResult) bool { return r.Name == check.Name })
		if i >= 0 && o.Before[i].Status.Valid() {
			s.result, s.hysteresis.status = o.Before[i], o.Before[i].Status
		}
		c.checks = append(c.checks, s)
	}
	return c
}

// Run runs the checks until ctx ends, and returns after the last one has ended.
func (c *Checker) Run(ctx context.Context) error {
	started := c.o.start()
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range c.checks {
		if s.started.IsZero() {
			s.started = started
		}
		group.Go(func() error {
			c.follow(ctx, s)
			return nil
		})
	}
	return group.Wait()
}

// follow runs one check until ctx ends.
func (c *Checker) follow(ctx context.Context, s *state) {
	if s.isMoved {
		c.repeat(ctx, s, time.Now().Add(-s.check.Interval))
		return
	}
	last := s.started.Add(s.check.InitialDelay)
	if !delay.Sleep(ctx, time.Until(last)) {
		return
	}
	if s.resumed.IsZero() {
		last = time.Now()
	} else if s.resumed.After(last) {
		last = s.resumed
	}
	switch {
	case s.check.Kind == model.TTLCheck:
		c.await(ctx, s, last)
	case s.hasResult:
		c.repeat(ctx, s, last)
	case c.begin(ctx, s, s.started):
		c.repeat(ctx, s, time.Now())
	}
}

// firstPause is the pause between the first two runs of a check while the service may still be starting.
const firstPause = 100 * time.Millisecond

// startLook is the maximum duration of a failed run that is retried because the service may not listen yet.
const startLook = time.Second

// startInterval is the longest pause between two regular runs in the start period.
const startInterval = 5 * time.Second

// A check that has never passed makes an extra run after each extraPause, until slowStart after its start period.
const (
	extraPause = time.Second
	slowStart  = 5 * time.Minute
)

// runAfter makes the next run of a check after a pause, and also returns when that began. An extra run that passes
// takes its place, so that a long interval does not delay a service that has just become ready. Extra runs that fail
// do not count. False: ctx has ended.
func (c *Checker) runAfter(ctx context.Context, s *state, pause time.Duration) (Outcome, time.Time, bool) {
	due := time.Now().Add(pause)
	for {
		pause = time.Until(due)
		isExtra := pause > extraPause && time.Now().Before(s.awaited) && !c.o.KeepsInterval
		if isExtra {
			pause = extraPause
		}
		if pause > 0 && !delay.Sleep(ctx, pause) {
			return Outcome{}, time.Time{}, false
		}
		began := time.Now()
		o, ok := c.run(ctx, s)
		if o.isHealthy() {
			s.awaited = time.Time{}
		}
		isDue := !time.Now().Before(due) // also after an extra run that has taken so long
		if !ok || isDue || o.isHealthy() {
			return o, began, ok
		}
	}
}

func (o Outcome) isHealthy() bool { return o.Status == model.CheckOK || o.Status == model.CheckWarning }

// begin makes the first run of a check. For one interval the service may still be starting: a run that fails quickly is
// then retried and does not count. In the start period, no failure counts. False: ctx has ended.
func (c *Checker) begin(ctx context.Context, s *state, started time.Time) bool {
	var pause time.Duration
	for {
		o, began, ok := c.runAfter(ctx, s, pause)
		if !ok {
			return false
		}
		pause = max(2*pause, firstPause)
		starting := time.Since(began) < startLook && time.Since(started) < s.check.InitialDelay+s.check.Interval-pause
		if time.Since(started) < s.check.InitialDelay+s.check.StartPeriod {
			starting, pause = true, min(pause, startInterval, s.check.Interval)
		}
		if !starting || o.isHealthy() {
			c.note(s, o)
			return true
		}
		c.mu.Lock()
		s.result.Output = o.Output
		c.mu.Unlock()
	}
}

// run runs a check once. False: ctx has ended, and the outcome has no meaning.
func (c *Checker) run(ctx context.Context, s *state) (Outcome, bool) {
	filled, ok := c.awaitSecrets(ctx, s)
	if !ok || !c.enter(ctx) {
		return Outcome{}, false
	}
	defer c.leave()
	o := c.o.Run(ctx, filled)
	return o, ctx.Err() == nil
}

// repeat runs a check at each interval, measured from start to start. Missed runs are not made up for.
func (c *Checker) repeat(ctx context.Context, s *state, began time.Time) {
	gathers := !c.o.Epoch.IsZero() && s.check.Connects()
	passes := false
	for {
		pause := s.check.Interval
		if gathers && passes {
			pause -= began.Sub(c.o.Epoch) % pause
		}
		if c.o.Hurry != nil && c.o.Hurry() {
			pause = min(pause, time.Second)
		}
		o, at, ok := c.runAfter(ctx, s, pause-time.Since(began))
		if !ok {
			return
		}
		began = at
		c.note(s, o)
		passes = o.Status == model.CheckOK && c.isOK(s)
	}
}

func (c *Checker) isOK(s *state) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return s.result.Status == model.CheckOK
}

func (c *Checker) enter(ctx context.Context) bool {
	if c.o.Slots == nil {
		return ctx.Err() == nil
	}
	select {
	case c.o.Slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (c *Checker) leave() {
	if c.o.Slots != nil {
		<-c.o.Slots
	}
}

// note records the result of a run.
func (c *Checker) note(s *state, o Outcome) {
	now := time.Now()
	c.mu.Lock()
	turned := s.hysteresis.Observe(o.Status)
	isFirstUnknown := s.result.At == nil && o.Status == model.CheckUnknown
	s.result.Output, s.result.At = o.Output, &now
	if turned {
		s.result.Status, s.result.Since = s.hysteresis.Status(), &now
	}
	stuck := s.stuck.observe(o.Status, s.hysteresis.Status(), now)
	c.mu.Unlock()
	if turned || isFirstUnknown {
		c.o.Changed()
	}
	if c.o.Noted != nil {
		c.o.Noted()
	}
	if stuck && c.o.Stuck != nil {
		c.o.Stuck(s.check.Name)
	}
}

// Report records the status that a service reports for its TTL check. NOT_FOUND: the service has no TTL check of that
// name; INVALID: the status does not exist.
func (c *Checker) Report(name string, status model.CheckStatus, output string) error {
	if !status.Valid() {
		return model.InvalidField("status", "%.80q is not a status; use OK, WARNING, CRITICAL or UNKNOWN", status)
	}
	i := slices.IndexFunc(c.checks,
		func(s *state) bool { return s.check.Name == name && s.check.Kind == model.TTLCheck })
	if i < 0 {
		return model.Errorf(model.NotFound, "the service has no TTL check %.80q", name)
	}
	s := c.checks[i]
	c.note(s, Outcome{status, model.Storable(output, model.MaxOutputBytes)})
	select {
	case s.reported <- struct{}{}:
	default: // await has not received the previous one yet
	}
	return nil
}

// Results returns the results of all checks, in the order of Options.Checks.
func (c *Checker) Results() []model.CheckResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]model.CheckResult, len(c.checks))
	for i, s := range c.checks {
		all[i] = s.result
	}
	return all
}

// Ran reports whether every check has run at least once.
func (c *Checker) Ran() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.checks, func(s *state) bool { return s.result.At == nil })
}
