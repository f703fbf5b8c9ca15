package hollow

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// Volumes returns the names of the volumes that machines were launched with.
func (d *Driver) Volumes(context.Context) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.AppendSeq([]string{}, slices.Values(slices.Sorted(maps.Keys(d.volumes)))), nil
}

// RemoveVolume forgets a volume. driver.ErrInUse: a machine uses it.
func (d *Driver) RemoveVolume(_ context.Context, name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for machine, m := range d.machines {
		if m.status.Spec.Uses(name) {
			return fmt.Errorf("%w: %s", driver.ErrInUse, machine)
		}
	}
	delete(d.volumes, name)
	return nil
}

// HostPaths returns none: there is no host.
func (d *Driver) HostPaths() []string { return nil }

// mountLocked adds the volumes of a machine. FORBIDDEN: it mounts a host path.
func (d *Driver) mountLocked(mounts []model.VolumeMount) error {
	for _, m := range mounts {
		if m.HostPath != "" {
			return model.Errorf(model.Forbidden,
				"a simulated node cannot have the bind mount %s: use a named volume", m.HostPath)
		}
	}
	for _, m := range mounts {
		d.volumes[m.Name] = true
	}
	return nil
}
