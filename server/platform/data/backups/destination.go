package backups

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// listingTimeout limits the listings at the destination that one request needs.
const listingTimeout = 20 * time.Second

// presentPlace returns the destination for the backups of volumes, or nil.
func (r *Area) presentPlace() *place.Place {
	if holder, ok := r.deps.VolumeTarget.(place.Holder); ok {
		return holder.Place()
	}
	return nil
}

// describeServer returns what a destination needs to find this server's backup history.
func describeServer(c *base.Core) place.Server {
	v := c.View()
	s := place.Server{Cluster: v.Meta().ClusterUID, Epoch: v.Meta().Epoch, Now: state.Stamp(c.Opts.Now())}
	last := &model.FormerEpoch{}
	for _, last = range v.Meta().Lineage.Former {
		s.Former = append(s.Former, last.Epoch)
	}
	s.Knows = func(volume, id string) (known, made bool) {
		o := v.VolumeRecord(volume)
		for _, b := range Of(v, volume) {
			if b.ID == id {
				return true, o.AttemptedAt != nil && o.Revision > last.Revision && b.At.After(last.EndedAt)
			}
		}
		return false, false
	}
	return s
}

// destination is the backup histories at a destination as this server sees them.
type destination struct {
	*place.Place
	own place.Line
	all []place.Line
}

func (p destination) sources(ctx context.Context, volume string) ([]place.Source, error) {
	return p.Sources(ctx, p.own, p.all, volume)
}

func (p destination) isOfOtherCluster(s place.Source) bool {
	if !s.Foreign || p.isAncestor(s.Line) {
		return false
	}
	isOfThisCluster := func(l place.Line) bool { return l.ID == s.Line && l.Cluster == p.own.Cluster }
	return !slices.ContainsFunc(p.all, isOfThisCluster)
}

func (p destination) isAncestor(line string) bool {
	return slices.ContainsFunc(p.own.Ancestors, func(f place.Fork) bool { return f.Line == line })
}

func (p destination) directory(line string) string {
	return strings.TrimSuffix(strings.TrimSuffix(p.String(), "/")+"/"+place.Dir(line), "/")
}

// askDestination returns the result of ask, or zero if there is no destination. It does not wait for ask beyond the
// limit, because a mount that hangs cannot be interrupted.
func (r *Area) askDestination[T any](
	ctx context.Context, limit time.Duration, ask func(context.Context, destination) (T, error),
) (none T, _ error) {
	at := r.presentPlace()
	if at == nil {
		return none, nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var answer T
	done := make(chan error, 1)
	go func() {
		var all []place.Line
		own, err := at.Find(ctx, describeServer(r.Core))
		if err == nil {
			all, err = at.Lines(ctx)
		}
		if err == nil {
			answer, err = ask(ctx, destination{at, own, all})
		}
		done <- err
	}()
	select {
	case err := <-done:
		if model.CodeOf(err) == model.Unavailable && !errors.Is(ctx.Err(), context.Canceled) {
			at.NoteFault(err, r.Opts.Now())
		}
		return answer, err
	case <-ctx.Done():
		err := model.Errorf(model.Unavailable, "%s does not answer: %w", at, ctx.Err())
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			at.NoteFault(err, r.Opts.Now())
		}
		return none, err
	}
}

// ReadPlace lists the backup histories at the destination, with the names of their volumes. CONFLICT: it cannot be
// read.
func (r *Area) ReadPlace(ctx context.Context) (*model.VolumeBackupPlace, error) {
	if err := base.RequireAllNodes(ctx); err != nil {
		return nil, err
	}
	lines, err := r.askDestination(ctx, listingTimeout, describeHistories)
	if err != nil {
		return nil, model.Errorf(model.Conflict, "%v", err) // clients would repeat the request after UNAVAILABLE
	}
	return &model.VolumeBackupPlace{Lines: append([]model.VolumeBackupLine{}, lines...)}, nil
}

func describeHistories(ctx context.Context, p destination) (lines []model.VolumeBackupLine, err error) {
	for _, l := range p.all {
		line := model.VolumeBackupLine{
			ID:        l.ID,
			Cluster:   l.Cluster,
			Own:       l.ID == p.own.ID,
			Ancestor:  p.isAncestor(l.ID),
			Directory: p.directory(l.ID),
		}
		if !l.WrittenAt.IsZero() {
			line.WrittenAt = &l.WrittenAt
		}
		if line.Volumes, err = p.Volumes(ctx, l.ID); err != nil {
			return nil, err
		}
		if len(line.Volumes) > 0 {
			lines = append(lines, line)
		}
	}
	return lines, nil
}

// warnPlaceUnread: the backup destination could not be searched for the backups of new volumes.
const warnPlaceUnread = "BACKUPS_NOT_SEARCHED"

// CheckNewVolumes refuses to create volumes of which only another cluster has backups: this one is probably meant to
// replace it. A destination that is away blocks no deployment, and only causes a warning.
func (r *Area) CheckNewVolumes(ctx context.Context, names []string) ([]model.Warning, error) {
	v := r.View()
	names = slices.DeleteFunc(base.Sorted(names), func(name string) bool { return volumes.Exists(v, name) })
	if len(names) == 0 {
		return nil, nil
	}
	taken, err := r.askDestination(ctx, listingTimeout/4,
		func(ctx context.Context, p destination) (taken []string, _ error) {
			for _, name := range names {
				sources, err := p.sources(ctx, name)
				if err != nil {
					return nil, err
				}
				if !hasCounting(sources) && slices.ContainsFunc(sources, p.isOfOtherCluster) {
					taken = append(taken, name)
				}
			}
			return taken, nil
		})
	if err != nil {
		return []model.Warning{{
			Code:    warnPlaceUnread,
			Message: "it is unknown whether the new volumes have backups of another cluster: " + err.Error(),
			Avoid:   "repair the destination, and run muster volume list-backups",
		}}, nil
	}
	if len(taken) == 0 {
		return nil, nil
	}
	commands := func(verb string) string {
		return base.JoinFunc(taken, " && ", func(name string) string { return "muster volume " + verb + " " + name })
	}
	return nil, model.Errorf(model.Conflict, "another cluster has backups of %s, which would start empty here. To "+
		"continue with that data, run %s. To start empty and leave these backups alone, run %s",
		strings.Join(taken, ", "), commands("restore"), commands("create"))
}

// hasCounting reports whether there are own or inherited backups among some sources.
func hasCounting(sources []place.Source) bool {
	return slices.ContainsFunc(sources, func(s place.Source) bool { return !s.Foreign && len(s.Backups) > 0 })
}

// checkNoDrill refuses what would write to the destination.
func checkNoDrill(v View) error {
	if base.IsDrill(v) {
		return model.Errorf(model.Conflict, "this cluster is a drill, which only reads the backup destination")
	}
	return nil
}
