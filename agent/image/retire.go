package image

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Retire removes the pulled images whose digests are not in used: at once if the node has a newer image of the same
// name, otherwise after they have been unused for PullerOptions.Keep. It also deletes incomplete archives that are no
// longer needed. Retire is quick, because it only renames the images. The returned function deletes their files.
func (p *Puller) Retire(used map[string]bool) (remove func() error, err error) {
	p.once.Do(p.sweep)
	nothing := func() error { return nil }
	images, err := p.o.Store.Pulled()
	if err != nil {
		return nothing, err
	}
	newest := map[string]time.Time{}
	for _, img := range images {
		if img.Created.After(newest[img.Name]) {
			newest[img.Name] = img.Created
		}
	}
	var trash []string
	now := time.Now()
	for _, img := range images {
		about := filepath.Join(filepath.Dir(img.Path), aboutName)
		info, statErr := os.Stat(about)
		if statErr != nil {
			err = errors.Join(err, statErr)
			continue
		}
		idle := now.Sub(info.ModTime()) // the file is touched while the image is in use
		if used[img.Digest] || p.busy(img.Digest) {
			if idle > min(time.Minute, p.o.Keep/2) {
				err = errors.Join(err, os.Chtimes(about, now, now))
			}
			continue
		}
		if !img.Created.Before(newest[img.Name]) && idle < p.o.Keep {
			continue
		}
		gone := filepath.Join(p.o.Store.pulled(), gonePrefix+hexOf(img.Digest))
		if renameErr := os.Rename(filepath.Dir(img.Path), gone); renameErr != nil {
			err = errors.Join(err, renameErr)
			continue
		}
		p.o.Logger.Info("an unused image was removed", "image", img.Name, "digest", img.Digest)
		trash = append(trash, gone)
		p.removed.Add(1)
	}
	forgotten, failed := p.forgetParts(used)
	if err = errors.Join(err, failed); forgotten || len(trash) > 0 || !p.swept.Load() {
		layers, failed := p.retireLayers()
		p.swept.Store(failed == nil)
		trash, err = append(trash, layers...), errors.Join(err, failed)
	}
	return func() error { return removeEach(trash) }, err
}

func removeEach(paths []string) (err error) {
	for _, path := range paths {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}

// Removed returns the number of images that Retire has removed.
func (p *Puller) Removed() int64 { return p.removed.Load() }

// busy reports whether a call is pulling the image.
func (p *Puller) busy(digest string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.jobs[digest] != nil
}

// forgetParts deletes the incomplete images that are no longer needed, and reports whether there were any.
func (p *Puller) forgetParts(used map[string]bool) (forgotten bool, err error) {
	p.layers.Lock() // a pull that begins now must not lose its links
	defer p.layers.Unlock()
	for _, prefix := range []string{partPrefix, pendingPrefix} {
		parts, _ := filepath.Glob(filepath.Join(p.o.Store.pulled(), prefix+"*")) // the pattern is valid
		for _, path := range parts {
			if digest := hexPrefix + strings.TrimPrefix(filepath.Base(path), prefix); !used[digest] && !p.busy(digest) {
				forgotten, err = true, errors.Join(err, os.RemoveAll(path))
			}
		}
	}
	return forgotten, err
}

// partSuffix ends the name of an incomplete download of a layer.
const partSuffix = ".part"

// retireLayers renames the layers and their downloads that no image links to, and returns the paths to delete.
func (p *Puller) retireLayers() (trash []string, err error) {
	p.layers.Lock()
	defer p.layers.Unlock()
	pulled := p.o.Store.pulled()
	layers, err := os.ReadDir(filepath.Join(pulled, layersDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	used, unknown := p.usedLayers()
	if err = errors.Join(err, unknown); err != nil {
		return nil, err
	}
	for _, entry := range layers {
		if used[strings.TrimSuffix(entry.Name(), partSuffix)] {
			continue
		}
		gone := filepath.Join(pulled, gonePrefix+rand.Text())
		if failed := os.Rename(filepath.Join(pulled, layersDir, entry.Name()), gone); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		trash = append(trash, gone)
	}
	return trash, err
}

// usedLayers returns the names of the layers that complete and pending images link to.
func (p *Puller) usedLayers() (map[string]bool, error) {
	images, err := os.ReadDir(p.o.Store.pulled())
	used := map[string]bool{}
	for _, img := range images {
		tree := filepath.Join(p.o.Store.pulled(), img.Name(), treeName)
		if !img.IsDir() || strings.HasPrefix(img.Name(), gonePrefix) || strings.HasPrefix(img.Name(), makePrefix) {
			continue
		}
		links, failed := os.ReadDir(tree)
		if failed != nil && !errors.Is(failed, fs.ErrNotExist) {
			return nil, failed
		}
		for _, link := range links {
			if target, err := os.Readlink(filepath.Join(tree, link.Name())); err == nil {
				used[filepath.Base(target)] = true
			}
		}
	}
	return used, err
}

// removeUnusedLayers deletes the layers that no image links to.
func (p *Puller) removeUnusedLayers() error {
	trash, err := p.retireLayers()
	return errors.Join(err, removeEach(trash))
}
