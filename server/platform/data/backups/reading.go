package backups

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Each day, the server reads the next part of its files at the place: a thirtieth, and at least leastReading bytes.
const (
	readingDays    = 30
	leastReading   = 256 << 20
	readingTimeout = 12 * time.Hour
	readingRetry   = time.Hour
)

// SetServerFileCheck sets what examines and repairs a file of the server's own backups, by its path at the place. Call
// it before Run.
func (r *Area) SetServerFileCheck(check func(ctx context.Context, name string) error) {
	r.checkServerFile = check
}

// storedFile is a file at the place that a recovery may need.
type storedFile struct {
	name       string
	size       int64
	repository volumes.Damage // without Volume for a file of the server
}

// reading is the result of one day.
type reading struct {
	upTo   string // empty: there were no files
	damage []volumes.Damage
}

// readPlaceDaily finds damage in backups that no test restore reads.
func (r *Area) readPlaceDaily(ctx context.Context) time.Duration {
	v, now := r.View(), r.Opts.Now()
	before := volumes.PlaceHealthOf(v)
	if r.nextReading.IsZero() { // a server that starts has other work
		r.nextReading = now.Add(readingRetry)
	}
	isTime := IsDue(&before.ReadAt, day, now) && !now.Before(r.nextReading)
	if !isTime || base.IsDrill(v) || r.presentPlace() == nil {
		return delay.Aligned(time.Minute)
	}
	r.nextReading = now.Add(readingRetry)
	found, err := r.askDestination(ctx, readingTimeout,
		func(ctx context.Context, p destination) (reading, error) {
			return r.readPart(ctx, p, before.ReadUpTo)
		})
	if err != nil && ctx.Err() == nil {
		r.Logger.Warn("the backup destination could not be searched for damage; retrying", "err", err)
	} else if found.upTo != "" {
		r.noteReading(ctx, found, state.Stamp(now))
	}
	return delay.Aligned(time.Minute)
}

func (r *Area) noteReading(ctx context.Context, found reading, began time.Time) {
	r.CommitStep(ctx, "record the search for damage at the destination", func(_ View, w *Writes) error {
		volumes.ChangePlaceHealth(w, "a part of the destination was read", func(_ View, h *volumes.PlaceHealth) {
			h.ReadAt, h.ReadUpTo = began, found.upTo
			for _, d := range found.damage {
				isSame := func(other volumes.Damage) bool {
					return other.Volume == d.Volume && other.Inherited == d.Inherited
				}
				d.FoundAt = state.Stamp(r.Opts.Now())
				h.Damage = append(slices.DeleteFunc(h.Damage, isSame), d)
			}
		})
		return nil
	})
}

// readPart reads the files after one, and continues at the first after the last.
func (r *Area) readPart(ctx context.Context, p destination, after string) (found reading, err error) {
	files, err := listStoredFiles(ctx, p)
	if err != nil {
		return found, err
	}
	var total int64
	for _, f := range files {
		total += f.size
	}
	next := max(slices.IndexFunc(files, func(f storedFile) bool { return f.name > after }), 0)
	left := max(total/readingDays, leastReading)
	for _, f := range slices.Concat(files[next:], files[:next]) {
		isDamaged, err := r.examineFile(ctx, p, f)
		if errors.Is(err, fs.ErrPermission) { // each retry would end here, and never reach the other files
			r.Logger.Warn("a file at the backup destination was not searched for damage", "err", err)
		} else if err != nil {
			return reading{}, err
		}
		if isDamaged {
			f.repository.File = f.name
			found.damage = append(found.damage, f.repository)
		}
		found.upTo = f.name
		if left -= f.size; left <= 0 {
			break
		}
	}
	return found, nil
}

func (r *Area) examineFile(ctx context.Context, p destination, f storedFile) (isDamaged bool, err error) {
	if f.repository.Volume != "" {
		return p.IsDamaged(ctx, f.name)
	}
	if r.checkServerFile == nil {
		return false, nil
	}
	return false, r.checkServerFile(ctx, f.name)
}

// listStoredFiles returns the files of this server and of the repositories that it has inherited, sorted.
func listStoredFiles(ctx context.Context, p destination) (files []storedFile, err error) {
	add := func(sizes map[string]int64, repository volumes.Damage) {
		for name, size := range sizes {
			files = append(files, storedFile{name, size, repository})
		}
	}
	servers, err := p.ServersOf(ctx, p.own.Cluster)
	if err != nil {
		return nil, err
	}
	add(servers[p.own.Epoch].Files, volumes.Damage{})
	own, err := p.Volumes(ctx, p.own.ID)
	if err != nil {
		return nil, err
	}
	var repositories []volumes.Damage
	for _, name := range own {
		repositories = append(repositories, volumes.Damage{Volume: name})
	}
	for _, f := range p.own.Ancestors {
		for name := range f.Backups {
			repositories = append(repositories, volumes.Damage{Volume: name, Inherited: f.Line})
		}
	}
	for _, o := range repositories {
		sizes, err := p.CheckedFiles(ctx, cmp.Or(o.Inherited, p.own.ID), o.Volume)
		if err != nil {
			return nil, err
		}
		add(sizes, o)
	}
	slices.SortFunc(files, func(a, b storedFile) int { return strings.Compare(a.name, b.name) })
	return files, nil
}

// forgetMendedDamage reads the damaged files again, which a person may have replaced or deleted.
func (r *Area) forgetMendedDamage(ctx context.Context, p destination) error {
	for _, d := range volumes.PlaceHealthOf(r.View()).Damage {
		if d.File == "" && volumes.Exists(r.View(), d.Volume) {
			continue
		}
		if isDamaged, err := r.isStillDamaged(ctx, p, d); err != nil {
			return err
		} else if isDamaged {
			continue
		}
		r.CommitStep(ctx, "forget the damage of "+d.Volume, func(_ View, w *Writes) error {
			volumes.ChangePlaceHealth(w, "a damaged file is gone", func(_ View, h *volumes.PlaceHealth) {
				h.Damage = slices.DeleteFunc(h.Damage, func(other volumes.Damage) bool { return other == d })
			})
			return nil
		})
	}
	return nil
}

// isStillDamaged is true while a backup may be in the middle of the repair.
func (r *Area) isStillDamaged(ctx context.Context, p destination, d volumes.Damage) (bool, error) {
	v := r.View()
	if d.File == "" {
		return false, nil
	}
	if d.Inherited == "" && needsRepair(v, d.Volume) && len(Of(v, d.Volume)) > 0 {
		return true, nil
	}
	return p.IsDamaged(ctx, d.File)
}
