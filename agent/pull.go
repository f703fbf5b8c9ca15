package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/driver"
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

// pull downloads the image for a step, and reports whether the step can continue. It stops when the machine is no
// longer wanted. If the image cannot be downloaded, the launch has failed.
func (a *Agent) pull(ctx context.Context, s step) bool {
	if s.verb != launch && s.verb != relaunch || s.wanted.ImageDigest == "" || a.o.Images == nil || a.o.Images.Has(s.wanted.ImageDigest) {
		return true
	}
	return a.downloadFor(ctx, s, "pulling image "+s.wanted.BaseImage, func(ctx context.Context) error {
		return a.o.Images.Pull(ctx, s.wanted.BaseImage, s.wanted.ImageDigest)
	})
}

// downloadFor runs a download as pull describes it. Meanwhile, reports have the note.
func (a *Agent) downloadFor(ctx context.Context, s step, note string, download func(context.Context) error) bool {
	pulling, cancel := context.WithCancel(ctx)
	defer cancel()
	a.mu.Lock()
	wanted := a.wantedLocked(s.machine)
	if wanted {
		a.state.pulls[s.machine] = pull{cancel: cancel, note: note}
	}
	a.mu.Unlock()
	if !wanted {
		return false
	}
	a.reportDue.Raise()
	err := download(pulling)
	a.mu.Lock()
	delete(a.state.pulls, s.machine)
	wanted = a.wantedLocked(s.machine)
	a.mu.Unlock()
	if err != nil && pulling.Err() == nil {
		_ = a.launched(ctx, s.machine, err) // records err, and returns an error only if ctx has ended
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
	for _, w := range a.state.desired.Instances {
		if w.Machine == machine {
			return w.Desired == model.WantRunning && !w.Ended
		}
	}
	return false
}

// giveUpPullsLocked cancels the downloads for machines that are no longer wanted.
func (a *Agent) giveUpPullsLocked() {
	for machine, p := range a.state.pulls {
		if !a.wantedLocked(machine) {
			p.cancel()
		}
	}
}

// notesLocked returns what each machine waits for.
func (a *Agent) notesLocked() map[string]string {
	notes := map[string]string{}
	for machine, p := range a.state.pulls {
		notes[machine] = p.note
	}
	return notes
}

// retire removes the images that no machine, assignment or present step uses. The returned function deletes their
// files. Before the first assignments have arrived, nothing is removed.
func (a *Agent) retire(machines []driver.Status) (remove func() error) {
	nothing := func() error { return nil }
	if a.o.Images == nil {
		return nothing
	}
	used := map[string]bool{}
	for _, m := range machines {
		used[m.Spec.ImageDigest] = true
	}
	a.mu.Lock()
	known := a.state.fromServer(a.state.desired) != nil
	if known {
		for _, w := range a.state.desired.Instances {
			if w.Desired != model.WantTerminated {
				used[w.ImageDigest] = true
			}
		}
	}
	for _, s := range a.state.busy {
		if s.wanted != nil {
			used[s.wanted.ImageDigest] = true
		}
	}
	a.mu.Unlock()
	if !known {
		return nothing
	}
	if counter, ok := a.o.Images.(interface{ Removed() int64 }); ok {
		defer func(before int64) {
			if counter.Removed() != before {
				a.reportDue.Raise()
			}
		}(counter.Removed())
	}
	remove, err := a.o.Images.Retire(used)
	if err != nil {
		a.o.Logger.Warn("an unused image could not be removed", "node", a.o.ID, "err", err)
	}
	return remove
}
