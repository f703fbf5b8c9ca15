package render

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/muster-cloud/muster/model"
)

// DryRun writes the changes that Once would make as unified diffs. It changes nothing and runs no check or reload. It
// returns an error if the guard would refuse the change. If the file would then stay as it is, the diff shows what is
// refused.
func (r *Renderer) DryRun(ctx context.Context, w io.Writer) error {
	found, err := r.source.Registrations(ctx, model.RegistrationFilter{}, false)
	if err != nil {
		return err
	}
	a := r.answerWithEpoch(ctx, found)
	a.findRetired = func(saved results) map[string]bool { return r.findRetired(ctx, saved, a.Entries) }
	var problems []error
	for i := range r.targets {
		problems = append(problems, dryRun(w, &output{Target: &r.targets[i]}, a))
	}
	return errors.Join(problems...)
}

func dryRun(w io.Writer, o *output, a *Answer) error {
	path, err := resolve(o.Output)
	if err != nil {
		return cannotWrite(o.Output, err)
	}
	o.file = &managedFile{path: path, dir: filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".muster")}
	present, err := o.file.present()
	if err != nil {
		return cannotWrite(o.Output, err)
	}
	stateErr := o.file.readState() // a user who may not read the state still gets the diff
	o.draft, o.problem = o.firstDraft(a)
	switch {
	case o.problem != nil:
		o.draft.text = present
	case stateErr != nil:
		o.problem = cannotWrite(o.Output, stateErr)
	default:
		o.problem = o.judge(a, len(present) > 0, o.draft)
	}
	second, ok := o.secondDraft(a)
	isAcceptable := ok && o.judge(a, len(present) > 0, second) == nil
	if isAcceptable && second.isDeliberate {
		o.draft, o.problem = second, nil
	} else if isAcceptable && !bytes.Equal(present, second.text) {
		o.draft = second
	}
	if !bytes.Equal(present, o.draft.text) {
		if _, err := w.Write(diff.Diff(o.Output, present, o.Output+" (new)", o.draft.text)); err != nil {
			return err
		}
	}
	return o.problem
}
