package graph

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

func (r *appResolver) BackupPolicy(_ context.Context, a *model.App) (*model.BackupPolicy, error) {
	return r.registry.BackupPolicyOf(a), nil
}

func (r *appResolver) VolumeRecords(ctx context.Context, a *model.App) ([]*model.VolumeRecord, error) {
	isHidden := func(o *model.VolumeRecord) bool { return r.seen(ctx).VolumeRecord(o.Name) == nil }
	return slices.DeleteFunc(r.at(ctx).Volumes.VolumeRecordsOf(a), isHidden), nil
}

func (r *queryResolver) VolumeRecord(ctx context.Context, name string) (*model.VolumeRecord, error) {
	return r.registry.Seen(ctx).VolumeRecord(name), nil
}

func (r *queryResolver) VolumeRecords(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeRecordConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedVolumeRecords(filter.Source(), pageOf(first, after))
	}
	return r.registry.Seen(ctx).VolumeRecords(pageOf(first, after))
}

func (r *queryResolver) VolumeJob(ctx context.Context, id string) (*model.VolumeJob, error) {
	return r.registry.Seen(ctx).VolumeJob(id), nil
}

func (r *queryResolver) VolumeJobs(
	ctx context.Context, first *int, after *string, filter *model.ProjectFilter,
) (*model.VolumeJobConnection, error) {
	if filter.Selects() {
		return r.registry.Seen(ctx).LinkedVolumeJobs(filter.Source(), pageOf(first, after))
	}
	return r.registry.Seen(ctx).VolumeJobs(pageOf(first, after))
}

func (r *mutationResolver) BackUpVolume(
	ctx context.Context, input generated.BackUpVolumeInput,
) (*generated.BackUpVolumePayload, error) {
	j, revision, err := r.registry.Backups.BackUpVolume(ctx, input.Name)
	return &generated.BackUpVolumePayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) VerifyVolumeBackup(
	ctx context.Context, input generated.VerifyVolumeBackupInput,
) (*generated.VerifyVolumeBackupPayload, error) {
	j, revision, err := r.registry.TestRestores.VerifyVolumeBackup(ctx, input.Name)
	return &generated.VerifyVolumeBackupPayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) ScanVolumeBackups(
	ctx context.Context, input generated.ScanVolumeBackupsInput,
) (*generated.ScanVolumeBackupsPayload, error) {
	j, revision, err := r.registry.Backups.ScanVolumeBackups(ctx, input.Name, value(input.Line))
	return &generated.ScanVolumeBackupsPayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) RestoreVolume(
	ctx context.Context, input model.RestoreVolumeInput,
) (*generated.RestoreVolumePayload, error) {
	j, revision, err := r.registry.Restores.RestoreVolume(ctx, input)
	if err != nil {
		return nil, err
	}
	warnings := pointers(r.registry.RestoreWarnings(j))
	return &generated.RestoreVolumePayload{Job: j, Revision: revision, Warnings: warnings}, nil
}

func (r *mutationResolver) CancelVolumeJob(
	ctx context.Context, input generated.CancelVolumeJobInput,
) (*generated.CancelVolumeJobPayload, error) {
	j, revision, err := r.registry.Backups.CancelVolumeJob(ctx, input.ID)
	return &generated.CancelVolumeJobPayload{Job: j, Revision: revision}, err
}

func (r *mutationResolver) ScheduleVolumeBackups(
	ctx context.Context, input generated.ScheduleVolumeBackupsInput,
) (*generated.ScheduleVolumeBackupsPayload, error) {
	o, revision, err := r.registry.Backups.ScheduleVolumeBackups(ctx, input.Name, input.Every)
	return &generated.ScheduleVolumeBackupsPayload{Record: o, Revision: revision}, err
}

func (r *mutationResolver) SetVolumeBackupKey(
	ctx context.Context, input generated.SetVolumeBackupKeyInput,
) (*generated.SetVolumeBackupKeyPayload, error) {
	key, revision, err := r.registry.Backups.SetVolumeBackupKey(ctx, value(input.Key), value(input.Replace))
	return &generated.SetVolumeBackupKeyPayload{Key: &key, Revision: revision}, err
}

func (r *mutationResolver) RevealVolumeBackupKey(
	ctx context.Context, input generated.RevealVolumeBackupKeyInput,
) (*generated.RevealVolumeBackupKeyPayload, error) {
	key, revision, err := r.registry.Backups.RevealVolumeBackupKey(ctx, value(input.Reason))
	return &generated.RevealVolumeBackupKeyPayload{Key: &key, Revision: revision}, err
}

func (r *mutationResolver) RecoverApp(
	ctx context.Context, input model.RecoverAppInput,
) (*generated.RecoverAppPayload, error) {
	out, err := r.registry.Restores.RecoverApp(ctx, input)
	if err != nil {
		return nil, err
	}
	return &generated.RecoverAppPayload{
		App:      out.App,
		Jobs:     out.Jobs,
		Warnings: pointers(out.Warnings),
		Revision: out.Revision,
	}, nil
}

func (r *queryResolver) VolumeBackupTarget(ctx context.Context) (*model.VolumeBackupTarget, error) {
	return r.registry.Backups.Target(ctx)
}

func (r *mutationResolver) SetVolumeBackupTarget(
	ctx context.Context, input model.SetVolumeBackupTargetInput,
) (*generated.SetVolumeBackupTargetPayload, error) {
	target, revision, err := r.registry.Backups.SetTarget(ctx, input)
	return &generated.SetVolumeBackupTargetPayload{Target: target, Revision: revision}, err
}

func (r *queryResolver) VolumeBackupPlace(ctx context.Context) (*model.VolumeBackupPlace, error) {
	return r.registry.Backups.ReadPlace(ctx)
}
