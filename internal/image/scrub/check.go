package scrub

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	// RereadAfter is the time after which a file is read again although it seems unchanged.
	RereadAfter = 24 * time.Hour
	// restFactor times as long as it has read, Scan rests. That leaves disk and processor to the database.
	restFactor = 3
)

// lastCheck describes a file when it was last read.
type lastCheck struct {
	info fs.FileInfo
	at   time.Time
}

func sameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// Scan checks the files that are new, have changed, or were last read RereadAfter ago.
func (f *Folder) Scan(ctx context.Context) error {
	entries, err := os.ReadDir(f.Dir)
	present := map[string]bool{}
	for _, e := range entries {
		present[e.Name()] = true
		if !e.Type().IsRegular() || !IsName(strings.TrimPrefix(e.Name(), DamagedPrefix)) || !f.isDue(e.Name()) {
			continue
		}
		began := time.Now()
		err = errors.Join(err, f.Check(ctx, e.Name()))
		if !delay.Sleep(ctx, restFactor*time.Since(began)) {
			return ctx.Err()
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.checked, func(name string, _ lastCheck) bool { return !present[name] })
	return err
}

func (f *Folder) isDue(name string) bool {
	f.mu.Lock()
	last, known := f.checked[name]
	f.mu.Unlock()
	info, err := os.Stat(f.Path(name))
	return !known || err != nil || !sameVersion(last.info, info) || time.Since(last.at) >= RereadAfter
}

// CheckIfDue checks a file if Scan would.
func (f *Folder) CheckIfDue(ctx context.Context, name string) error {
	if !f.isDue(name) {
		return nil
	}
	return f.Check(ctx, name)
}

// Check reads a file, and renames it if it is damaged. Neither damage nor a missing file is an error.
func (f *Folder) Check(ctx context.Context, name string) error {
	file, err := os.Open(f.Path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) // the page cache would hide damage on the disk
	defer context.AfterFunc(ctx, func() { _ = file.Close() })()
	original, wasDamaged := strings.CutPrefix(name, DamagedPrefix)
	switch damage := f.Verify(original, file); {
	case ctx.Err() != nil:
		return ctx.Err()
	case damage != nil && !wasDamaged:
		f.forget(name)
		f.Logger.Warn("a file is damaged and no longer used; check this server's disk",
			"file", f.Path(name), "err", damage)
		return f.renameIfUnchanged(name, DamagedPrefix+name, info)
	case damage == nil && wasDamaged && f.lacks(original):
		f.forget(name)
		f.Logger.Info("a damaged file is intact again", "file", f.Path(original))
		return f.renameIfUnchanged(name, original, info)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.checked == nil {
		f.checked = map[string]lastCheck{}
	}
	f.checked[name] = lastCheck{info, time.Now()}
	return nil
}

func (f *Folder) renameIfUnchanged(from, to string, read fs.FileInfo) error {
	return f.Edit(func() error {
		if now, err := os.Stat(f.Path(from)); err == nil && sameVersion(read, now) {
			return os.Rename(f.Path(from), f.Path(to))
		}
		return nil
	})
}

func (f *Folder) forget(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.checked, name)
}
