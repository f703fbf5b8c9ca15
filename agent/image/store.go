package image

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// Image is a base image.
type Image struct {
	Name string `json:"name"`
	// Digest is the digest of an image that was pulled from a server; empty: the image is the node's own.
	Digest string `json:"digest,omitempty"`
	// Path is the root directory of the image.
	Path string `json:"-"`
	// Boot reports whether the image contains systemd, which then is its init.
	Boot bool `json:"-"`
	// Init is the path in the image of an init other than systemd; empty: it has none.
	Init string `json:"-"`
	// Source describes what the image was made from; empty: an operator added it.
	Source string `json:"source"`
	// Created is when the image was made; zero: an operator added it.
	Created time.Time `json:"created"`
	// OCI describes an OCI image; nil: the image is a file tree. Path then has links to its layers, and Lower lists
	// these as the option lowerdir of overlayfs.
	OCI   *model.ImagePlatform `json:"oci,omitempty"`
	Lower string               `json:"lower,omitempty"`
}

// Store is a directory of images. NAME is the root directory of an image of the node, and NAME.json its metadata.
// Images pulled from a server are in a subdirectory, by digest.
type Store struct {
	dir string
}

// Open returns the store in a directory, which need not exist yet.
func Open(dir string) *Store { return &Store{dir: dir} }

// List returns the node's own images, sorted by name, without unfinished ones.
func (s *Store) List() ([]Image, error) {
	entries, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}
	var images []Image
	for _, entry := range entries {
		if !entry.IsDir() || strings.HasSuffix(entry.Name(), ".json") || model.CheckName("image", entry.Name()) != nil {
			continue
		}
		img, err := s.Find(entry.Name())
		if err != nil {
			return nil, err
		}
		images = append(images, img)
	}
	slices.SortFunc(images, func(a, b Image) int { return strings.Compare(a.Name, b.Name) })
	return images, nil
}

// Find returns an image of the node. driver.ErrNoImage: there is none of that name.
func (s *Store) Find(name string) (Image, error) {
	if err := model.CheckName("image", name); err != nil {
		return Image{}, err
	}
	img := Image{Name: name, Path: filepath.Join(s.dir, name)}
	info, err := os.Stat(img.Path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && (!info.IsDir() || strings.HasSuffix(name, ".json")) {
		return Image{}, fmt.Errorf("%w: %s is not in %s", driver.ErrNoImage, name, s.dir)
	}
	if err != nil {
		return Image{}, fmt.Errorf("image %s: %w", name, err)
	}
	if err := s.describe(&img); err != nil {
		return Image{}, err
	}
	img.Digest, img.OCI, img.Lower = "", nil, "" // only pulled images have these, whatever the metadata says
	img.look()
	return img, nil
}

// look determines the init of the image.
func (img *Image) look() {
	if img.OCI != nil {
		img.Boot = slices.ContainsFunc(img.OCI.Layers, func(l model.ImageLayer) bool { return l.Systemd })
		return
	}
	img.Boot = exists(img.Path, "usr/lib/systemd/systemd") || exists(img.Path, "lib/systemd/systemd")
	if !img.Boot && exists(img.Path, "sbin/init") && !hasBusyboxInit(img.Path) {
		img.Init = "/sbin/init"
	}
}

// hasBusyboxInit reports whether /sbin/init is a link to busybox, as in Alpine. That init runs only as process 1, which
// the payload of an instance is not.
func hasBusyboxInit(root string) bool {
	dir, err := os.OpenRoot(root)
	if err != nil {
		return false
	}
	defer dir.Close()
	target, err := dir.Readlink("sbin/init")
	return err == nil && filepath.Base(target) == "busybox"
}

// describe reads the metadata file, if there is one.
func (s *Store) describe(img *Image) error {
	text, err := os.ReadFile(s.metadata(img.Name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("metadata of image %s: %w", img.Name, err)
	}
	if path := img.Path; json.Unmarshal(text, img) != nil { // the image works without metadata
		*img = Image{Path: path, Source: "unknown: " + s.metadata(filepath.Base(path)) + " is damaged"}
	}
	img.Name = filepath.Base(img.Path)
	return nil
}

func (s *Store) metadata(name string) string { return filepath.Join(s.dir, name+".json") }

// publish makes a finished directory an image. ALREADY_EXISTS: there is one of that name.
func (s *Store) publish(tmp string, img Image) (Image, error) {
	text, err := json.MarshalIndent(img, "", "  ")
	if err != nil {
		return Image{}, err
	}
	img.Path = filepath.Join(s.dir, img.Name)
	if err := os.Rename(tmp, img.Path); err != nil {
		if errors.Is(err, fs.ErrExist) {
			err = alreadyThere(img)
		}
		return Image{}, err
	}
	if err := replace.Atomically(s.metadata(img.Name), append(text, '\n'), 0o644); err != nil {
		return Image{}, fmt.Errorf("metadata of image %s: %w", img.Name, err)
	}
	return s.Find(img.Name)
}

func alreadyThere(img Image) error {
	return model.Errorf(model.AlreadyExists,
		"image %s already exists in %s; images cannot be changed: remove it first, when no instance uses it",
		img.Name, img.Path)
}

// exists reports whether a path exists in a root. It follows no links out of the root.
func exists(root, path string) bool {
	dir, err := os.OpenRoot(root)
	if err != nil {
		return false
	}
	defer dir.Close()
	_, err = dir.Lstat(path)
	return err == nil
}

// OfTree describes a root file system outside of any store as an image.
func OfTree(path string) Image {
	img := Image{Name: filepath.Base(path), Path: path}
	img.look()
	return img
}
