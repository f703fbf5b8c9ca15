package image

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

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
