package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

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
	open := func(n int) (*os.File, error) {
		if n >= len(parts) {
			return nil, errors.New("the release lacks a part of its files")
		}
		err := mountcache.Fetch(ctx, host.MountedFilesDir(), server, parts[n:n+1])
		if errors.Is(err, mountcache.ErrLost) && n >= len(f.LastingParts()) {
			return nil, volumefill.ErrNoContent
		} else if err != nil {
			return nil, err
		}
		return os.Open(filepath.Join(host.MountedFilesDir(), parts[n].ID))
	}
	withheld, err := volumefill.Apply(ctx, dir, volumefill.Node{
		OpenPart:     open,
		AfterFailure: f.AfterFailure,
		AwaitWriters: func() error { return a.awaitWriters(ctx, f) },
	})
	if len(withheld) > 0 {
		a.o.Logger.Warn("a volume keeps its files, because it is not safe to change them",
			"node", a.o.ID, "volume", f.Volume, "files", len(withheld), "first", withheld[0])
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

// answerFillState returns a piece of the description of a volume. It keeps a long one for the next requests.
func (a *Agent) answerFillState(request model.FillStateRequest) model.AgentAnswerInput {
	const keptFor = 2 * time.Minute
	stored, _ := a.volumes.states.Load(request.Key)
	whole, _ := stored.([]byte)
	if request.Offset == 0 {
		dir, err := a.presentVolume(request.Volume)
		if err == nil {
			whole, err = volumefill.Describe(dir, request.Question)
		}
		if err != nil {
			return unanswered(model.Internal, model.Printable(err.Error(), 1000))
		}
		a.volumes.states.Store(request.Key, whole)
		time.AfterFunc(keptFor, func() { a.volumes.states.Delete(request.Key) })
	}
	if request.Offset < 0 || request.Offset >= len(whole) {
		return unanswered(model.Unavailable, "the answer has expired; try again")
	}
	end := min(request.Offset+model.MaxLogData, len(whole))
	if end == len(whole) {
		a.volumes.states.Delete(request.Key)
	}
	return model.AgentAnswerInput{Data: whole[request.Offset:end], End: int64(len(whole))}
}
