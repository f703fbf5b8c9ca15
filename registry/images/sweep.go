package images

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// stagedFor is the time for which an interrupted pull can be resumed.
const stagedFor = 24 * time.Hour

// Sweep deletes the images that are neither in use nor held by an Archive, and returns their digests. It also deletes
// the layers that no image has, and what interrupted pulls have left a day ago.
func (s *Store) Sweep(needed func() map[string]bool) (removed []string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries, err := os.ReadDir(s.o.Dir)
	if err != nil {
		return nil, fmt.Errorf("list the images: %w", err)
	}
	keep := needed() // called with the lock, so that a name given since is included or its Archive is still held
	for _, entry := range entries {
		for _, kind := range []string{suffix, manifestSuffix} {
			digest, ok := digestIn(entry.Name(), kind)
			if !ok || keep[digest] || s.held[digest] > 0 || s.staging[digest] != nil {
				continue
			}
			if err := os.Remove(s.file(digest, kind)); err != nil {
				return removed, fmt.Errorf("remove the archive %s: %w", digest, err)
			}
			delete(s.manifests, digest)
			removed = append(removed, digest)
		}
	}
	return removed, s.sweepLayersLocked(entries)
}

func (s *Store) sweepLayersLocked(entries []os.DirEntry) error {
	for _, m := range s.manifests {
		if m == nil { // damaged, so its layers are unknown
			return nil
		}
	}
	used := s.storedLocked()
	for _, entry := range entries {
		digest, isLayer := digestIn(entry.Name(), layerSuffix)
		if _, inUse := used[digest]; (!isLayer || inUse || s.held[digest] > 0) && !s.abandonedLocked(entry) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(s.o.Dir, entry.Name())); err != nil {
			return fmt.Errorf("remove an unused layer: %w", err)
		}
	}
	return nil
}

// abandonedLocked reports whether an entry is the directory of a pull that was not resumed in time.
func (s *Store) abandonedLocked(entry os.DirEntry) bool {
	hex, ok := strings.CutPrefix(entry.Name(), staged)
	if !ok || s.staging[prefix+hex] != nil {
		return false
	}
	info, err := entry.Info()
	return err == nil && time.Since(info.ModTime()) > stagedFor
}
