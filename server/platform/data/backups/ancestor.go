package backups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	surveyEvery   = 6 * time.Hour
	surveyTimeout = 5 * time.Minute
)

// ancestry is what the last survey of the place has found.
type ancestry struct {
	place   *place.Place
	epoch   string
	next    time.Time
	removed []string // volumes with backups
	notice  []state.Symptom
}

// Symptoms returns those about damaged backups, and the notices on leftovers. It reads only memory.
func (r *Area) Symptoms() []state.Symptom {
	if base.IsDrill(r.View()) {
		return nil
	}
	return slices.Concat(base.ValueOrZero(r.ancestry.Load()).notice, damageSymptoms(r.View()))
}

// surveyPlace fixes the fork of a restored server, and measures the leftovers.
func (r *Area) surveyPlace(ctx context.Context) time.Duration {
	v, now, last := r.View(), r.Opts.Now(), r.ancestry.Load()
	found := &ancestry{place: r.presentPlace(), epoch: v.Meta().Epoch, next: now.Add(surveyEvery)}
	requested := r.surveyDue.Swap(false)
	if last != nil && found.place != nil && r.surveyedAt != v.Head().Revision {
		r.surveyedAt = v.Head().Revision
		requested = requested || !slices.Equal(removedVolumes(v), last.removed)
	}
	isOfThisPlace := last != nil && last.place == found.place && last.epoch == found.epoch
	if requested || !isOfThisPlace || now.After(last.next) {
		var err error
		found.removed = removedVolumes(v)
		if found.notice, err = r.askDestination(ctx, surveyTimeout, r.adoptPlace); err != nil {
			found.next = now.Add(rescanRetry) // the jobs that need the place report its fault
		}
		r.ancestry.Store(found)
	}
	return delay.Aligned(r.Opts.SweepInterval)
}

func (r *Area) adoptPlace(ctx context.Context, p destination) ([]state.Symptom, error) {
	if base.IsDrill(r.View()) { // its ancestor is the real cluster
		return nil, nil
	}
	if err := p.Adopt(ctx, describeServer(r.Core)); err != nil {
		return nil, err
	}
	if err := r.forgetMendedDamage(ctx, p); err != nil {
		return nil, err
	}
	_, all, err := r.surveyLeftovers(ctx, p)
	return leftoverNotices(p, all), err
}

// warnPassedOver is the code of the warning that a recovery leaves out backups that may be newer.
const warnPassedOver = "BACKUPS_PASSED_OVER"

// PassedOverWarnings names the volumes that get inherited data although another server of this cluster has further
// backups. Only the operator knows whether that server was a rehearsal.
func (r Jobs) PassedOverWarnings(ctx context.Context, jobs []*model.VolumeJob) []model.Warning {
	if len(jobs) == 0 || len(r.View().Meta().Lineage.Former) == 0 {
		return nil
	}
	find := func(ctx context.Context, p destination) (warnings []model.Warning, _ error) {
		for _, j := range jobs {
			for _, o := range j.Volumes {
				sources, _ := p.sources(ctx, o.Name)
				k := slices.IndexFunc(sources, func(s place.Source) bool { return s.Foreign && !p.isOfOtherCluster(s) })
				if k < 0 || o.Backup != "" || sources[0].Line == p.own.ID {
					continue
				}
				warnings = append(warnings, model.Warning{
					Code:    warnPassedOver,
					Message: "another server of this cluster has made backups of " + o.Name + " that may be newer",
					Avoid: fmt.Sprintf("see muster volume list-backups %s --line %s, and restore one with --backup",
						o.Name, sources[k].Line),
				})
			}
		}
		return warnings, nil
	}
	warnings, _ := r.askDestination(ctx, listingTimeout/4, find) // the jobs report a place that cannot be read
	return warnings
}
