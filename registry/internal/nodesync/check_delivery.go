package nodesync

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// assignmentTime is how long an agent may need to begin the checks of a new service.
	assignmentTime = 10 * time.Second
	deliveryPause  = 100 * time.Millisecond
)

// DeliverCheck is ReportCheck, but waits for an agent that does not know a newly registered service yet. So a program
// can report as soon as it has registered.
func (r *Area) DeliverCheck(ctx context.Context, in model.ReportCheckInput) (*model.Service, error) {
	for {
		s, err := r.ReportCheck(ctx, in)
		mayBeEarly := model.CodeOf(err) == model.NotFound || model.CodeOf(err) == model.Conflict
		if !mayBeEarly || !r.isNewlyRegistered(ctx, in.ServiceID) {
			return s, err
		}
		if !delay.Sleep(ctx, deliveryPause) {
			return nil, ctx.Err()
		}
	}
}

func (r *Area) isNewlyRegistered(ctx context.Context, id model.ServiceID) bool {
	s, err := r.reportable(ctx, string(id))
	if err != nil || s == nil || s.Gone() {
		return false
	}
	return s.Announced && s.External == nil &&
		s.Desired == model.WantRunning && r.Opts.Now().Sub(s.CreatedAt) < assignmentTime
}
