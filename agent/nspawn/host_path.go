package nspawn

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// hostBind returns the mount of a host path, or the error why it is not allowed.
func (d *Driver) hostBind(state string, v model.VolumeMount) (b machine.Bind, err error) {
	b = machine.Bind{At: v.Path, ReadOnly: v.ReadOnly}
	b.Root, b.Rel, err = d.allowed(v.HostPath)
	switch {
	case err != nil && model.IsTimeZoneFile(v.HostPath):
		b.ReadOnly = true
		b.Rel = "."
		b.Root, err = provideTimeZoneFile(state, v.HostPath)
	case model.CodeOf(err) == model.NotFound && v.CreateHostPath:
		if err = d.createHostPath(v.HostPath); err == nil {
			b.Root, b.Rel, err = d.allowed(v.HostPath)
		}
	}
	return b, err
}

// createHostPath creates a directory below an allowed one. It never creates the allowed one itself, whose disk may be
// missing.
func (d *Driver) createHostPath(path string) error {
	parent := filepath.Dir(path)
	for !machine.Exists(parent) {
		parent = filepath.Dir(parent)
	}
	root, rel, err := d.allowed(parent)
	if err != nil {
		return model.Errorf(model.NotFound,
			"the bind mount source %s does not exist, and is not below an allowed directory that does: create it", path)
	}
	d.mu.Lock() // two machines may need it
	defer d.mu.Unlock()
	if err := (machine.Bind{Root: root, Rel: rel}).CreateDirs(strings.TrimPrefix(path[len(parent):], "/")); err != nil {
		return fmt.Errorf("the bind mount %s: %w", path, err)
	}
	return nil
}

// provideTimeZoneFile returns the real path of /etc/localtime or /etc/timezone. For a node without that file, it writes
// a substitute into the state directory. An empty localtime means UTC, as a missing one does.
func provideTimeZoneFile(state, path string) (string, error) {
	if real, err := filepath.EvalSymlinks(path); !errors.Is(err, fs.ErrNotExist) {
		return real, err
	}
	content := ""
	if filepath.Base(path) == "timezone" {
		content = "Etc/UTC\n"
		target, _ := os.Readlink("/etc/localtime")
		if _, zone, ok := strings.Cut(target, "zoneinfo/"); ok {
			content = zone + "\n"
		}
	}
	substitute := filepath.Join(state, filepath.Base(path))
	if present, err := os.ReadFile(substitute); err == nil && string(present) == content {
		return substitute, nil
	}
	return substitute, replace.Public(substitute, []byte(content))
}
