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
	begun   bool  // it was rendered or found unchanged at least once
	calls   Calls // lookup counts of the new text
	changed bool  // the new text is in place and needs a reload
	retried bool  // the last reload failed
}

// render updates the file of a target, including its check. If the file changed, the caller has to run the reload.
func (o *output) render(ctx context.Context, a *Answer, log *slog.Logger) error {
	o.changed = false
	text, calls, err := o.Content(a)
	if err != nil {
		return err
	}
	present, err := o.file.present()
	if err != nil {
		return cannotWrite(o.Output, err)
	}
	if err := o.judge(a, len(present) > 0, text, calls); err != nil {
		return err
	}
	if present != nil && bytes.Equal(text, present) && !o.file.Unfinished {
		return o.unchanged(calls)
	}
	if err := o.bring(ctx, text, log); err != nil {
		o.file.discard()
		return err
	}
	o.calls, o.changed = calls, true
	return nil
}

// judge refuses a render that the guard does not allow.
func (o *output) judge(a *Answer, there bool, text []byte, calls Calls) error {
	if !there {
		return nil
	}
	if !o.begun && !a.Complete && !o.AllowIncomplete {
		return failure(Refused, o.Output, nil,
			"the server cannot reach the feed, and entries from other publishers are as of %s; the file is unchanged: use --allow-incomplete to accept this",
			a.AsOf.UTC().Format(time.RFC3339))
	}
	return o.guard(text, o.file.Entries, calls)
}

// unchanged saves the new lookup counts of an unchanged text.
func (o *output) unchanged(calls Calls) error {
	o.begun = true
	if equal(o.file.Entries, calls) {
		return nil
	}
	if err := o.file.save(state{Entries: calls}); err != nil {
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
	o.changed, o.begun = false, true
	if err := o.file.finish(o.calls); err != nil {
		return cannotWrite(o.Output, err)
	}
	return nil
}
