package seedmark

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// FileOf returns the file in an agent's state directory that has the mark of a volume.
func FileOf(state, volume string) string { return filepath.Join(state, "seeds", volume) }

// Seed is what is known about the files that a volume has got from an image. The zero value means nothing is known.
type Seed struct {
	// At is a time at which the volume had only files of the image.
	At time.Time
	// Unchanged has the names of the top entries that are still as the image had them, with all that is below them.
	Unchanged map[string]bool
}

// Inspect compares the volume in a directory with its mark, and with the checksum that its copies carry. If an older
// agent has stored that checksum without a time, Inspect adds the time of the mark, so that later copies have it too.
func Inspect(ctx context.Context, file, dir string) Seed {
	volume, err := os.OpenRoot(dir)
	if err != nil {
		return Seed{}
	}
	defer volume.Close()
	entries, err := topEntries(volume, "")
	if err != nil {
		return Seed{}
	}
	m, o := readMark(file), readOrigin(volume)
	seed := Seed{Unchanged: map[string]bool{}}
	for _, entry := range entries {
		if m.hasUnchanged(ctx, volume, entry.Name()) {
			seed.Unchanged[entry.Name()] = true
		}
	}
	if o.Image == "" {
		return seed
	}
	if len(seed.Unchanged) < len(entries) && o.matches(ctx, volume, entries) {
		for _, entry := range entries {
			seed.Unchanged[entry.Name()] = true
		}
	}
	if info, err := os.Stat(file); err == nil && o.At == 0 && o.Image == m.Image {
		o.At = info.ModTime().UnixNano()
		o.store(volume)
	}
	if o.At != 0 {
		seed.At = time.Unix(0, o.At)
	}
	return seed
}
