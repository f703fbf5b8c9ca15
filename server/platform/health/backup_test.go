package health_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// If the backup destination fails, that is one problem for all volumes. It is a warning at first, and becomes critical
// once the newest of the daily backups is two days old. A damaged backup still gets its own alert beside it.
func TestBackups_BecomeCriticalByTheAgeOfTheNewest(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		names := []string{"data", "files"}
		cluster.runWebAppWithVolumes(t, names...)
		fixture.NoError(t, cluster.VolumeTarget.Save(fixture.Ctx,
			model.SetVolumeBackupTargetInput{Place: "s3://dead/shop"}))
		failBackupsWithNewestOfAge := func(age time.Duration) {
			for _, name := range names {
				cluster.editVolumeRecord(name, func(record *model.VolumeRecord) {
					record.Failure, record.AttemptedAt = "away", new(time.Now())
					record.Backups = []model.VolumeBackup{{ID: "0000abcd", At: time.Now().Add(-age)}}
				})
			}
		}

		failBackupsWithNewestOfAge(47 * time.Hour)
		// The destination fails with the error "away", which has hit the backups of both volumes.
		destination := volumes.PlaceHealth{Fault: "away", Backups: names}
		recordHealthOfDestination(cluster, destination)
		cluster.Wait(time.Minute)
		wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/BACKUP_PLACE_FAILING"})
		why := whyTextOfCluster(cluster)
		wantContains(t, why,
			"WARNING BACKUP_PLACE_FAILING", "the backup of the volume files has failed",
			"muster backup setup s3://dead/shop")
		wantNotContains(t, why, "VOLUME_BACKUP_LATE") // why lists only the cause

		failBackupsWithNewestOfAge(49 * time.Hour)
		cluster.Wait(time.Minute)
		escalation := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "cluster/BACKUP_PLACE_FAILING"})
		fixture.Equal(t, "the severity of the second alert", model.SeverityCritical, escalation.Severity)
		wantContains(t, whyTextOfCluster(cluster), "CRITICAL BACKUP_PLACE_FAILING",
			"the newest backup of the volume data is 2d")
		// Each volume still has its own problem, which why hides behind that of the destination.
		ofVolumes := openProblems(t, cluster, "VOLUME_BACKUP_LATE")
		fixture.Equal(t, "the severity of the second volume's own problem", model.SeverityCritical,
			ofVolumes[1].Severity)

		// The server also finds a damaged file in a backup of the volume data.
		destination.Damage = []volumes.Damage{{Volume: "data", File: "data/config"}}
		recordHealthOfDestination(cluster, destination)
		cluster.Wait(time.Minute)
		damage := wantNewAlert(t, cluster, alert{Type: notify.Problem, Subject: "volume/data"})
		fixture.Equal(t, "the code of the third alert", "BACKUP_DAMAGED", damage.Code)
	})
}

// If the server or a volume has never had a backup, failing backups become critical a day after the first failure, also
// across a restart. Subscribers then get the conditions again, with their new severity.
func TestBackups_BecomeCriticalADayAfterTheFirstFailure(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		cluster.RunFor(time.Second)                   // two starts of a server must not have the same time
		causeProblem(t, cluster, "BACKUP_LATE")       // the server's own backups fail
		cluster.Disks.Failure = "the dump has failed" // and so does each backup of a volume
		cluster.runWebAppWithVolumes(t, "data")

		cluster.setClockForward(23 * time.Hour)
		cluster.Advance(40 * time.Second) // the server evaluates its backups again
		wantContains(t, whyTextOfCluster(cluster), "WARNING BACKUP_LATE", "WARNING VOLUME_BACKUP_LATE")
		// A restart must not begin the day again. HOLDS is the status of a condition that is present.
		cluster.restartServer()
		subscription := subscribeToHealth(t, cluster.Server, healthArguments{Filter: allOfHealth(), Initial: true})
		fixture.Equal(t, "the conditions after 23 hours", []statusEvent{
			{Name: "BACKUP_LATE", Status: "HOLDS", Severity: model.SeverityWarning},
			{Name: "VOLUME_BACKUP_LATE", Status: "HOLDS", Severity: model.SeverityWarning},
		}, newConditionEvents(cluster, subscription))

		cluster.setClockForward(2 * time.Hour)
		cluster.Advance(40 * time.Second)
		wantContains(t, whyTextOfCluster(cluster), "CRITICAL BACKUP_LATE", "CRITICAL VOLUME_BACKUP_LATE",
			"the server has no backup")
		wantCritical := []statusEvent{
			{Name: "BACKUP_LATE", Status: "HOLDS", Severity: model.SeverityCritical},
			{Name: "VOLUME_BACKUP_LATE", Status: "HOLDS", Severity: model.SeverityCritical},
		}
		fixture.Equal(t, "the conditions after 25 hours", wantCritical, newConditionEvents(cluster, subscription))
		newSubscription := subscribeToHealth(t, cluster.Server, healthArguments{Initial: true})
		fixture.Equal(t, "the conditions for a new subscriber", wantCritical,
			newConditionEvents(cluster, newSubscription))
	})
}

// newConditionEvents returns the new events of a subscription about conditions of the cluster, sorted by name.
func newConditionEvents(cluster *testCluster, subscription healthSubscription) []statusEvent {
	events := slices.DeleteFunc(subscription.newEvents(), func(event *model.Event) bool {
		return event.Problem() != nil
	})
	conditions := statusEventsOfKind(cluster.Server, events, model.KindCluster)
	slices.SortFunc(conditions, func(a, b statusEvent) int { return strings.Compare(a.Name, b.Name) })
	return conditions
}
