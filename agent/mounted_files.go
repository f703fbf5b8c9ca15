package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/mountcache"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/model"
)

// fetchMountedFiles downloads the mounted files of a step, and reports whether the step can continue.
func (a *Agent) fetchMountedFiles(ctx context.Context, step steps.Step) bool {
	host, canMount := a.options.Driver.(driver.MountedFiles)
	server, canServe := a.options.Registry.(artifact.Uploads)
	if !canMount || !canServe || step.Wanted == nil || len(step.Wanted.Runtime.MountFiles) == 0 {
		return true
	}
	return a.downloadFor(ctx, step, "fetching its mounted files", func(ctx context.Context) error {
		return mountcache.Fetch(ctx, host.MountedFilesDir(), server, step.Wanted.Runtime.MountFiles)
	})
}

// deleteUnusedMountedFiles deletes the files that no machine, assignment or present step has. Only a pass may call it,
// so that no step begins meanwhile.
func (a *Agent) deleteUnusedMountedFiles(machines []driver.Status) {
	host, ok := a.options.Driver.(driver.MountedFiles)
	if !ok {
		return
	}
	var used []string
	a.mu.Lock()
	desired := a.state.desired
	for _, step := range a.state.busy {
		if step.Wanted != nil {
			used = append(used, step.Wanted.Runtime.MountedFileIDs()...)
		}
	}
	a.mu.Unlock()
	if desired == nil {
		return
	}
	for _, assignment := range desired.Instances {
		used = append(used, retainedFiles(assignment.Runtime)...)
	}
	for _, machine := range machines {
		used = append(used, retainedFiles(machine.Spec.Runtime)...)
	}
	if err := mountcache.DeleteExcept(host.MountedFilesDir(), used); err != nil {
		a.options.Logger.Warn("an unused mounted file could not be deleted", "node", a.options.ID, "err", err)
	}
}

// retainedFiles returns the ids of the files that a machine needs to start again. Those of fills are in its volumes.
func retainedFiles(settings model.Runtime) []string {
	settings.VolumeFills = nil
	return settings.MountedFileIDs()
}
