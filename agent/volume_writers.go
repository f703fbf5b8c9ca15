package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/delay"
	"github.com/muster-cloud/muster/model"
)

// writerPatience is the time that the server gets to end the other writers of a volume.
const writerPatience = 15 * time.Second

// awaitWriters returns once no machine with another fill can write to a volume. It fails if one is not about to end.
func (a *Agent) awaitWriters(ctx context.Context, f model.VolumeFill) error {
	for began := time.Now(); ; {
		writers, err := a.otherWriters(ctx, f)
		if err != nil || len(writers) == 0 {
			return err
		}
		if name := a.firstStaying(writers); name != "" && time.Since(began) > writerPatience {
			return fmt.Errorf("%s can still write to files that would be replaced: stop it, and deploy again", name)
		}
		if !delay.Sleep(ctx, launchLook) {
			return ctx.Err()
		}
	}
}

// otherWriters returns the machines that run or start with write access to the volume of a fill, but without that fill.
func (a *Agent) otherWriters(ctx context.Context, f model.VolumeFill) (writers []string, err error) {
	isOther := func(mounts []model.VolumeMount, settings model.Runtime) bool {
		writes := func(m model.VolumeMount) bool { return m.Name == f.Volume && !m.ReadOnly }
		same := func(other model.VolumeFill) bool { return slices.Equal(other.IDs, f.IDs) }
		return slices.ContainsFunc(mounts, writes) && !slices.ContainsFunc(settings.VolumeFills, same)
	}
	a.mu.Lock()
	for _, s := range a.state.busy { // before the list, which would miss a launch that ends in between
		if s.wanted != nil && isOther(s.wanted.Volumes, s.wanted.Runtime) {
			writers = append(writers, s.machine)
		}
	}
	a.mu.Unlock()
	machines, err := a.o.Driver.List(ctx)
	for _, m := range machines {
		if m.State != driver.Exited && isOther(m.Spec.Volumes, m.Spec.Runtime) {
			writers = append(writers, m.Spec.Machine)
		}
	}
	return writers, err
}

// firstStaying returns the name of the first of some machines that should keep running, or "".
func (a *Agent) firstStaying(machines []string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, w := range cmp.Or(a.state.desired, &model.Assignments{}).Instances {
		stays := w.Desired == model.WantRunning && slices.Contains(machines, w.Machine)
		for _, s := range w.Services {
			stays = stays && s.Desired == model.WantRunning
		}
		if stays {
			return cmp.Or(w.Name, string(w.ID))
		}
	}
	return ""
}
