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
// returns an error if the guard would refuse the change.
func (r *Renderer) DryRun(ctx context.Context, w io.Writer) error {
	found, err := r.source.Registrations(ctx, model.RegistrationFilter{}, false)
	if err != nil {
		return err
	}
	a := AnswerOf(found)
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
	text, calls, err := o.Content(a)
	if err != nil {
		return err
	}
	present, err := o.file.present()
	if err != nil {
		return cannotWrite(o.Output, err)
	}
	if !bytes.Equal(present, text) {
		if _, err := w.Write(diff.Diff(o.Output, present, o.Output+" (new)", text)); err != nil {
			return err
		}
	}
	if err := o.file.readState(); err != nil {
		return cannotWrite(o.Output, err)
	}
	return o.judge(a, len(present) > 0, text, calls)
}
