package backups_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// backUpWithPause lets the first node report a backup that has paused its writers.
func backUpWithPause(f *fixture.Cluster, pause time.Duration) {
	if _, _, err := f.Backups.BackUpVolume(fixture.Ctx, "data"); err != nil {
		f.T.Fatal(err)
	}
	f.Disks.Paused = pause
	f.Advance(3 * time.Second)
}

func TestBackups_WarnBeforeThePauseIsTooShort(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		warns := func() bool { return strings.Contains(f.ConditionText(), "VOLUME_BACKUP_SLOW") }
		backUpWithPause(f, 15*time.Second)
		fixture.Equal(t, "the warning at half of the pause", false, warns())
		backUpWithPause(f, 24*time.Second)
		fixture.Equal(t, "the warning above", true, warns())
		remedies := f.Insight.WhyCluster(fixture.Ctx).Problems[0].Remedies
		fixture.Equal(t, "a remedy", "muster deploy web --backup-pause 0s --before-backup 'COMMAND'", remedies[0].Command)
		fixture.Equal(t, "the other", "muster deploy web --backup-pause 1m12s", remedies[1].Command)
		for _, pause := range []time.Duration{72 * time.Second, 0} {
			f.Runs(model.DeployAppInput{BackupSettings: model.BackupSettings{BackupPause: &pause}})
			fixture.Equal(t, "the warning after a remedy", false, warns())
		}
	})
}
