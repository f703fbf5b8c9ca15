package registry

import (
	"context"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// collectGarbage deletes what one-off commands have left, and frees past states, until ctx ends.
func (r *Registry) collectGarbage(ctx context.Context) error {
	for delay.Sleep(ctx, delay.Aligned(r.Opts.SweepInterval)) {
		r.Insight.Pasts.Expire()
		now := r.Opts.Now()
		r.CommitStep(ctx, "remove idle one-off services", func(v View, w *Writes) error {
			r.Apps.CollectGarbage(v, w, now)
			return nil
		})
		r.CommitStep(ctx, "delete the volumes of one-off commands", volumes.RemoveOneOffVolumes)
	}
	return nil
}
