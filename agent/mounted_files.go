package agent

import (
	"context"

	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/mountcache"
	"github.com/muster-cloud/muster/model"
)

// fetchMountedFiles is pull for the mounted files of a step.
func (a *Agent) fetchMountedFiles(ctx context.Context, s step) bool {
	host, mounts := a.o.Driver.(driver.MountedFiles)
	server, serves := a.o.Registry.(artifact.Uploads)
	if !mounts || !serves || s.wanted == nil || len(s.wanted.Runtime.MountFiles) == 0 {
		return true
	}
	return a.downloadFor(ctx, s, "fetching its mounted files", func(ctx context.Context) error {
		return mountcache.Fetch(ctx, host.MountedFilesDir(), server, s.wanted.Runtime.MountFiles)
	})
}

// deleteUnusedMountedFiles deletes the files that no machine, assignment or present step has. Only a pass may call it,
// so that no step begins meanwhile.
func (a *Agent) deleteUnusedMountedFiles(machines []driver.Status) {
	host, ok := a.o.Driver.(driver.MountedFiles)
	if !ok {
		return
	}
	var used []string
	a.mu.Lock()
	desired := a.state.desired
	for _, s := range a.state.busy {
		if s.wanted != nil {
			used = append(used, s.wanted.Runtime.MountedFileIDs()...)
		}
	}
	a.mu.Unlock()
	if desired == nil {
		return
	}
	for _, w := range desired.Instances {
		used = append(used, retainedFiles(w.Runtime)...)
	}
	for _, m := range machines {
		used = append(used, retainedFiles(m.Spec.Runtime)...)
	}
	if err := mountcache.DeleteExcept(host.MountedFilesDir(), used); err != nil {
		a.o.Logger.Warn("an unused mounted file could not be deleted", "node", a.o.ID, "err", err)
	}
}

// retainedFiles returns the ids of the files that a machine needs to start again. Those of fills are in its volumes.
func retainedFiles(settings model.Runtime) []string {
	settings.VolumeFills = nil
	return settings.MountedFileIDs()
}
