package volumes

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// AddToReport adds the node's volumes to a report.
func (p *Part) AddToReport(ctx context.Context, r *model.ReportInstancesInput, machines []driver.Status) error {
	host, ok := p.o.Driver.(driver.Volumes)
	if !ok {
		return nil
	}
	names, err := host.Volumes(ctx)
	if err != nil {
		return fmt.Errorf("list the volumes: %w", err)
	}
	if len(names) > model.MaxVolumes { // the registry would reject the whole report
		p.o.Logger.Warn("the node has more volumes than the server accepts; the rest is not reported",
			"node", p.o.ID, "volumes", len(names), "limit", model.MaxVolumes)
		names = names[:model.MaxVolumes]
	}
	r.Volumes = names
	r.VolumeDirectories = p.trackVolumeUses(names, machines)
	for k, d := range r.VolumeDirectories {
		r.VolumeDirectories[k].Size = p.sizeOf(d).bytes
	}
	return nil
}

// PlanRemoval returns a function that deletes the volumes which the registry wants removed. Only one runs at a time.
// The registry sees that they are gone when reports no longer contain them.
func (p *Part) PlanRemoval(ctx context.Context) (remove func()) {
	host, ok := p.o.Driver.(driver.Volumes)
	names := p.desired().RemoveVolumes
	if !ok || len(names) == 0 || !p.removing.CompareAndSwap(false, true) {
		return func() {}
	}
	return func() {
		for _, name := range names {
			if !p.unwanted(name) { // newer assignments may need it again
				continue
			}
			if err := p.removeVolume(ctx, host, name); err != nil && ctx.Err() == nil {
				p.o.Logger.Warn("a volume could not be removed", "node", p.o.ID, "volume", name, "err", err)
			}
		}
		p.removing.Store(false)
		p.node.TriggerReport()
	}
}

// unwanted reports whether the registry still wants a volume removed.
func (p *Part) unwanted(name string) bool {
	return slices.Contains(p.desired().RemoveVolumes, name)
}
