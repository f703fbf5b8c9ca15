package drivertest

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// Install writes the content of the artifact, as one file, to the machine's disk.
func (f *Fake) Install(_ context.Context, a driver.Artifact) (driver.Installed, error) {
	if err := a.Validate(); err != nil {
		return driver.Installed{}, err
	}
	content, err := io.ReadAll(a.File)
	if err != nil {
		return driver.Installed{}, err
	}
	h := f.host
	h.mu.Lock()
	defer h.mu.Unlock()
	m, err := h.runningLocked(a.Machine)
	if err != nil {
		return driver.Installed{}, err
	}
	done := driver.Installed{Dir: path.Join(driver.ArtifactsDir, a.Name), Unpacked: int64(len(content)), Entries: 1}
	if strings.HasPrefix(string(content), "#!") {
		done.Executable = path.Join(done.Dir, a.FileName)
	}
	m.process.Disk.Write(done.Dir, string(content))
	m.process.Disk.Write(done.Dir+checksumSuffix, a.SHA256)
	return done, nil
}

// checksumSuffix ends the name of the file that has the checksum of an artifact.
const checksumSuffix = ".sha256"

// FindArtifact returns the checksum that Install has recorded.
func (f *Fake) FindArtifact(_ context.Context, machine, name string) (sha256 string, found bool, err error) {
	h := f.host
	h.mu.Lock()
	defer h.mu.Unlock()
	m, err := h.runningLocked(machine)
	if err != nil {
		return "", false, err
	}
	dir := path.Join(driver.ArtifactsDir, name)
	if content, _ := m.process.Disk.Read(dir); content == "" {
		return "", false, nil
	}
	sha256, _ = m.process.Disk.Read(dir + checksumSuffix)
	return sha256, true, nil
}

// Uninstall replaces the artifact by an empty file.
func (f *Fake) Uninstall(_ context.Context, machine, name string) error {
	h := f.host
	h.mu.Lock()
	defer h.mu.Unlock()
	m, err := h.runningLocked(machine)
	if err == nil {
		m.process.Disk.Write(path.Join(driver.ArtifactsDir, name), "")
	}
	return err
}

func (h *Host) runningLocked(name string) (*machine, error) {
	m, ok := h.machines[name]
	if !ok {
		return nil, fmt.Errorf("%w: %s", driver.ErrNotFound, name)
	}
	if m.status.State != driver.Running {
		return nil, model.Errorf(model.Conflict, "the machine %s does not run", name)
	}
	return m, nil
}
