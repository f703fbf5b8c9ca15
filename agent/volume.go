package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// inventoryVolumes adds the node's volumes to a report.
func (a *Agent) inventoryVolumes(ctx context.Context, r *model.ReportInstancesInput, machines []driver.Status) error {
	host, ok := a.o.Driver.(driver.Volumes)
	if !ok {
		return nil
	}
	names, err := host.Volumes(ctx)
	if err != nil {
		return fmt.Errorf("list the volumes: %w", err)
	}
	if len(names) > model.MaxVolumes { // the registry would reject the whole report
		a.o.Logger.Warn("the node has more volumes than the server accepts; the rest is not reported",
			"node", a.o.ID, "volumes", len(names), "limit", model.MaxVolumes)
		names = names[:model.MaxVolumes]
	}
	r.Volumes = names
	r.VolumeDirectories = a.trackVolumeUses(names, machines)
	for k, d := range r.VolumeDirectories {
		r.VolumeDirectories[k].Size = a.volumes.sizeOf(d).bytes
	}
	return nil
}

// hostPaths returns the host's paths that instances may mount.
func (a *Agent) hostPaths() []string {
	if host, ok := a.o.Driver.(driver.Volumes); ok {
		return host.HostPaths()
	}
	return nil
}

// diskLimits reports whether the size of disks can be limited.
func (a *Agent) diskLimits(ctx context.Context) bool {
	host, ok := a.o.Driver.(driver.Disks)
	return ok && host.DiskLimits(ctx) == nil
}

// checkAbilities returns an error if the driver lacks an ability that the assignment needs.
func (a *Agent) checkAbilities(w *model.Assignment) error {
	if _, ok := a.o.Driver.(driver.Volumes); !ok && len(w.Volumes) > 0 {
		return errors.New("this node does not support volumes: launch the instance on another node")
	}
	if _, ok := a.o.Driver.(driver.Leases); !ok && w.Lease > 0 {
		return errors.New("this node cannot enforce leases, which exclusive apps need")
	}
	if _, ok := a.o.Driver.(driver.Disks); !ok && w.DiskLimitMB > 0 {
		return errors.New("this node cannot limit disks: launch the instance on another node, or without a limit")
	}
	return nil
}

// removeVolumes returns a function that deletes the volumes which the registry wants removed. Only one runs at a time.
// The registry sees that they are gone when reports no longer contain them.
func (a *Agent) removeVolumes(ctx context.Context) (remove func()) {
	host, ok := a.o.Driver.(driver.Volumes)
	a.mu.Lock()
	defer a.mu.Unlock()
	if !ok || a.state.removing || a.state.desired == nil || len(a.state.desired.RemoveVolumes) == 0 {
		return func() {}
	}
	a.state.removing = true
	names := a.state.desired.RemoveVolumes
	return func() {
		for _, name := range names {
			if !a.unwanted(name) { // newer assignments may need it again
				continue
			}
			if err := a.removeVolume(ctx, host, name); err != nil && ctx.Err() == nil {
				a.o.Logger.Warn("a volume could not be removed", "node", a.o.ID, "volume", name, "err", err)
			}
		}
		a.mu.Lock()
		a.state.removing = false
		a.mu.Unlock()
		a.reportDue.Raise()
	}
}

// unwanted reports whether the registry still wants a volume removed.
func (a *Agent) unwanted(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.desired != nil && slices.Contains(a.state.desired.RemoveVolumes, name)
}
