package backups

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// The first and the longest pause before a failed backup is retried.
const (
	firstBackupRetry = 10 * time.Second
	lastBackupRetry  = 10 * time.Minute
)

// changePoll is the interval at which the schedule looks for a new epoch or backup key.
const changePoll = 2 * time.Second

type backupFailure struct {
	place string
	err   error     // of the last attempt; nil: it succeeded
	since time.Time // time of the first consecutive failure
}

// Last returns the last completed backup, or nil if there is none.
func (b *Backups) Last() *model.Backup {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

// Late returns why scheduled backups fail and since when. The reason is empty if they do not fail or are disabled.
func (b *Backups) Late() (reason string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ofCluster.err == nil || b.Destination.files() == nil {
		return describeFailures(b.ofFlag)
	}
	return describeFailures(b.ofCluster, b.ofFlag)
}

// describeFailures names each place that fails, and returns the time of the oldest failure.
func describeFailures(all ...backupFailure) (reason string, since time.Time) {
	for _, f := range all {
		if f.err == nil {
			continue
		}
		if reason == "" || f.since.Before(since) {
			since = f.since
		}
		reason += "no backup could be written to " + f.place + ": " + f.err.Error() + "; "
	}
	if reason != "" {
		reason += "trying again"
	}
	return reason, since
}

// note records a completed backup in memory and in the database. An error is only logged, because the backup itself is
// valid.
func (b *Backups) note(ctx context.Context, made *model.Backup) {
	b.mu.Lock()
	b.last = made
	b.mu.Unlock()
	if err := b.Store.SaveBackup(context.WithoutCancel(ctx), made); err != nil {
		b.Log.Warn("a backup was completed but not recorded; the server will not list it after a restart", "err", err)
	}
}

func (b *Backups) noteAttempt(f *backupFailure, place string, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f.err == nil {
		f.since = time.Now()
	}
	f.place, f.err = place, err
}

// Run writes a backup whenever the newest one of this epoch is older than the interval or lacks the present backup key,
// until ctx ends.
func (b *Backups) Run(ctx context.Context) error {
	if b.target == nil {
		return nil
	}
	retry := delay.Backoff{First: min(firstBackupRetry, b.Every), Max: lastBackupRetry}
	for {
		epoch, key := b.Registry.Insight.ServerInfo().Epoch, b.Registry.Backups.Key()
		wait, err := b.step(ctx)
		if ctx.Err() != nil {
			return nil
		}
		b.noteAttempt(&b.ofFlag, b.target.String(), err)
		if err != nil {
			wait = retry.Next()
			b.Log.Warn("a scheduled backup failed", "target", b.target.String(), "err", err, "again_in", wait)
		} else {
			retry.Reset()
		}
		if !b.sleep(ctx, wait, epoch, key) {
			return nil
		}
	}
}

// sleep waits for the given time, or until a node's report has ended the epoch, or the backup key has changed. It
// returns false when ctx ends.
func (b *Backups) sleep(ctx context.Context, wait time.Duration, epoch, key string) bool {
	due := time.After(wait)
	for b.Registry.Insight.ServerInfo().Epoch == epoch && b.Registry.Backups.Key() == key {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-time.After(changePoll):
		}
	}
	return true
}

// step writes a backup if one is due, and returns the time until the next one.
func (b *Backups) step(ctx context.Context) (wait time.Duration, err error) {
	info, every := b.Registry.Insight.ServerInfo(), b.Every
	series := backup.Series{Target: b.target, Cluster: info.ClusterUID, Epoch: info.Epoch}
	newest, err := series.Newest(ctx, time.Now())
	if err != nil {
		return 0, err
	}
	chosen, err := b.chooseEncryption(ctx, series)
	if err != nil {
		return 0, err
	}
	b.encryption.CompareAndSwap(nil, &chosen)
	hasNewKey := b.encryption.Load().key != chosen.key
	if age := time.Since(newest); age < every && !hasNewKey {
		return every - age, nil
	}
	order := backupOrder{series: series, extent: b.Extent, settings: b.Settings}
	if order.cipher, err = chosen.cipher(series.Cluster); err != nil {
		return 0, err
	}
	if _, err := b.extendSeries(ctx, order); err != nil {
		return 0, err
	}
	b.encryption.Store(&chosen)
	return every, nil
}

// backupOrder describes the next backup of a series.
type backupOrder struct {
	inventory.Request
	series   backup.Series
	cipher   backup.Cipher
	extent   Extent
	settings string
}

// extendSeries writes a backup, and removes old ones.
func (b *Backups) extendSeries(ctx context.Context, o backupOrder) (inventory.Receipt, error) {
	if err := o.series.CleanUp(ctx); err != nil {
		b.Log.Warn("the remains of interrupted backups were not removed",
			"target", o.series.Target.String(), "err", err)
	}
	b.prune(ctx, o.series) // this can free space on a full disk
	receipt, err := b.writeBackup(ctx, o)
	if err == nil {
		b.prune(ctx, o.series)
	}
	return receipt, err
}

// prune removes old backups. It only logs an error, because a target may forbid removals and still accept backups.
func (b *Backups) prune(ctx context.Context, series backup.Series) {
	removed, err := series.Prune(ctx, time.Now(), b.Keep)
	if len(removed) > 0 {
		b.Log.Info("old backups were removed", "target", series.Target.String(), "names", removed)
		err = errors.Join(err, series.PrunePool(ctx))
	}
	if err != nil && ctx.Err() == nil {
		b.Log.Warn("old backups were not removed", "target", series.Target.String(), "err", err)
	}
}

func (b *Backups) writeBackup(ctx context.Context, o backupOrder) (receipt inventory.Receipt, err error) {
	began, target := time.Now(), o.series.Target
	copied, err := b.snapshot(ctx, o.extent)
	if err != nil {
		return receipt, err
	}
	defer func() { _ = copied.close() }()
	name := backup.NameAt(o.series.Cluster, o.series.Epoch, copied.manifest.CreatedAt)
	check := &poolCheck{order: o}
	if receipt.FilesSent, err = copied.fillPool(ctx, name, o, check); err != nil {
		return receipt, err
	}
	receipt.Findings = check.findings()
	if err := copied.addInventory(o); err != nil {
		return receipt, err
	}
	m := copied.manifest
	out := &counted{}
	err = target.Write(ctx, name, m.Size, func(w io.Writer) error {
		out.to = w
		return o.cipher.Backup.Encrypt(out, func(w io.Writer) error { return copied.write(ctx, w) })
	})
	if err != nil {
		return receipt, err
	}
	b.Log.Info("a backup was written", "target", target.String(),
		"name", name, "bytes", out.n, "new_files_bytes", receipt.FilesSent, "took", time.Since(began))
	receipt.FilesSize = copied.inventory.FilesSize()
	receipt.LeftOut = slices.Concat(m.ImagesLeftOut, m.UploadsLeftOut)
	receipt.Backup = &model.Backup{
		At:       m.CreatedAt,
		Revision: m.Revision,
		Size:     out.n,
		Target:   target.String() + "/" + name,
	}
	b.note(ctx, receipt.Backup)
	b.noteNewest(o, name)
	return receipt, nil
}
