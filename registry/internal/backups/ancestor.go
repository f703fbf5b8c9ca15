package backups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/internal/place"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// codeInherited is the code of the notice that the lines before a restore take space.
const codeInherited = "BACKUPS_INHERITED"

const (
	surveyEvery   = 6 * time.Hour
	surveyTimeout = 5 * time.Minute
)

// ancestry is what the last survey of the place has found.
type ancestry struct {
	place  *place.Place
	epoch  string
	next   time.Time
	notice []state.Symptom
}

// Symptoms returns the notice on the lines from which this server was restored. It reads only memory.
func Symptoms(r *Area) []state.Symptom {
	if a := r.ancestry.Load(); a != nil {
		return slices.Clone(a.notice)
	}
	return nil
}

// surveyPlace fixes the fork of a restored server, and measures its ancestors.
func (r *Area) surveyPlace(ctx context.Context) time.Duration {
	v, now, last := r.View(), r.Opts.Now(), r.ancestry.Load()
	found := &ancestry{place: placeOf(r.Core), epoch: v.Meta().Epoch, next: now.Add(surveyEvery)}
	requested := r.surveyDue.Swap(false)
	if requested || last == nil || last.place != found.place || last.epoch != found.epoch || now.After(last.next) {
		var err error
		if found.notice, err = askPlace(ctx, r.Core, surveyTimeout, r.adoptPlace); err != nil {
			found.next = now.Add(rescanRetry) // the jobs that need the place report its fault
		}
		r.ancestry.Store(found)
	}
	return delay.Aligned(r.Opts.SweepInterval)
}

func (r *Area) adoptPlace(ctx context.Context, p placeView) ([]state.Symptom, error) {
	if core.IsDrill(r.View()) { // its ancestor is the real cluster
		return nil, nil
	}
	if err := p.Adopt(ctx, describeServer(r.Core)); err != nil {
		return nil, err
	}
	var because []string
	var total int64
	for _, f := range p.own.Ancestors {
		var dirs []string
		for _, name := range slices.Sorted(maps.Keys(f.Backups)) {
			size, err := p.Size(ctx, f.Line, name)
			if err != nil {
				return nil, err
			}
			if size > 0 {
				total += size
				dirs = append(dirs, fmt.Sprintf("%s (%s)", name, sizeText(size)))
			}
		}
		if len(dirs) > 0 {
			because = append(because, p.directory(f.Line)+" has "+core.JoinFirst(dirs, ", "))
		}
	}
	if total == 0 {
		return nil, nil
	}
	return []state.Symptom{{
		Code:     codeInherited,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Notice:   true,
		Summary:  "backups of volumes from before the restore take " + sizeText(total) + ", and never expire",
		Because:  because,
		Remedies: []model.Remedy{{
			Title: "Delete inherited backups",
			Text: "once the former server is gone for good and a volume has enough new backups, delete the directory " +
				"with its name there, and run %s",
			Command: "muster volume list-backups --scan",
		}},
	}}, nil
}

// warnPassedOver is the code of the warning that a recovery leaves out backups that may be newer.
const warnPassedOver = "BACKUPS_PASSED_OVER"

// passedOverWarnings names the volumes that get inherited data although another server of this cluster has further
// backups. Only the operator knows whether that server was a rehearsal.
func (r *Area) passedOverWarnings(ctx context.Context, jobs []*model.VolumeJob) []model.Warning {
	if len(jobs) == 0 || len(r.View().Meta().Lineage.Former) == 0 {
		return nil
	}
	find := func(ctx context.Context, p placeView) (warnings []model.Warning, _ error) {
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
					Acknowledge: "do nothing",
				})
			}
		}
		return warnings, nil
	}
	warnings, _ := askPlace(ctx, r.Core, placeTimeout/4, find) // the jobs report a place that cannot be read
	return warnings
}

func sizeText(bytes int64) string {
	if bytes >= 1<<30 {
		return fmt.Sprintf("%.1f GiB", float64(bytes)/(1<<30))
	}
	return fmt.Sprintf("%d MiB", max(bytes>>20, 1))
}
