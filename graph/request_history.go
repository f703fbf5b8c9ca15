package graph

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
)

func (r *appResolver) RequestHistory(
	_ context.Context, a *model.App, span *time.Duration,
) (*model.RequestHistory, error) {
	return r.registry.Hosts().RequestHistory(a.ID, spanOf(span))
}
