package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/mountcache"
	"github.com/muster-cloud/muster/internal/volumefill"
	"github.com/muster-cloud/muster/model"
)

// fillHost is a driver whose volumes can be filled.
type fillHost interface {
	volumeHost
	driver.MountedFiles
}

// fillVolumes is pull for the fills of a new machine, whose volumes exist.
func (a *Agent) fillVolumes(ctx context.Context, s step) bool {
	host, fills := a.o.Driver.(fillHost)
	server, serves := a.o.Registry.(artifact.Uploads)
	if !fills || !serves || s.verb != launch || len(s.wanted.Runtime.VolumeFills) == 0 {
		return true
	}
	return a.downloadFor(ctx, s, "filling its volumes", func(ctx context.Context) error {
		for _, f := range s.wanted.Runtime.VolumeFills {
			// The test of a backup has the settings of its app, but mounts copies of the volumes.
			if !slices.ContainsFunc(s.wanted.Volumes, func(m model.VolumeMount) bool { return m.Name == f.Volume }) {
				continue
			}
			if err := a.fillVolume(ctx, host, server, f); err != nil {
				return fmt.Errorf("fill the volume %s: %w", f.Volume, err)
			}
		}
		return nil
	})
}

func (a *Agent) fillVolume(ctx context.Context, host fillHost, server mountcache.Server, f model.VolumeFill) error {
	dir, err := volumePath(host, f.Volume)
	if err != nil {
		return err
	}
	stored, _ := a.volumes.fills.LoadOrStore(f.Volume, semaphore.NewWeighted(1))
	lock := stored.(*semaphore.Weighted)
	if err := lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer lock.Release(1)
	parts := f.Parts()
	conflicts, err := volumefill.Apply(ctx, dir, func(n int) (*os.File, error) {
		if n >= len(parts) {
			return nil, errors.New("the release lacks a part of its files")
		}
		if err := mountcache.Fetch(ctx, host.MountedFilesDir(), server, parts[n:n+1]); err != nil {
			return nil, err
		}
		return os.Open(filepath.Join(host.MountedFilesDir(), parts[n].ID))
	})
	if len(conflicts) > 0 {
		a.o.Logger.Warn("files that have changed in a volume were not replaced",
			"node", a.o.ID, "volume", f.Volume, "files", len(conflicts), "first", conflicts[0])
	}
	return err
}

// answerFill compares files with a volume.
func (a *Agent) answerFill(check model.FillCheck) model.AgentAnswerInput {
	answer := model.AgentAnswerInput{Data: make([]byte, len(check.Files)), End: int64(len(check.Files))}
	host, ok := a.o.Driver.(fillHost)
	if !ok { // its volumes have no files
		return answer
	}
	dir, err := volumePath(host, check.Volume)
	var conflicts []bool
	if err == nil {
		conflicts, err = volumefill.FindConflicts(dir, check.Files)
	}
	if err != nil {
		return unanswered(model.Internal, model.Printable(err.Error(), 1000))
	}
	for n, conflict := range conflicts {
		if conflict {
			answer.Data[n] = 1
		}
	}
	return answer
}
