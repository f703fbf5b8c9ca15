package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestBackupCreate_RefusesABucket(t *testing.T) {
	tier.Require(t, tier.Full)
	if code, _, said := run(nil, "backup", "create", "s3://bucket/prefix/name"); code != exit.Usage || !strings.Contains(said, "--backup-to") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestBackupRestore_ReadsAVariableFromAWindowsFile(t *testing.T) {
	tier.Require(t, tier.Full)
	dir := filepath.Join(t.TempDir(), "data")
	env := map[string]string{"MUSTER_DATA_DIR": "\ufeff" + dir + "\r"}
	if _, _, said := run(env, "backup", "restore", "-"); !strings.Contains(said, "restoring into "+dir+"\n") {
		t.Errorf("it says %q", said)
	}
}

func TestDev_RefusesARestoredDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "muster.db"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, said := run(nil, "dev", "--data-dir", dir); code != exit.Usage || !strings.Contains(said, filepath.Join(dir, "server")) {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestBackupSetup_SaysThatFilesAreIncomplete(t *testing.T) {
	data := map[string]string{
		"GetBackupStatus": `{"backupStatus": {"place": "/backups", "server": {"size": 1}, "lacksFiles": true}}`,
		"SetUpBackups":    `{"setUpBackups": {"key": "KEY"}}`,
	}
	code, out, said := answers(t, data, "backup", "setup")
	if code != exit.OK || !strings.Contains(out, "incomplete") {
		t.Errorf("exit code %d, want 0 and incomplete images and files: %s%s", code, out, said)
	}
}

func TestVolumeBackup_RemovesTheScheduleOfAVolumeWithoutBackups(t *testing.T) {
	data := map[string]string{"ScheduleVolumeBackups": `{"scheduleVolumeBackups": {"record": null}}`}
	code, out, said := answers(t, data, "volume", "backup", "data", "--every", "0s")
	if code != exit.OK || !strings.Contains(out, "data has no schedule") {
		t.Errorf("exit code %d, want 0 and no schedule: %s%s", code, out, said)
	}
}
