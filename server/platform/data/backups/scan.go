package backups

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// ScanVolumeBackups reads the list of a volume's backups from its repositories, which may have backups that this server
// does not know. It also lists the foreign backups in a line. Without a line, it lists all foreign backups if the
// volume has no others. NOT_FOUND: the line has no backup of the volume.
func (r *Area) ScanVolumeBackups(ctx context.Context, name, line string) (*model.VolumeJob, int64, error) {
	if err := cmp.Or(base.RequireAllNodes(ctx), model.CheckName("name", name)); err != nil {
		return nil, 0, err
	}
	sources := r.findSources(ctx, name)
	if line != "" && !slices.ContainsFunc(sources, func(s place.Source) bool { return s.Line == line }) {
		return nil, 0, model.Errorf(model.NotFound,
			"no backup of %s was found in the backup history %.40q: see muster volume list-backups",
			name, model.Redacted(line))
	}
	if line != "" || hasCounting(sources) {
		sources = slices.DeleteFunc(sources, func(s place.Source) bool { return s.Foreign && s.Line != line })
	}
	r.surveyDue.Store(true)
	return r.orderScan(ctx, name, sources)
}

func (r *Area) orderScan(ctx context.Context, name string, sources []place.Source) (*model.VolumeJob, int64, error) {
	return r.jobs.Order(ctx, nil, func(v View, w *Writes) (*model.VolumeJob, error) {
		n, err := ResticNode(v, nil, func(*model.Node) bool { return true })
		if err := cmp.Or(r.jobs.CheckTarget(), err); err != nil {
			return nil, err
		}
		return r.jobs.Enqueue(v, w, r.newScan(v, n, name, sources)), nil
	})
}

// findSources returns where a volume has backups. If the place cannot be read, the scan reports that.
func (r *Area) findSources(ctx context.Context, name string) []place.Source {
	sources, _ := r.askDestination(ctx, listingTimeout,
		func(ctx context.Context, p destination) ([]place.Source, error) {
			sources, err := p.sources(ctx, name)
			if len(sources) > 0 && sources[0].Line != p.own.ID { // a backup may create that repository before the scan runs
				sources = slices.Insert(sources, 0, place.Source{Line: p.own.ID})
			}
			return sources, err
		})
	return sources
}

// findCountingSources is findSources without foreign backups.
func (r *Area) findCountingSources(ctx context.Context, name string) []place.Source {
	return slices.DeleteFunc(r.findSources(ctx, name), func(s place.Source) bool { return s.Foreign })
}

func (r *Area) newScan(v View, n *model.Node, name string, sources []place.Source) *model.VolumeJob {
	j := r.jobs.New(v, model.ScanJob, n, 0)
	if len(sources) == 0 {
		j.Volumes = []model.JobVolume{{Name: name}}
	}
	for _, s := range sources[:min(len(sources), model.MaxJobVolumes)] {
		j.Volumes = append(j.Volumes, model.JobVolume{Name: name, Line: s.Line, Foreign: s.Foreign})
	}
	return j
}
