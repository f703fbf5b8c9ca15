package stack_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
)

// withVolumeFiles is a simulated node whose volumes are real directories, so that its agent fills and describes them.
type withVolumeFiles struct {
	withHostPaths
	dir string
}

// newClusterWithVolumes returns a cluster of one such node, and the directory that has its volumes.
func newClusterWithVolumes(t *testing.T) (_ *cluster, volumes string) {
	dir := t.TempDir()
	c := newClusterWith(t, 1, func(d withHostPaths) driver.Driver { return withVolumeFiles{d, dir} })
	return c, filepath.Join(dir, "volumes")
}

func (d withVolumeFiles) MountedFilesDir() string { return filepath.Join(d.dir, "files") }

func (d withVolumeFiles) VolumesDir() (string, error) {
	dir := filepath.Join(d.dir, "volumes")
	return dir, os.MkdirAll(dir, 0o755)
}

func (d withVolumeFiles) Volumes(context.Context) (names []string, _ error) {
	dirs, err := filepath.Glob(filepath.Join(d.dir, "volumes", "[^.]*"))
	for _, dir := range dirs {
		names = append(names, filepath.Base(dir))
	}
	return names, err
}

func (d withVolumeFiles) RenameVolume(_ context.Context, from, to string) error {
	return os.Rename(filepath.Join(d.dir, "volumes", from), filepath.Join(d.dir, "volumes", to))
}

func (withVolumeFiles) Pause(context.Context, string, time.Duration) (resume func() error, _ error) {
	return func() error { return nil }, nil // its machines run no process
}
