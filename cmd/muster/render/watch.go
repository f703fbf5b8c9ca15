package render

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Pauses before a failed render is retried, if nothing changes meanwhile.
const (
	firstPause   = 2 * time.Second
	longestPause = time.Minute
	// longestCommandPause applies after a failed check or reload.
	longestCommandPause = 10 * time.Second
)

// reloadGap is the minimum time after a reload until the next render. A reload command often only sends a signal, and
// HAProxy drops that signal while it still handles the previous one.
const reloadGap = time.Second

// slowStart is the time after which a watch that has rendered nothing logs the reason.
const slowStart = 10 * time.Second

// Run renders all files now and after each change, until ctx ends or the server permanently refuses the watch. Failures
// are logged and retried. After a lost connection the watch resumes; the files are kept meanwhile. From o, only the
// hooks are used.
//
// With a StreamSource, the files keep the expired entries of a muster cluster until 30 s after that cluster has
// published again, and at most for 24 hours. They drop such an entry at once if another cluster publishes its name.
func (r *Renderer) Run(ctx context.Context, o client.WatchOptions) (err error) {
	if err := r.open(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	f := newFeed(r.source, r.opts.Log)
	r.whole = r.whole || f.stream != nil
	o.Since, o.FromNow, o.StartOver = "", false, true
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		err := r.source.WatchRegistrations(ctx, nil, r.withConnectionHooks(o, f), f.take)
		if ctx.Err() != nil {
			return err
		}
		return errors.Join(err, r.metrics.noteConnection(false)) // as after a revoked key: the files go stale now
	})
	g.Go(func() error { return r.explainSlowStart(ctx, f) })
	g.Go(func() error { return r.keep(ctx, f) })
	return g.Wait()
}

// explainSlowStart logs why the first state of the feed has not arrived after slowStart.
func (r *Renderer) explainSlowStart(ctx context.Context, f *feed) error {
	if !delay.Sleep(ctx, slowStart) {
		return ctx.Err()
	}
	if reason := f.whyIncomplete(); reason != "" {
		r.opts.Log.Warn("no file has been rendered yet", "reason", reason)
	}
	return nil
}

// withConnectionHooks returns options whose hooks also tell the feed and the metrics whether the watch is connected.
func (r *Renderer) withConnectionHooks(o client.WatchOptions, f *feed) client.WatchOptions {
	note := func(lost error) {
		f.noteConnection(lost)
		if err := r.metrics.noteConnection(lost == nil); err != nil {
			r.opts.Log.Error("the metrics were not written", "err", err)
		}
	}
	extended := o
	extended.OnConnect = func() {
		note(nil)
		if o.OnConnect != nil {
			o.OnConnect()
		}
	}
	extended.OnDisconnect = func(err error, pause time.Duration) {
		note(err)
		if o.OnDisconnect != nil {
			o.OnDisconnect(err, pause)
		}
	}
	return extended
}

// keep renders after changes and when an expired entry is dropped, and retries after failures.
func (r *Renderer) keep(ctx context.Context, f *feed) error {
	pauses := delay.Backoff{First: firstPause, Max: longestPause, Jitter: 0.2}
	var again <-chan time.Time // nil: no retry is due
	var logged map[string]bool
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-again:
		case <-f.nextDrop():
		case <-f.changed:
			if err := r.settle(ctx, f); err != nil {
				return err
			}
		}
		if !delay.Sleep(ctx, time.Until(r.reloaded.Add(reloadGap))) {
			return ctx.Err()
		}
		began := time.Now()
		err := r.follow(ctx, f)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		switch {
		case err == nil:
			again = nil
			pauses.Reset()
		case slices.ContainsFunc(Problems(err), commandFailed):
			// A stopped load balancer starts with the old file, so the pause must not grow with the length of the
			// outage. It grows with the cost of an attempt instead.
			again = time.After(min(max(firstPause, 4*time.Since(began)), longestCommandPause))
		default:
			again = time.After(pauses.Next())
		}
		logged = r.logProblems(err, logged)
	}
}

// commandFailed reports whether a problem is a failed check or reload. Both can depend on a running load balancer.
func commandFailed(problem error) bool {
	e, ok := errors.AsType[*Error](problem)
	return ok && (e.Kind == CheckFailed || e.Kind == ReloadFailed)
}

// settle waits until changes pause for Options.Quiet, at most for Options.Longest.
func (r *Renderer) settle(ctx context.Context, f *feed) error {
	quiet, longest := time.NewTimer(r.opts.Quiet), time.NewTimer(r.opts.Longest)
	defer quiet.Stop()
	defer longest.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-f.changed:
			quiet.Reset(r.opts.Quiet)
		case <-quiet.C:
			return nil
		case <-longest.C:
			return nil
		}
	}
}

// follow renders the current entries. It asks the server whether they are complete until they were once. After that, an
// unreachable feed does not remove known entries.
func (r *Renderer) follow(ctx context.Context, f *feed) error {
	a := f.answer()
	if !r.whole {
		// Only the completeness of this answer is needed, so the filter matches few entries.
		asked, err := r.source.Registrations(ctx, model.RegistrationFilter{Service: "none"}, false)
		if err != nil {
			return err
		}
		a.Complete, a.AsOf = asked.Complete, asked.AsOf
		r.whole = a.Complete
	}
	a.Complete = r.whole
	return r.pass(ctx, a)
}

// logProblems logs the problems of a pass that the previous pass did not have, or the recovery. It returns the
// argument previous for the next call.
func (r *Renderer) logProblems(err error, previous map[string]bool) map[string]bool {
	if err == nil {
		if len(previous) > 0 {
			r.opts.Log.Info("all files are up to date again")
		}
		return nil
	}
	current := map[string]bool{}
	for _, problem := range Problems(err) {
		log, message, identity := r.opts.Log.Error, "a file was not rendered", problem.Error()
		attrs := []any{"err", problem}
		failed, isOfFile := errors.AsType[*Error](problem)
		if isOfFile && failed.held != "" { // its reason has counts, which change with every other service
			log, message, identity = r.opts.Log.Warn, failed.held, failed.File+": "+failed.held
			attrs = []any{"reason", strings.TrimSuffix(failed.reason+"; "+failed.advice, "; ")}
		}
		if isOfFile {
			attrs = append(attrs, "file", failed.File, "kind", failed.Kind, "output", failed.Output)
		}
		current[identity] = true
		if !previous[identity] {
			log(message, attrs...)
		}
	}
	return current
}

// Problems splits a joined error.
func Problems(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var out []error
	for _, one := range joined.Unwrap() {
		out = append(out, Problems(one)...)
	}
	return out
}
