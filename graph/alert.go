package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *queryResolver) Alerting(ctx context.Context) (*model.Alerting, error) {
	return r.registry.Alerts.List(ctx), nil
}

func (r *mutationResolver) AddAlertTarget(
	ctx context.Context, input model.AddAlertTargetInput,
) (*model.AddAlertTargetPayload, error) {
	return r.registry.Alerts.AddTarget(ctx, input)
}

func (r *mutationResolver) RemoveAlertTarget(
	ctx context.Context, input generated.RemoveAlertTargetInput,
) (*generated.RemoveAlertTargetPayload, error) {
	discarded, revision, err := r.registry.Alerts.RemoveTarget(ctx, input.Name, input.Acknowledge...)
	return &generated.RemoveAlertTargetPayload{Discarded: discarded, Revision: revision}, err
}

func (r *mutationResolver) TestAlertTarget(
	ctx context.Context, input generated.TestAlertTargetInput,
) (*generated.TestAlertTargetPayload, error) {
	problem, err := r.registry.Alerts.TestTarget(ctx, input.Name)
	return &generated.TestAlertTargetPayload{Problem: problem}, err
}

func (r *mutationResolver) SilenceAlerts(
	ctx context.Context, input model.SilenceAlertsInput,
) (*generated.SilenceAlertsPayload, error) {
	silence, revision, err := r.registry.Alerts.Silence(ctx, input)
	return &generated.SilenceAlertsPayload{Silence: silence, Revision: revision}, err
}
