package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *mutationResolver) LaunchOneOff(
	ctx context.Context, input generated.LaunchOneOffInput,
) (*generated.LaunchOneOffPayload, error) {
	if value(input.Backup) && input.Settings != nil {
		return r.launchOneOffAfterBackup(ctx, input)
	}
	s, revision, err := r.registry.LaunchOneOffWith(ctx, model.AppID(input.ID), input.Settings)
	return &generated.LaunchOneOffPayload{Service: s, Revision: revision}, err
}

func (r *mutationResolver) launchOneOffAfterBackup(
	ctx context.Context, input generated.LaunchOneOffInput,
) (*generated.LaunchOneOffPayload, error) {
	o, err := r.registry.Versions.LaunchOneOffAfterBackup(ctx, model.AppID(input.ID), *input.Settings)
	if err != nil {
		return nil, err
	}
	return &generated.LaunchOneOffPayload{
		Service:    o.Service,
		Revision:   o.Revision,
		BackupJobs: o.BackupJobs,
		Warnings:   pointers(o.Warnings),
	}, nil
}
