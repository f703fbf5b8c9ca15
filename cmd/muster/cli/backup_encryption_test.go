package cli_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// createBackupKey gives the cluster a backup key, and returns a file with that key.
func (m *serverMachine) createBackupKey() (file string) {
	m.t.Helper()
	m.expect(exit.OK, "", "", "volume", "key", "create")
	file = filepath.Join(m.t.TempDir(), "backup.key")
	m.check(os.WriteFile(file, []byte(m.expect(exit.OK, "", "", "volume", "key", "show")), 0o600))
	return file
}

// awaitBackups waits until a directory has a number of backups, and returns the newest.
func (m *serverMachine) awaitBackups(place string, count int) string {
	m.t.Helper()
	m.await("the backups are written", func() bool { return len(matches(place+"/*.backup")) >= count })
	return slices.Max(matches(place + "/*.backup"))
}

// writeBackupOfEarlierRelease leaves what --backup-to of 0.12.0 has left a day ago: a plain backup in a series.
func (m *serverMachine) writeBackupOfEarlierRelease(place string) {
	m.t.Helper()
	key, err := os.ReadFile(filepath.Join(m.env["MUSTER_DATA_DIR"], "admin.key"))
	m.check(err)
	api, err := client.New(client.Options{URL: m.url(), Key: string(bytes.TrimSpace(key))})
	m.check(err)
	defer api.Close()
	info, err := api.ServerInfo(m.t.Context())
	m.check(err)
	name := backup.NameAt(info.ClusterUID, info.Epoch, time.Now().Add(-24*time.Hour))
	m.expect(exit.OK, "", "", "backup", "create", filepath.Join(place, name), "--plain")
}

// why returns the answer of muster why as JSON, whatever its exit code.
func (m *serverMachine) why() string {
	m.t.Helper()
	_, out, said := run(m.env, "why", "-o", "json", "--server", m.url())
	if !json.Valid([]byte(out)) {
		m.t.Fatalf("muster why has failed: %s", said)
	}
	return out
}

func TestBackupCreate_UsesTheBackupKeyUnlessAFlagChoosesOtherwise(t *testing.T) {
	tier.Require(t, tier.Full)
	m, file := newServerMachine(t), filepath.Join(t.TempDir(), "muster.backup")
	m.start()

	m.expect(exit.OK, "warning: the backup is not encrypted", "", "backup", "create", file)
	m.expect(exit.OK, "revision", "", "backup", "show", file)

	key := m.createBackupKey()
	m.expect(exit.OK, "encrypted with the backup key", "", "backup", "create", file)
	m.expect(exit.Usage, "--passphrase-file with the backup key", "", "backup", "show", file)
	newServerMachine(t).expect(exit.OK, "is restored", "", "backup", "restore", file, "--passphrase-file", key)

	streamed := m.expect(exit.OK, "", "", "backup", "create", "-")
	if !strings.Contains(streamed, "age-encryption.org/") {
		t.Error("the backup on standard output is not encrypted")
	}

	m.expect(exit.Usage, "give only one", "", "backup", "create", file, "--plain", "--passphrase-file", key)
	m.expect(exit.OK, "", "", "backup", "create", file, "--plain")
	m.expect(exit.OK, "revision", "", "backup", "show", file)
}

// A series in a directory is plain until the cluster gets a key. The key then encrypts a new backup at once, with the
// images beside it.
func TestBackupTo_IsEncryptedAsSoonAsTheClusterHasAKey(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start("--backup-to", place)
	m.expect(exit.OK, "revision", "", "backup", "show", m.awaitBackups(place, 1))
	m.await("why names the series and the fix", func() bool {
		return strings.Contains(m.why(), place+" are not encrypted") && strings.Contains(m.why(), "volume key create")
	})
	m.importImage("web", 1)
	m.expect(exit.OK, "", "", "deploy", "web", "--image", "web", "--replicas", "0", "--wait")

	key := m.createBackupKey()

	file := m.awaitBackups(place, 2)
	m.await("the notice ends", func() bool { return !strings.Contains(m.why(), "not encrypted") })
	stop()
	blank := newServerMachine(t)
	blank.expect(exit.Usage, "is encrypted", "", "backup", "restore", file)
	said := blank.expect(exit.OK, "is restored", "", "backup", "restore", file, "--passphrase-file", key)
	if strings.Contains(said, "Import these images again") {
		t.Errorf("the restore lacks an image:\n%s", said)
	}
	for _, object := range poolObjects(place) {
		folder, err := backup.OpenTarget(filepath.Dir(object))
		m.check(err)
		if !backup.IsEncrypted(t.Context(), folder, filepath.Base(object)) {
			t.Errorf("%s is not encrypted", object)
		}
	}
}

// The plain backups that this version has written for lack of a key don't make a series one from before the upgrade.
func TestBackupTo_UsesAKeyThatWasCreatedWhileTheScheduleWasOff(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start("--backup-to", place)
	first := m.awaitBackups(place, 1)
	stop()
	stop = m.start()
	m.createBackupKey()
	stop()

	m.start("--backup-to", place, "--backup-every", "1s")

	m.await("another backup", func() bool { return m.awaitBackups(place, 1) != first })
	m.expect(exit.Usage, "is encrypted", "", "backup", "show", m.awaitBackups(place, 2))
}

func TestBackupTo_ASeriesThatWasPlainBeforeTheUpgradeStaysPlain(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start()
	key := m.createBackupKey()
	m.writeBackupOfEarlierRelease(place)
	stop()

	stop = m.start("--backup-to", place)

	m.expect(exit.OK, "revision", "", "backup", "show", m.awaitBackups(place, 2))
	m.await("why names the series and the fix", func() bool {
		return strings.Contains(m.why(), place+" are not encrypted") && strings.Contains(m.why(), "an empty directory")
	})

	// It stays plain even if a script takes all its backups away.
	stop()
	for _, file := range matches(place + "/*.backup") {
		m.check(os.Remove(file))
	}
	stop = m.start("--backup-to", place)
	m.expect(exit.OK, "revision", "", "backup", "show", m.awaitBackups(place, 1))

	// The fix begins an encrypted series.
	stop()
	empty := t.TempDir()
	m.start("--backup-to", empty)
	m.expect(exit.Usage, "is encrypted", "", "backup", "show", m.awaitBackups(empty, 1))
	m.expect(exit.OK, "revision", "", "backup", "show", m.awaitBackups(empty, 1), "--passphrase-file", key)
}

func TestBackupTo_IsPlainOnRequestWithoutANotice(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start()
	m.createBackupKey()
	stop()

	m.start("--backup-to", place, "--backup-plain")

	m.expect(exit.OK, "revision", "", "backup", "show", m.awaitBackups(place, 1))
	if why := m.why(); strings.Contains(why, "not encrypted") {
		t.Errorf("why mentions backups that are plain on request: %s", why)
	}
}
