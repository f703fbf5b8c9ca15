package registry_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// backUpWithPause lets the first node report a backup that has paused its writers.
func (f *farm) backUpWithPause(pause time.Duration) {
	if _, _, err := f.BackUpVolume(ctx, "data"); err != nil {
		f.t.Fatal(err)
	}
	f.disks.paused = pause
	f.pass(3 * time.Second)
}

func TestBackups_WarnBeforeThePauseIsTooShort(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		warns := func() bool { return strings.Contains(f.conditionText(), "VOLUME_BACKUP_SLOW") }
		f.backUpWithPause(15 * time.Second)
		same(t, "the warning at half of the pause", false, warns())
		f.backUpWithPause(24 * time.Second)
		same(t, "the warning above", true, warns())
		same(t, "the health", model.ClusterHealthy, f.ClusterHealth().Status)
		remedies := f.WhyCluster(ctx).Problems[0].Remedies
		same(t, "a remedy", "muster deploy web --backup-pause 0s --before-backup 'COMMAND'", remedies[0].Command)
		same(t, "the other", "muster deploy web --backup-pause 1m12s", remedies[1].Command)
		for _, pause := range []time.Duration{72 * time.Second, 0} {
			f.runs(model.DeployAppInput{BackupSettings: model.BackupSettings{BackupPause: &pause}})
			same(t, "the warning after a remedy", false, warns())
		}
	})
}
