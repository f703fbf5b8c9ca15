package server

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// markObservedTime notes once a minute that another server leads, until ctx ends. If this server takes over, the time
// since then counts as not observed in the uptime of services. A leader's registry makes its own notes.
func (s *Server) markObservedTime(ctx context.Context) error {
	for s.store != nil && delay.Sleep(ctx, delay.Aligned(time.Minute)) {
		group := s.membership.Group()
		if group == nil {
			continue
		}
		if leader, _ := group.Leader(); leader.ID != "" && leader.ID != group.Self().ID {
			_ = s.store.MarkObserved(ctx, time.Now()) // a failure only makes that time longer
		}
	}
	return nil
}
