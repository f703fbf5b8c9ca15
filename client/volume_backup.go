package client

import (
	"context"
	"iter"
	"net/http"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for backups of volumes.
type (
	// AppBackups has the backup policy of an app and the records of its volumes.
	AppBackups = operations.AppBackups
	// Recovery has an app and the jobs that restore its volumes.
	Recovery = operations.Recovery
)

// BackUpVolume starts a backup, and returns its job.
func (c *Client) BackUpVolume(ctx context.Context, name string) (*model.VolumeJob, error) {
	answer, err := operations.BackUpVolume(ctx, c.once, name)
	return orZero(answer.BackUpVolume).Job, err
}

// RestoreVolume starts a restore, and returns its job.
func (c *Client) RestoreVolume(ctx context.Context, input model.RestoreVolumeInput) (*model.VolumeJob, error) {
	answer, err := operations.RestoreVolume(ctx, c.once, input)
	return orZero(answer.RestoreVolume).Job, err
}

// VolumeRestore has the job of a restore, and what the apps may do on the earlier data.
type VolumeRestore = operations.VolumeRestore

// RestoreVolumeWithWarnings is RestoreVolume that also returns its warnings.
func (c *Client) RestoreVolumeWithWarnings(ctx context.Context, input model.RestoreVolumeInput) (*VolumeRestore, error) {
	answer, err := operations.RestoreVolume(ctx, c.once, input)
	return answer.RestoreVolume, err
}

// VerifyVolumeBackup starts a test restore of the newest backup of a volume, and returns its job.
func (c *Client) VerifyVolumeBackup(ctx context.Context, name string) (*model.VolumeJob, error) {
	answer, err := operations.VerifyVolumeBackup(ctx, c.once, name)
	return orZero(answer.VerifyVolumeBackup).Job, err
}

// ScanVolumeBackups starts to read the list of a volume's backups from its repository, and returns the job.
func (c *Client) ScanVolumeBackups(ctx context.Context, name string) (*model.VolumeJob, error) {
	return c.ScanBackupLine(ctx, name, "")
}

// CancelVolumeJob fails a job.
func (c *Client) CancelVolumeJob(ctx context.Context, id string) (*model.VolumeJob, error) {
	answer, err := operations.CancelVolumeJob(ctx, c.once, id)
	return orZero(answer.CancelVolumeJob).Job, err
}

// RecoverApp starts the replicas of lost nodes elsewhere, from the backups of their volumes.
func (c *Client) RecoverApp(ctx context.Context, input model.RecoverAppInput) (*Recovery, error) {
	answer, err := operations.RecoverApp(ctx, c.once, input)
	return answer.RecoverApp, err
}

// ScheduleVolumeBackups sets the interval between the backups of a volume that belongs to no app; 0: none. It returns
// nil if the volume then has neither a schedule nor backups.
func (c *Client) ScheduleVolumeBackups(
	ctx context.Context, name string, every time.Duration,
) (*model.VolumeRecord, error) {
	answer, err := operations.ScheduleVolumeBackups(ctx, c.repeating, name, every)
	return orZero(answer.ScheduleVolumeBackups).Record, err
}

// SetVolumeBackupKey stores the key of volume backups, and returns it. If key is empty, the server creates one.
// CONFLICT: the server has another key, and replace is not set.
func (c *Client) SetVolumeBackupKey(ctx context.Context, key string, replace bool) (string, error) {
	answer, err := operations.SetVolumeBackupKey(ctx, c.once, key, replace)
	stored, err := c.required(orZero(answer.SetVolumeBackupKey).Key, err)
	return *orZero(stored), err
}

// RevealVolumeBackupKey returns the key of volume backups. reason is recorded in the audit.
func (c *Client) RevealVolumeBackupKey(ctx context.Context, reason string) (string, error) {
	answer, err := operations.RevealVolumeBackupKey(ctx, c.once, reason)
	stored, err := c.required(orZero(answer.RevealVolumeBackupKey).Key, err)
	return *orZero(stored), err
}

// AppBackups returns how the volumes of an app are backed up, and their backups.
func (c *Client) AppBackups(ctx context.Context, id model.AppID) (*AppBackups, error) {
	answer, err := operations.ReadAppBackups(ctx, c.repeating, string(id))
	return found(answer.App, err, noApp, id)
}

// VolumeRecord returns the record of a volume, or nil if it belongs to no app and has no backups.
func (c *Client) VolumeRecord(ctx context.Context, name string) (*model.VolumeRecord, error) {
	answer, err := operations.VolumeRecordByName(ctx, c.repeating, name)
	return answer.VolumeRecord, err
}

// VolumeJob returns a job. NOT_FOUND: there is none.
func (c *Client) VolumeJob(ctx context.Context, id string) (*model.VolumeJob, error) {
	answer, err := operations.VolumeJobByID(ctx, c.repeating, id)
	return found(answer.VolumeJob, err, "there is no job %q: see muster volume jobs", id)
}

// AllVolumeRecords iterates over the records of volumes, sorted by name. It ends after the first error.
func (c *Client) AllVolumeRecords(ctx context.Context) iter.Seq2[*model.VolumeRecord, error] {
	return all(func(page model.PageInput) ([]*model.VolumeRecord, PageInfo, error) {
		answer, err := operations.ListVolumeRecords(ctx, c.repeating, page.First, page.After)
		list := orZero(answer.VolumeRecords)
		return list.Nodes, list.PageInfo, err
	})
}

// AllVolumeJobs iterates over the jobs, oldest first. It ends after the first error.
func (c *Client) AllVolumeJobs(ctx context.Context) iter.Seq2[*model.VolumeJob, error] {
	return all(func(page model.PageInput) ([]*model.VolumeJob, PageInfo, error) {
		answer, err := operations.ListVolumeJobs(ctx, c.repeating, page.First, page.After)
		list := orZero(answer.VolumeJobs)
		return list.Nodes, list.PageInfo, err
	})
}

// RepositoryRequest forwards a request of restic's REST protocol for a job of the calling node. Its path begins with
// the name of a volume. It returns responses of any status, and is not retried.
func (c *Client) RepositoryRequest(job string, r *http.Request) (*http.Response, error) {
	at := c.beside("volume-backups", job)
	at.Path += "/" + strings.TrimPrefix(r.URL.Path, "/")
	body := r.Body
	if r.ContentLength == 0 {
		body = nil
	}
	request, err := http.NewRequestWithContext(r.Context(), r.Method, at.String(), body)
	if err != nil {
		return nil, c.fromCall(err)
	}
	request.Header, request.ContentLength = c.header(), r.ContentLength
	if part := r.Header.Get("Range"); part != "" {
		request.Header.Set("Range", part)
	}
	response, err := c.route(request)
	if err != nil {
		return nil, c.fromTransfer(err)
	}
	return response, nil
}
