package insight

import (
	"cmp"
	"context"

	"github.com/muster-cloud/muster/model"
)

// AppVerdict returns the state of an app in one word.
func (r *Area) AppVerdict(ctx context.Context, a *model.App) model.Verdict {
	return r.quickExplainer(ctx).AppVerdict(a)
}

// AppStats returns the figures of the apps that the caller may see.
func (r *Area) AppStats(ctx context.Context) (all []model.AppStats) {
	e := r.quickExplainer(ctx)
	for a := range e.View.Apps() {
		stats := model.AppStats{App: a, Verdict: e.AppVerdict(a)}
		for s := range e.View.ReplicasOf(a.ID) {
			if i := e.View.AnyInstance(s.InstanceID); i != nil && !s.Gone() {
				stats.Restarts += s.Restarts
				r.addUsage(&stats, i)
			}
		}
		all = append(all, stats)
	}
	return all
}

func (r *Area) addUsage(to *model.AppStats, i *model.Instance) {
	u := r.heartbeats.UsageOf(i.NodeUID)
	if u == nil {
		return
	}
	if memory, measured := u.Memory[i.Machine]; measured {
		to.Usage = cmp.Or(to.Usage, &model.Usage{})
		to.Usage.CPUPercent += u.Machines[i.Machine].CPUPercent
		to.Usage.MemoryMB += memory.NowMB
		to.MemoryShare = max(to.MemoryShare, min(float64(memory.NowMB)/float64(max(i.MemLimitMB, 1)), 1))
	}
}
