package drivertest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// mounted is a volume or host directory and its mount point in a machine.
type mounted struct {
	at       string
	disk     *Disk
	readOnly bool
}

// place finds the disk that has a path of the machine: a mounted volume or the machine's own disk. It returns the path
// on that disk.
func (p *Process) place(path string) (disk *Disk, at string, readOnly bool) {
	disk, at = p.Disk, path
	longest := ""
	for _, v := range p.volumes {
		if model.Within(path, v.at) && len(v.at) > len(longest) {
			disk, at, readOnly, longest = v.disk, strings.TrimPrefix(path, v.at), v.readOnly, v.at
		}
	}
	return disk, at, readOnly
}

// AllowHostPath allows machines to mount a directory of the host.
func (h *Host) AllowHostPath(path string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.allowed[path] = &Disk{files: map[string]string{}}
}

func (h *Host) allowedLocked(mounts []model.VolumeMount) error {
	for _, m := range mounts {
		if m.HostPath != "" && h.allowed[m.HostPath] == nil {
			return fmt.Errorf("the bind mount %s is not allowed", m.HostPath)
		}
	}
	return nil
}

// mountLocked returns the mounts of a machine, and creates volumes that do not exist.
func (h *Host) mountLocked(mounts []model.VolumeMount) []mounted {
	var all []mounted
	for _, m := range mounts {
		disk := h.allowed[m.HostPath]
		if m.Name != "" {
			if h.volumes[m.Name] == nil {
				h.volumes[m.Name] = &Disk{files: map[string]string{}}
			}
			disk = h.volumes[m.Name]
		}
		all = append(all, mounted{at: m.Path, disk: disk, readOnly: m.ReadOnly})
	}
	return all
}

// Volumes returns the names of the host's volumes.
func (f *Fake) Volumes(context.Context) ([]string, error) {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	return append([]string{}, slices.Sorted(maps.Keys(f.host.volumes))...), nil
}

// RemoveVolume deletes a volume unless a machine mounts it.
func (f *Fake) RemoveVolume(_ context.Context, name string) error {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	for machine, m := range f.host.machines {
		if m.status.Spec.Uses(name) {
			return fmt.Errorf("%w: %s", driver.ErrInUse, machine)
		}
	}
	delete(f.host.volumes, name)
	return nil
}

// HostPaths returns the paths given to AllowHostPath.
func (f *Fake) HostPaths() []string {
	f.host.mu.Lock()
	defer f.host.mu.Unlock()
	return append([]string{}, slices.Sorted(maps.Keys(f.host.allowed))...)
}
