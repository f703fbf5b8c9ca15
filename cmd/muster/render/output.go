package render

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"
)

// output is the state of a target.
type output struct {
	*Target
	file    *managedFile
	begun   bool // it was rendered or found unchanged at least once
	retried bool // the last reload failed

	// These describe the latest render.
	draft   draft // of its latest attempt
	changed bool  // the new text is in place and needs a reload
	written bool  // the new text is permanent
	problem error // why the file is not up to date
}

// render updates the file of a target, including its check, and sets problem. If the file changed, the caller has to
// run the reload.
func (o *output) render(ctx context.Context, a *Answer, log *slog.Logger) {
	o.changed, o.written = false, false
	isFirst := o.draft.state.Entries == nil
	o.draft, o.problem = o.firstDraft(a)
	if isFirst && o.problem == nil {
		warnOfEmptyLookups(log, o.Output, o.draft.state.Entries, a)
	}
	if o.problem == nil {
		o.problem = o.applyDraft(ctx, a, log)
	}
	if second, ok := o.secondDraft(a); ok && ctx.Err() == nil {
		o.draft = second
		o.problem = second.problem(o.applyDraft(ctx, a, log))
	}
}

// applyDraft puts the draft in place, if the guard and the check accept it.
func (o *output) applyDraft(ctx context.Context, a *Answer, log *slog.Logger) error {
	present, err := o.file.present()
	if err != nil {
		return cannotWrite(o.Output, err)
	}
	if err := o.judge(a, len(present) > 0, o.draft); err != nil {
		return err
	}
	if present != nil && bytes.Equal(o.draft.text, present) && !o.file.Unfinished {
		return o.unchanged()
	}
	if err := o.bring(ctx, o.draft.text, log); err != nil {
		o.file.discard()
		return err
	}
	o.changed = true
	return nil
}

// judge refuses a render that the guard does not allow.
func (o *output) judge(a *Answer, there bool, candidate draft) error {
	if !there {
		return nil
	}
	if !o.begun && !a.Complete && !o.AllowIncomplete {
		return failure(Refused, o.Output, nil,
			"the server cannot reach the feed, and entries from other publishers are as of %s; the file is unchanged: use --allow-incomplete to accept this",
			a.AsOf.UTC().Format(time.RFC3339))
	}
	expected := o.expectedCounts(o.file.state, candidate.state)
	for _, call := range candidate.accepted {
		delete(expected, call)
	}
	return o.guard(candidate.text, expected, candidate.state.Entries)
}

// unchanged saves the new counts and results of an unchanged text.
func (o *output) unchanged() error {
	o.begun = true
	if err := o.file.save(o.draft.state); err != nil {
		return cannotWrite(o.Output, err)
	}
	return nil
}

// bring writes, checks and places a new text.
func (o *output) bring(ctx context.Context, text []byte, log *slog.Logger) error {
	if err := o.file.prepare(text); err != nil {
		return cannotWrite(o.Output, err)
	}
	if o.Check != "" {
		placed, said, err := o.check(ctx)
		if err != nil {
			return err
		}
		if !o.retried { // retries would fill the log
			log.Info("the check succeeded", withOutput(said, "file", o.Output)...)
		}
		if placed {
			return nil
		}
	}
	if err := o.file.place(); err != nil {
		return cannotWrite(o.Output, err)
	}
	return nil
}

// undone restores the old text. If that fails, the error is joined to problem.
func (o *output) undone(problem error) error {
	if err := o.file.undo(); err != nil {
		return errors.Join(problem,
			failure(WriteFailed, o.Output, err, "cannot restore the old file: %s; check its content", err))
	}
	return problem
}

// finish makes the new text permanent.
func (o *output) finish() error {
	o.begun = true
	if err := o.file.finish(o.draft.state); err != nil {
		return cannotWrite(o.Output, err)
	}
	o.written = true
	return nil
}
