package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// Images downloads images from the registry to the node.
type Images interface {
	// Has reports whether the image of a digest is on the node.
	Has(digest string) bool
	// Pull returns when the image is on the node, which may take long. It retries until ctx ends. Other errors are
	// final.
	Pull(ctx context.Context, name, digest string) error
	// Retire removes the images whose digests are not in used. The returned function deletes their files.
	Retire(used map[string]bool) (remove func() error, err error)
}

// pullImage downloads the image for a step, and reports whether the step can continue.
func (a *Agent) pullImage(ctx context.Context, step steps.Step) bool {
	needsImage := step.StartsMachine() && step.Wanted.ImageDigest != ""
	if !needsImage || a.options.Images == nil || a.options.Images.Has(step.Wanted.ImageDigest) {
		return true
	}
	return a.downloadFor(ctx, step, "pulling image "+step.Wanted.BaseImage, func(ctx context.Context) error {
		return a.options.Images.Pull(ctx, step.Wanted.BaseImage, step.Wanted.ImageDigest)
	})
}

// downloadFor runs a download for a step, and reports whether the step can continue. Meanwhile, reports have the note.
// The download is cancelled when the machine is no longer wanted; if it fails, the launch has failed.
func (a *Agent) downloadFor(
	ctx context.Context, step steps.Step, note string, download func(context.Context) error,
) bool {
	downloadCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	a.mu.Lock()
	wanted := a.wantedLocked(step.Machine)
	if wanted {
		a.state.pulls[step.Machine] = pull{cancel: cancel, note: note}
	}
	a.mu.Unlock()
	if !wanted {
		return false
	}
	a.reportDue.Raise()
	err := download(downloadCtx)
	a.mu.Lock()
	delete(a.state.pulls, step.Machine)
	wanted = a.wantedLocked(step.Machine)
	a.mu.Unlock()
	if err != nil && downloadCtx.Err() == nil {
		a.countLaunch(step, driver.Status{}, err)
		_ = a.recordLaunch(ctx, step.Machine, err) // records err, and returns an error only if ctx has ended
	}
	return err == nil && wanted
}

// pull is a download in progress.
type pull struct {
	cancel context.CancelFunc
	note   string
}

func (a *Agent) wants(machine string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.wantedLocked(machine)
}

// wantedLocked reports whether a machine should run, according to the last assignments.
func (a *Agent) wantedLocked(machine string) bool {
	if a.state.remove[machine] || a.state.desired == nil {
		return false
	}
	for _, assignment := range a.state.desired.Instances {
		if assignment.Machine == machine {
			return assignment.Desired == model.WantRunning && !assignment.Ended
		}
	}
	return false
}

// cancelUnwantedPullsLocked cancels the downloads for machines that are no longer wanted.
func (a *Agent) cancelUnwantedPullsLocked() {
	for machine, download := range a.state.pulls {
		if !a.wantedLocked(machine) {
			download.cancel()
		}
	}
}

// notesLocked returns what each machine waits for.
func (a *Agent) notesLocked() map[string]string {
	notes := map[string]string{}
	for machine, download := range a.state.pulls {
		notes[machine] = download.note
	}
	return notes
}

// retireUnusedImages removes the images that no machine, assignment or present step uses. The returned function deletes
// their files. Before the first assignments have arrived, nothing is removed.
func (a *Agent) retireUnusedImages(machines []driver.Status) (remove func() error) {
	nothing := func() error { return nil }
	if a.options.Images == nil {
		return nothing
	}
	used := map[string]bool{}
	for _, machine := range machines {
		used[machine.Spec.ImageDigest] = true
	}
	a.mu.Lock()
	known := a.state.fromServer(a.state.desired) != nil
	if known {
		for _, assignment := range a.state.desired.Instances {
			if assignment.Desired != model.WantTerminated {
				used[assignment.ImageDigest] = true
			}
		}
	}
	for _, step := range a.state.busy {
		if step.Wanted != nil {
			used[step.Wanted.ImageDigest] = true
		}
	}
	a.mu.Unlock()
	if !known {
		return nothing
	}
	if counter, ok := a.options.Images.(interface{ Removed() int64 }); ok {
		defer func(before int64) {
			if counter.Removed() != before {
				a.reportDue.Raise()
			}
		}(counter.Removed())
	}
	remove, err := a.options.Images.Retire(used)
	if err != nil {
		a.options.Logger.Warn("an unused image could not be removed", "node", a.options.ID, "err", err)
	}
	return remove
}
