package transfer

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/image/scrub"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

// Repair periodically replaces missing files, and records the lost ones, until ctx ends.
func (f *Files) Repair(ctx context.Context, interval time.Duration) error {
	for delay.Sleep(ctx, interval) {
		needs := f.Needed()
		if needs == nil {
			continue
		}
		incomplete := scrub.Needs{}
		for _, folder := range f.Folders {
			incomplete[folder.Name()] = folder.Incomplete(needs[folder.Name()])
		}
		f.FetchMissing(ctx)
		f.Lost.set(incomplete)
		for _, folder := range f.Folders {
			if err := folder.DeleteDamaged(needs[folder.Name()]); err != nil {
				f.Log.Warn("a damaged file could not be deleted; retrying", "err", err)
			}
		}
	}
	return nil
}

// LostFiles implements registry.Files.
type LostFiles struct {
	Folders []*scrub.Folder

	mu      sync.Mutex
	objects scrub.Needs // incomplete before the last repair
	since   time.Time
}

// The registry finds this ability by a type assertion.
var _ interface {
	LacksImage(digest string) bool
	LacksUpload(checksum string) bool
} = (*LostFiles)(nil)

func (l *LostFiles) set(objects scrub.Needs) {
	before, _ := l.Lost()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.objects = objects
	if len(before) == 0 {
		l.since = time.Now()
	}
}

// Lost looks at the disk again, so that the condition ends as soon as a file is back.
func (l *LostFiles) Lost() (ids []string, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, folder := range l.Folders {
		ids = append(ids, folder.Incomplete(l.objects[folder.Name()])...)
	}
	return ids, l.since
}

// LacksImage reports whether a file of an image is missing on this server's disk now.
func (l *LostFiles) LacksImage(digest string) bool { return l.lacks(ImagesDir, digest) }

// LacksUpload is LacksImage for an upload or a mounted file.
func (l *LostFiles) LacksUpload(checksum string) bool { return l.lacks(UploadsDir, checksum) }

func (l *LostFiles) lacks(name, object string) bool {
	for _, folder := range l.Folders {
		if folder.Name() == name {
			return len(folder.Incomplete([]string{object})) > 0
		}
	}
	return false
}
