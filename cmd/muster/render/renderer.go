package render

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Defaults of the delays after a change.
const (
	DefaultQuiet   = 500 * time.Millisecond
	DefaultLongest = 5 * time.Second
)

// Options configure a renderer.
type Options struct {
	Quiet       time.Duration // time without changes before an update; default DefaultQuiet
	Longest     time.Duration // maximum delay of an update while changes keep coming; default DefaultLongest
	MetricsFile string        // for node_exporter's textfile collector; default none
	Log         *slog.Logger  // default slog.Default
}

// Renderer keeps files up to date.
type Renderer struct {
	source  Source
	targets []Target
	opts    Options
	metrics *metrics

	outputs []*output
	whole   bool // a complete answer was received

	reloaded time.Time // when the last reload command ended
}

// New returns a renderer. It returns an error if a target or option is invalid.
func New(source Source, targets []Target, o Options) (*Renderer, error) {
	if err := validate(targets); err != nil {
		return nil, err
	}
	if o.Quiet < 0 || o.Longest < 0 {
		return nil, model.InvalidField("quiet", "it cannot be negative; use for example 500ms")
	}
	o.Quiet = cmp.Or(o.Quiet, DefaultQuiet)
	o.Longest = cmp.Or(o.Longest, max(DefaultLongest, o.Quiet))
	o.Log = cmp.Or(o.Log, slog.Default())
	return &Renderer{source: source, targets: targets, opts: o, metrics: newMetrics(o.MetricsFile)}, nil
}

// Once renders all files whose text changed. A failure does not affect the other files. The error joins the *Error of
// each failed file, or is the error of the lookup.
func (r *Renderer) Once(ctx context.Context) (err error) {
	if err := r.open(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.close()) }()
	found, err := r.source.Registrations(ctx, model.RegistrationFilter{}, false)
	if err != nil {
		return err
	}
	return r.pass(ctx, r.answerWithEpoch(ctx, found))
}

// open opens and locks all output files.
func (r *Renderer) open() error {
	for i := range r.targets {
		t := &r.targets[i]
		s, repaired, err := openManagedFile(t.Output)
		if err != nil {
			return errors.Join(cannotWrite(t.Output, err), r.close())
		}
		if repaired {
			r.opts.Log.Warn("an earlier run did not finish; the old file was restored", "file", t.Output)
		}
		r.outputs = append(r.outputs, &output{Target: t, file: s})
	}
	return nil
}

func (r *Renderer) close() error {
	var problems []error
	for _, o := range r.outputs {
		problems = append(problems, o.file.close())
	}
	r.outputs = nil
	return errors.Join(problems...)
}

// pass renders all files from one answer, then runs the necessary reload commands.
func (r *Renderer) pass(ctx context.Context, a *Answer) error {
	a.findRetired = func(saved results) map[string]bool { return r.findRetired(ctx, saved, a.Entries) }
	var failed, accepted []*output
	for _, o := range r.outputs {
		o.render(ctx, a, r.opts.Log)
		if o.problem != nil {
			failed = append(failed, o)
		} else {
			accepted = append(accepted, o)
		}
	}
	for _, o := range r.outputs {
		if !o.changed {
			continue
		}
		group := r.awaitingReload(o.Reload)
		if !r.reload(ctx, group) {
			r.reloadSecondDrafts(ctx, a, group)
		}
	}
	var problems []error
	for _, o := range slices.Concat(failed, accepted) { // the earliest failure decides the exit code
		r.metrics.note(o, a.hasExpired)
		problems = append(problems, o.problem)
	}
	problems = append(problems, r.metrics.write())
	return errors.Join(problems...)
}

// awaitingReload returns the changed files that share a reload command.
func (r *Renderer) awaitingReload(command string) []*output {
	var group []*output
	for _, o := range r.outputs {
		if o.changed && o.Reload == command {
			group = append(group, o)
		}
	}
	return group
}

// reload runs a command for all files that share it. If that fails, it restores the old files and reports false. It
// ignores cancellation, because the reloading program may be reading the files.
func (r *Renderer) reload(ctx context.Context, group []*output) bool {
	first := group[0]
	var said string
	var failed error
	if first.Reload != "" {
		said, failed = shell(first.Reload, first.file.path, first.timeout()).run(context.WithoutCancel(ctx))
		r.reloaded = time.Now()
	}
	for _, o := range group {
		o.changed = false
		o.problem = o.draft.problem(o.settled(said, failed))
		if o.written {
			r.opts.Log.Info("rendered", withOutput(said, "file", o.Output, "entries", o.file.Entries.total())...)
		}
	}
	return failed == nil
}

// reloadSecondDrafts repeats a failed reload, if one of its files has something to hold. The others get the same text
// again.
func (r *Renderer) reloadSecondDrafts(ctx context.Context, a *Answer, group []*output) {
	hasSecondDraft := false
	for _, o := range group {
		if o.file.Unfinished { // the old file could not be restored
			return
		}
		if second, ok := o.secondDraft(a); ok {
			o.draft = second
			hasSecondDraft = true
		}
	}
	if !hasSecondDraft || ctx.Err() != nil {
		return
	}
	for _, o := range group {
		o.problem = o.draft.problem(o.applyDraft(ctx, a, r.opts.Log))
	}
	if changed := r.awaitingReload(group[0].Reload); len(changed) > 0 {
		time.Sleep(time.Until(r.reloaded.Add(reloadGap)))
		r.reload(ctx, changed)
	}
}

// withOutput adds the output of a command to log attributes, unless it is empty.
func withOutput(said string, attrs ...any) []any {
	if said == "" {
		return attrs
	}
	return append(attrs, "output", said)
}

// settled completes an update after the reload: it makes the new text permanent, or restores the old one after a
// failure.
func (o *output) settled(said string, failed error) error {
	o.retried = failed != nil
	if failed == nil {
		return o.finish()
	}
	problem := failure(ReloadFailed, o.Output, failed, "the reload %q failed: %s", o.Reload, failed)
	problem.Output = said
	return o.undone(problem.withEffect("the old file was restored"))
}
