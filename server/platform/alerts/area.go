package alerts

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/platform"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// The stored kinds. The sealed part of a target is a notify.Address.
const (
	targets  = state.Kind[target](model.KindAlertTarget)              // by name
	records  = state.Kind[record](model.KindAlert)                    // by the key of the finding
	messages = state.Kind[queued](model.KindAlertMessage)             // by the target's uid and a number
	silences = state.Kind[model.AlertSilence](model.KindAlertSilence) // by keyOf
)

const (
	passEvery = time.Second
	// surveyRest limits the surveys' share of a core: the next one waits this many times as long as the last took.
	surveyRest  = 50
	longestRest = 5 * time.Second
	// idleEvery is the time after which a first target is noticed whose commit has outlasted its request.
	idleEvery = time.Minute
	// saveWithin limits the wait for a commit of the ledger. If that commit hangs, the next passes must send the alert
	// about it.
	saveWithin = 4 * time.Second
)

// Area turns lasting problems into messages, and delivers them to the alert targets. Its methods are safe for
// concurrent use.
type Area struct {
	core *base.Core
	deps *platform.Deps
	wake chan struct{}
	open atomic.Pointer[[]*model.Alert] // as of the last survey, oldest first

	mu    sync.Mutex
	links map[string][]*link // by the target's uid
}

// New returns the area. It starts nothing.
func New(c *base.Core, deps *platform.Deps) *Area {
	return &Area{core: c, deps: deps, wake: make(chan struct{}, 1), links: map[string][]*link{}}
}

// watcher is the state of Run.
type watcher struct {
	*Area
	storageFailure func() error
	survey         func() explain.Findings
	nextSurvey     time.Time
	ledger         *ledger
	tracker        *tracker
	attempts       sync.WaitGroup
}

// Run sends alerts and heartbeats until ctx ends. It calls survey only while a target gets alerts. While storageFailure
// returns an error, it sends alerts without committing them first, and sends no heartbeats.
func (r *Area) Run(ctx context.Context, storageFailure func() error, survey func() explain.Findings) error {
	w := &watcher{Area: r, storageFailure: storageFailure, survey: survey, ledger: loadLedger(r.core.View())}
	w.tracker = newTracker(w.ledger, r.core.Opts.Liveness.UnhealthyAfter)
	defer w.attempts.Wait()
	// A pass sends one message to each target, so a pause after each would keep a new alert waiting behind a long queue.
	return controller.Loop{Pass: w.runPass, Awaited: r.wake}.Run(ctx)
}

func (w *watcher) runPass(ctx context.Context) time.Duration {
	v := w.core.View()
	all := allTargets(v)
	w.collectResults(v, all)
	if receivers := withoutHeartbeats(all); len(receivers) == 0 {
		w.tracker.forgetAll()
		w.open.Store(nil)
	} else if began := time.Now(); !began.Before(w.nextSurvey) {
		found := w.survey()
		w.tracker.writeHangsFor = w.core.Store.HangsFor()
		w.open.Store(new(w.tracker.applySurvey(v, found, receivers, w.now())))
		w.nextSurvey = began.Add(min(max(passEvery, surveyRest*time.Since(began)), longestRest))
	}
	w.saveLedger(ctx)
	if len(all) == 0 {
		return idleEvery
	}
	if w.core.Leading() == nil {
		w.startAttempts(ctx)
	}
	return passEvery
}

// saveLedger commits the changes of the ledger. The committer logs its failures, and the next pass tries again.
func (w *watcher) saveLedger(ctx context.Context) {
	if !w.ledger.isDirty() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, saveWithin)
	defer cancel()
	if w.core.MutateAsSystem(ctx, w.ledger.changes()) == nil {
		w.ledger.markSaved()
	}
}

func (r *Area) now() time.Time { return state.Stamp(r.core.Opts.Now()) }

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{
		targets.RowType(""),
		records.RowType(""),
		messages.RowType(""),
		silences.RowType(""),
	}
}
