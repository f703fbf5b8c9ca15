package backups

import (
	"context"
	"strings"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
)

// The registry names a plain series in why, and finds this ability by a type assertion.
var _ interface {
	PlainSeries() (place string, isInherited bool)
} = (*Backups)(nil)

// encryption says how the next backup of --backup-to is protected. With neither recipients nor a key, it is plain.
type encryption struct {
	recipients  string // of age, separated by commas
	key         string // the cluster's backup key
	isChosen    bool   // by a flag
	isInherited bool   // the series is plain because a server before 0.13.0 has begun it so
}

// cipher returns the zero Cipher for a plain backup.
func (e encryption) cipher(cluster string) (backup.Cipher, error) {
	if e.key != "" {
		return backup.CipherForKey(e.key, cluster)
	}
	recipients, err := backup.ParseRecipients(e.recipients)
	return backup.Cipher{Backup: recipients, Files: recipients, Salt: e.recipients}, err
}

// chooseEncryption decides how the series of --backup-to is encrypted.
//
// A backup contains an ADMIN key, so it is encrypted with the cluster's backup key unless a flag chooses recipients or
// plain backups. There are two exceptions, because a backup that nobody can read, or none at all, would be worse. A
// series that was plain before the upgrade stays plain: its owner may not have the key, or may read it with a script.
// A series in a directory is plain for as long as the cluster has no key. A new series in a bucket waits for the key
// instead, with CONFLICT.
func (b *Backups) chooseEncryption(ctx context.Context, series backup.Series) (encryption, error) {
	isChosen := b.EncryptTo != "" || b.Plain
	isInherited, err := b.recordInheritance(ctx, series, isChosen)
	if err != nil {
		return encryption{}, err
	}
	if isChosen || isInherited {
		return encryption{recipients: b.EncryptTo, isChosen: isChosen, isInherited: isInherited}, nil
	}
	key := b.Registry.Backups.Key()
	if key == "" && strings.Contains(b.To, "://") {
		return encryption{}, model.Errorf(model.Conflict, "backups in a bucket must be encrypted, and the cluster has "+
			"no backup key: run muster volume key create, or start the server with --backup-encrypt-to or "+
			"--backup-plain")
	}
	return encryption{key: key}, nil
}

// noInheritedSeries is the stored record of a cluster that continues no plain series. Any other record is the
// destination of such a series.
const noInheritedSeries = "none"

// recordInheritance reports whether a series continues one that was plain before the upgrade. It stores the answer
// before the first backup, because the files at the destination can't tell later: this version writes plain backups
// too, until the cluster gets a key.
func (b *Backups) recordInheritance(ctx context.Context, series backup.Series, isChosen bool) (bool, error) {
	stored, err := b.Store.BackupSeries(ctx)
	if err != nil || stored == noInheritedSeries {
		return false, err
	}
	if isChosen {
		return false, b.Store.SaveBackupSeries(ctx, noInheritedSeries)
	}
	if stored == b.target.String() {
		return true, nil
	}
	// The server has just been upgraded, or the series has moved to another destination.
	isPlain, err := b.endsWithPlainBackup(ctx, series)
	if err != nil {
		return false, err
	}
	if !isPlain {
		return false, b.Store.SaveBackupSeries(ctx, noInheritedSeries)
	}
	return true, b.Store.SaveBackupSeries(ctx, b.target.String())
}

// endsWithPlainBackup reports whether the cluster has written to a destination, and its newest backup there is not
// known to be encrypted. A bucket may forbid downloads, and a script may have taken the backups away.
func (b *Backups) endsWithPlainBackup(ctx context.Context, series backup.Series) (bool, error) {
	all, err := backup.List(ctx, series.Target, series.Cluster)
	if err != nil {
		return false, err
	}
	for _, stored := range all {
		if stored.Size > 0 {
			return !backup.IsEncrypted(ctx, series.Target, stored.Name), nil
		}
	}
	last := b.Last()
	if last == nil {
		return false, nil
	}
	name, isBelow := strings.CutPrefix(last.Target, series.Target.String()+"/")
	return isBelow && !strings.Contains(name, "/"), nil
}

// PlainSeries returns the destination of --backup-to if its backups are plain although no flag has chosen that, and
// otherwise "". With isInherited, they stay plain even if the cluster has a backup key.
func (b *Backups) PlainSeries() (place string, isInherited bool) {
	e := b.encryption.Load()
	if e == nil || e.isChosen || e.key != "" {
		return "", false
	}
	return b.target.String(), e.isInherited
}
