package server

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
)

// BackupOptions are the settings of scheduled backups. The zero value disables them.
type BackupOptions struct {
	To     string        // a directory or s3://BUCKET/PREFIX?endpoint=URL&region=NAME; default: none
	Every  time.Duration // interval; default: 6 h
	Keep   int           // number of retained backups; default: 28
	Images bool          // include the archives of images; default: false
	// EncryptTo has public keys of age, separated by commas; default: backups are not encrypted.
	EncryptTo string
}

func (o BackupOptions) recipients() (backup.Recipients, error) {
	all, err := backup.ParseRecipients(o.EncryptTo)
	if err != nil {
		return nil, model.InvalidField("backup-encrypt-to", "%v", err)
	}
	return all, nil
}

// The first and the longest pause before a failed backup is retried.
const (
	firstBackupRetry = 10 * time.Second
	lastBackupRetry  = 10 * time.Minute
)

// epochPoll is the interval at which the schedule looks for a new epoch.
const epochPoll = 2 * time.Second

// backups writes scheduled backups and tracks the last completed one.
type backups struct {
	s      *term
	target backup.Target // nil: no schedule

	mu      sync.Mutex
	last    *model.Backup
	failure string    // error of the last attempt; empty: it succeeded
	since   time.Time // time of the first consecutive failure
}

// open opens the target and loads the last backup. An unreachable target is retried later.
func (b *backups) open(ctx context.Context) (err error) {
	if to := b.s.options.Backup.To; to != "" {
		if b.target, err = backup.OpenTarget(to); err != nil {
			return model.InvalidField("backup-to", "%v", err)
		}
	}
	b.last, err = b.s.store.LastBackup(ctx)
	return err
}

// Last returns the last completed backup, or nil if there is none.
func (b *backups) Last() *model.Backup {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

// Late returns why scheduled backups fail and since when. The reason is empty if they do not fail or are disabled.
func (b *backups) Late() (reason string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == "" {
		return "", time.Time{}
	}
	return "no backup could be written to " + b.target.String() + ": " + b.failure + "; trying again", b.since
}

// note records a completed backup in memory and in the database. An error is only logged, because the backup itself is
// valid.
func (b *backups) note(ctx context.Context, made *model.Backup) {
	b.mu.Lock()
	b.last = made
	b.mu.Unlock()
	if err := b.s.store.SaveBackup(context.WithoutCancel(ctx), made); err != nil {
		b.s.log.Warn("a backup was completed but not recorded; the server will not list it after a restart", "err", err)
	}
}

func (b *backups) turn(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.failure = ""
		return
	}
	if b.failure == "" {
		b.since = time.Now()
	}
	b.failure = err.Error()
}

// run writes a backup whenever the newest one of this epoch is older than the interval, until ctx ends.
func (b *backups) run(ctx context.Context) error {
	if b.target == nil {
		return nil
	}
	first := min(firstBackupRetry, b.s.options.Backup.Every)
	retry := first
	for {
		epoch := b.s.registry.ServerInfo().Epoch
		wait, err := b.step(ctx)
		if ctx.Err() != nil {
			return nil
		}
		b.turn(err)
		if err != nil {
			wait, retry = retry, min(2*retry, lastBackupRetry)
			b.s.log.Warn("a scheduled backup failed", "target", b.target.String(), "err", err, "again_in", wait)
		} else {
			retry = first
		}
		if !b.sleep(ctx, wait, epoch) {
			return nil
		}
	}
}

// sleep waits for the given time, or until a node's report has ended the epoch. It returns false when ctx ends.
func (b *backups) sleep(ctx context.Context, wait time.Duration, epoch string) bool {
	due := time.After(wait)
	for b.s.registry.ServerInfo().Epoch == epoch {
		select {
		case <-ctx.Done():
			return false
		case <-due:
			return true
		case <-time.After(epochPoll):
		}
	}
	return true
}

// step writes a backup if one is due, and returns the time until the next one.
func (b *backups) step(ctx context.Context) (wait time.Duration, err error) {
	info, every := b.s.registry.ServerInfo(), b.s.options.Backup.Every
	series := backup.Series{Target: b.target, Cluster: info.ClusterUID, Epoch: info.Epoch}
	newest, err := series.Newest(ctx, time.Now())
	if err != nil {
		return 0, err
	}
	if age := time.Since(newest); age < every {
		return every - age, nil
	}
	if err := series.CleanUp(ctx); err != nil {
		b.s.log.Warn("the remains of interrupted backups were not removed", "target", b.target.String(), "err", err)
	}
	b.prune(ctx, series) // this can free space on a full disk
	if err := b.make(ctx, series); err != nil {
		return 0, err
	}
	b.prune(ctx, series)
	return every, nil
}

// prune removes old backups. It only logs an error, because a target may forbid removals and still accept backups.
func (b *backups) prune(ctx context.Context, series backup.Series) {
	removed, err := series.Prune(ctx, time.Now(), b.s.options.Backup.Keep)
	if len(removed) > 0 {
		b.s.log.Info("old backups were removed", "target", b.target.String(), "names", removed)
	}
	if err != nil && ctx.Err() == nil {
		b.s.log.Warn("old backups were not removed", "target", b.target.String(), "err", err)
	}
}

func (b *backups) make(ctx context.Context, series backup.Series) error {
	began := time.Now()
	recipients, err := b.s.options.Backup.recipients()
	if err != nil {
		return err
	}
	copied, err := b.s.snapshot(ctx, b.s.options.Backup.Images)
	if err != nil {
		return err
	}
	defer func() { _ = copied.close() }()
	m, name := copied.manifest, backup.NameAt(series.Cluster, series.Epoch, copied.manifest.CreatedAt)
	var size int64
	err = b.target.Write(ctx, name, m.Size, func(w io.Writer) error {
		out := &counted{to: w}
		defer func() { size = out.n }()
		return recipients.Encrypt(out, func(w io.Writer) error { return copied.write(ctx, w) })
	})
	if err != nil {
		return err
	}
	b.s.log.Info("a backup was written", "target", b.target.String(),
		"name", name, "bytes", size, "took", time.Since(began))
	b.note(ctx,
		&model.Backup{At: m.CreatedAt, Revision: m.Revision, Size: size, Target: b.target.String() + "/" + name})
	return nil
}
