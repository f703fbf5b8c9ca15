package proc

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/agent/internal/workers"
	"github.com/muster-cloud/muster/model"
)

// State is the state of a supervised process.
type State string

// States of a process.
const (
	Starting State = "STARTING" // it is being started, or its instance does not run
	Running  State = "RUNNING"
	Waiting  State = "WAITING" // it has ended, and starts again after a pause
	Stopping State = "STOPPING"
	Stopped  State = "STOPPED" // as requested, or it has completed its work
	Failed   State = "FAILED"  // it is not started again until its generation is raised
)

// Spec specifies a process that should run.
type Spec struct {
	driver.ProcessSpec // Note is reserved for the Supervisor

	Generation int64               // a higher one than that of the running process restarts it
	Artifact   string              // SHA-256 checksum of its artifact; stored with the process
	Restart    model.RestartPolicy // applies when it ends by itself
	Stop       driver.Stop         // how it is stopped; Grace 0: 10 s
}

// Status is the present status of a process.
type Status struct {
	Ref        driver.ProcessRef
	State      State
	Generation int64
	PID        int    // while it runs
	ExitCode   *int   // of its last end; nil: unknown, or it has not ended
	Reason     string // why it does not run
	Restarts   int    // by policy, since the last requested start
	Started    time.Time
	Ended      time.Time
	Next       time.Time        // while Waiting: the next start
	Overdue    bool             // while Stopped: it was killed after its grace period, as Reason says
	ReasonCode model.ReasonCode // of Reason
	// ReasonOutput is the end of Reason that the process has printed.
	ReasonOutput string
}

// Options configures a Supervisor. Driver is required.
type Options struct {
	Driver driver.Processes
	// Changed is called from any goroutine after the status of a process has changed. It must not wait for the
	// Supervisor. Default: no call.
	Changed func(driver.ProcessRef)
	Retry   time.Duration // pause after a failed operation; default 5 s
	Logger  *slog.Logger  // default: none
}

// Supervisor keeps processes in their desired state. Its methods are safe for concurrent use.
type Supervisor struct {
	o       Options
	workers *workers.Pool // one worker for each keeper

	mu      sync.Mutex
	keepers map[driver.ProcessRef]*keeper
}

// New returns a Supervisor without processes. Run starts its work.
func New(o Options) *Supervisor {
	if o.Changed == nil {
		o.Changed = func(driver.ProcessRef) {}
	}
	if o.Retry <= 0 {
		o.Retry = 5 * time.Second
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &Supervisor{o: o, keepers: map[driver.ProcessRef]*keeper{}, workers: workers.New()}
}

// Run works until ctx ends. The processes continue.
func (s *Supervisor) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		for ref := range s.o.Driver.WatchProcesses(ctx) {
			s.Look(ref)
		}
		return nil
	})
	group.Go(func() error { return s.workers.Run(ctx) })
	return group.Wait()
}

// Keep keeps a process running, or changes the settings of a supervised one. A running process of the same generation
// is not restarted.
func (s *Supervisor) Keep(spec Spec) {
	if spec.Stop.Grace <= 0 {
		spec.Stop.Grace = 10 * time.Second
	}
	s.want(spec.ProcessRef, want{kind: wantRunning, spec: spec, stop: spec.Stop})
}

// Halt stops a process and keeps it stopped. Its status and log remain.
func (s *Supervisor) Halt(ref driver.ProcessRef, stop driver.Stop) {
	s.want(ref, want{kind: wantStopped, stop: stop})
}

// Drop stops a process and deletes its status and log. Then the Supervisor forgets it.
func (s *Supervisor) Drop(ref driver.ProcessRef) { s.want(ref, want{kind: wantGone}) }

// StopAndDrop is like Drop. If stop names a signal, the process gets that and the grace period before it is killed.
func (s *Supervisor) StopAndDrop(ref driver.ProcessRef, stop driver.Stop) {
	s.want(ref, want{kind: wantGone, stop: stop})
}

// Forget ends the supervision of a process and leaves the process as it is.
func (s *Supervisor) Forget(ref driver.ProcessRef) { s.want(ref, want{kind: wantNothing}) }

// Look examines a process at once, for example after its instance has changed.
func (s *Supervisor) Look(ref driver.ProcessRef) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k, ok := s.keepers[ref]; ok {
		k.nudge()
	}
}

// List returns the status of all supervised processes, sorted by reference.
func (s *Supervisor) List() []Status {
	s.mu.Lock()
	keepers := slices.Collect(maps.Values(s.keepers))
	s.mu.Unlock()
	all := make([]Status, 0, len(keepers))
	for _, k := range keepers {
		all = append(all, k.current())
	}
	slices.SortFunc(all, func(a, b Status) int { return strings.Compare(a.Ref.String(), b.Ref.String()) })
	return all
}

// Status returns the status of a process, and whether it is supervised.
func (s *Supervisor) Status(ref driver.ProcessRef) (Status, bool) {
	s.mu.Lock()
	k, ok := s.keepers[ref]
	s.mu.Unlock()
	if !ok {
		return Status{}, false
	}
	return k.current(), true
}

func (s *Supervisor) want(ref driver.ProcessRef, w want) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k, ok := s.keepers[ref]
	if !ok {
		if w.kind == wantNothing {
			return
		}
		k = &keeper{s: s, ref: ref, woken: loop.NewSignal(), status: Status{Ref: ref, State: Starting}}
		s.keepers[ref] = k
	}
	k.set(w)
	if !ok {
		s.workers.Add(k.run)
	}
}

// forget removes a keeper that has finished. It returns false if another state is wanted meanwhile, so that the keeper
// has to continue.
func (s *Supervisor) forget(k *keeper) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.want.kind == wantRunning || k.want.kind == wantStopped {
		return false
	}
	delete(s.keepers, k.ref)
	return true
}
