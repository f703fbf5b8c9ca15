package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const maxKeyFileBytes = 1 << 20

// backupKeys are the flags that encrypt or decrypt a backup.
type backupKeys struct {
	flags          *pflag.FlagSet
	recipients     []string
	identityFile   string
	passphraseFile string
	plain          bool
	identity       []byte // the content of identityFile, after open
}

func (k *backupKeys) declareForWriting(f *pflag.FlagSet) {
	k.flags = f
	f.StringArrayVar(&k.recipients, "encrypt-to", nil, "encrypt for a `RECIPIENT` of age (age1…); may be repeated")
	f.StringVar(&k.passphraseFile, "passphrase-file", "", "encrypt with the passphrase in the first line of `FILE`")
	f.BoolVar(&k.plain, "plain", false, "don't encrypt the backup")
}

func (k *backupKeys) declareForReading(f *pflag.FlagSet) {
	k.flags = f
	f.StringVar(&k.identityFile, "identity", "", "`FILE` with the private key of age, for an encrypted backup")
	f.StringVar(&k.passphraseFile, "passphrase-file", "",
		"`FILE` with the backup key or the passphrase of an encrypted backup")
}

func (k *backupKeys) readPassphrase() (string, error) {
	if !k.flags.Changed("passphrase-file") {
		return "", nil
	}
	text, err := textfile.Read(k.passphraseFile, maxKeyFileBytes)
	line, _, _ := strings.Cut(string(text), "\n")
	line = strings.TrimRight(line, "\r") // stored backups were encrypted without any of these
	if err != nil || line == "" {
		return "", exit.UsageError("--passphrase-file: %w", cmp.Or(err, errors.New("its first line is empty")))
	}
	return line, nil
}

// isChosen reports whether a flag says how a new backup is encrypted.
func (k *backupKeys) isChosen() bool {
	return k.plain || len(k.recipients) > 0 || k.flags.Changed("passphrase-file")
}

// parseRecipients returns the recipients that the flags choose, and none for --plain.
func (k *backupKeys) parseRecipients() (backup.Recipients, error) {
	passphrase, err := k.readPassphrase()
	switch {
	case err != nil || passphrase == "" && len(k.recipients) == 0:
		return nil, err
	case k.plain:
		return nil, exit.UsageError("--plain cannot be combined with --encrypt-to or --passphrase-file; give only one")
	case len(k.recipients) == 0:
		return backup.ForPassphrase(passphrase)
	case passphrase != "":
		return nil, exit.UsageError("--encrypt-to cannot be combined with --passphrase-file; give only one")
	}
	// An empty value, as of an unset variable, must not give a plain backup.
	all, err := backup.ParseRecipients(strings.Join(k.recipients, ",") + ",")
	if err != nil {
		return nil, exit.UsageError("--encrypt-to: %w", err)
	}
	return all, nil
}

// fetchBackupKey returns the recipient that knows the cluster's backup key, or none if the cluster has no such key.
func fetchBackupKey(ctx context.Context, cli *kit.CLI) (backup.Recipients, error) {
	api, err := cli.Connect()
	if err != nil {
		return nil, err
	}
	key, err := api.RevealVolumeBackupKey(ctx, "muster backup create")
	switch model.CodeOf(err) {
	case model.NotFound:
		return nil, nil
	case model.Unavailable: // the server may be unable to write the audit, and still able to send a backup
		return nil, fmt.Errorf("cannot get the backup key (--encrypt-to and --passphrase-file need none): %w", err)
	}
	if err != nil {
		return nil, err
	}
	return backup.ForKey(key)
}

// receive is receiveBackup with encryption: as the flags choose, or else with the cluster's backup key if it has one.
func (k *backupKeys) receive(
	ctx context.Context, cli *kit.CLI, to io.Writer, images bool,
) (m *backup.Manifest, size int64, err error) {
	var recipients backup.Recipients
	if k.isChosen() {
		recipients, err = k.parseRecipients()
	} else {
		recipients, err = fetchBackupKey(ctx, cli)
	}
	if err != nil {
		return nil, 0, err
	}
	err = recipients.Encrypt(to, func(w io.Writer) error {
		m, size, err = receiveBackup(ctx, cli, w, images)
		return err
	})
	if err != nil || k.isChosen() {
		return m, size, err
	}
	if len(recipients) == 0 {
		cli.Notify("warning: the backup is not encrypted, so whoever reads it can take over the cluster; " +
			"run muster volume key create first, or use --encrypt-to or --passphrase-file")
	} else {
		cli.Notify("the backup is encrypted with the backup key, which a restore needs: " +
			"keep the output of muster volume key show outside of the cluster")
	}
	return m, size, nil
}

// open is openBackup with decryption.
func (k *backupKeys) open(ctx context.Context, cli *kit.CLI, path string) (io.ReadCloser, error) {
	passphrase, err := k.readPassphrase()
	if err != nil {
		return nil, err
	}
	if k.identityFile != "" {
		if k.identity, err = textfile.Read(k.identityFile, maxKeyFileBytes); err != nil {
			return nil, exit.UsageError("--identity: %w", err)
		}
	}
	from, err := openBackup(ctx, cli, path)
	if err != nil {
		return nil, err
	}
	plain, err := backup.Decrypt(from, k.identity, passphrase)
	if err != nil {
		return nil, errors.Join(err, from.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, from}, nil
}
