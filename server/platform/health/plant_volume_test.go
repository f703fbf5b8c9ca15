package health_test

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// This file has the faults of volumes and backups, for faultsByCode.

func volumeFaults() map[string]fault {
	keepCopyLeftBy := func(operation model.OperationKind) fault {
		return func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			cluster.editVolumeRecord("data", func(record *model.VolumeRecord) {
				record.Kept = []model.KeptVolume{{Name: "data.kept", Node: "n1", LeftBy: operation}}
			})
			cluster.putVolumeOnDisk("n1", "data.kept", "rows")
			return func() {
				cluster.Must(cluster.Registry.Volumes.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "data.kept"}))
			}
		}
	}
	return map[string]fault{
		"NEWER_DATA_KEPT":      keepCopyLeftBy(model.OperationRecovery),
		"MOVED_COPIES_KEPT":    keepCopyLeftBy(model.OperationMove),
		"REPLACED_COPIES_KEPT": keepCopyLeftBy(""), // neither of those
		"VOLUME_BACKUP_LATE": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			recordBackupFailure(cluster, "data", "no room")
			return func() { recordBackupSuccess(cluster, "data") }
		},
		"DATA_NOT_BACKED_UP": func(t *testing.T, cluster *testCluster) func() {
			restartAsInstalledServer(cluster)
			app := webApp()
			app.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
			cluster.Runs(app)
			return func() {
				cluster.createBackupKey(t)
				app.BackupEvery = new(24 * time.Hour)
				cluster.Runs(app)
			}
		},
		"VOLUME_BACKUP_UNVERIFIED": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			recordVerification(cluster, "data", model.Verification{Restorable: false, Reason: "damaged"})
			return func() { recordVerification(cluster, "data", model.Verification{Restorable: true}) }
		},
		"VOLUME_BACKUP_SLOW": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			cluster.editVolumeRecord("data", func(record *model.VolumeRecord) {
				record.Paused = model.DefaultBackupPause
			})
			return func() { cluster.editVolumeRecord("data", func(record *model.VolumeRecord) { record.Paused = 0 }) }
		},
		"VOLUME_MISSING": func(t *testing.T, cluster *testCluster) func() {
			original := []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat("a", 16)}}
			another := []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat("b", 16)}}
			cluster.editNode("n1", func(node *model.Node) {
				node.Features = append(slices.Clip(node.Features), model.FeatureVolumeIDs)
			})
			cluster.Disks.Directories = original
			cluster.runWebAppWithVolumes(t, "data")
			cluster.Disks.Directories = another
			return func() { cluster.Disks.Directories = original }
		},
	}
}

// restartAsInstalledServer restarts the server as one that was installed for real use. Only such a server reports
// volumes without backups.
func restartAsInstalledServer(cluster *testCluster) {
	cluster.RunFor(time.Second) // two starts of a server must not have the same time
	cluster.Setup.Opts.Installed = true
	cluster.restartServer()
}

// recordBackupFailure stores that a backup of a volume has failed just now.
func recordBackupFailure(cluster *testCluster, volume, failure string) {
	cluster.editVolumeRecord(volume, func(record *model.VolumeRecord) {
		record.Failure, record.AttemptedAt = failure, new(time.Now())
	})
}

func recordBackupSuccess(cluster *testCluster, volume string) {
	recordBackupFailure(cluster, volume, "")
}

// recordVerification stores the result of a test restore that has ended just now.
func recordVerification(cluster *testCluster, volume string, result model.Verification) {
	result.At = time.Now()
	cluster.editVolumeRecord(volume, func(record *model.VolumeRecord) { record.Verification = &result })
}

// recordHealthOfDestination stores what the server has found out about its backup destination.
func recordHealthOfDestination(cluster *testCluster, health volumes.PlaceHealth) {
	cluster.CommitChange(func(_ state.View, w *state.Writes) {
		volumes.ChangePlaceHealth(w, "", func(_ state.View, stored *volumes.PlaceHealth) { *stored = health })
	})
}

func backupFaults() map[string]fault {
	setUpBackups := func(cluster *testCluster) {
		cluster.Must(cluster.Disaster.SetUp(fixture.Ctx, model.SetUpBackupsInput{
			SetVolumeBackupTargetInput: model.SetVolumeBackupTargetInput{Place: "/place"},
		}))
	}
	useFlawedDestination := func(_ *testing.T, cluster *testCluster) func() {
		archive := &fixture.SlowArchive{}
		archive.Flawed.Store(true)
		cluster.restartServerWith(archive.AttachTo)
		setUpBackups(cluster)
		return func() {
			archive.Flawed.Store(false)
			setUpBackups(cluster)
		}
	}
	return map[string]fault{
		"BACKUP_PLACE_UNSAFE":      useFlawedDestination,
		"BACKUPS_OF_OTHER_SERVERS": useFlawedDestination,
		"BACKUP_PLACE_CONTESTED": func(_ *testing.T, cluster *testCluster) func() {
			archive := &fixture.SlowArchive{}
			archive.RivalAt.Store(new(time.Now()))
			cluster.restartServerWith(archive.AttachTo)
			setUpBackups(cluster)
			return func() {
				archive.RivalAt.Store(nil)
				setUpBackups(cluster)
			}
		},
		"BACKUP_PLACE_FAILING": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			recordBackupFailure(cluster, "data", "away")
			recordHealthOfDestination(cluster, volumes.PlaceHealth{Fault: "away", Backups: []string{"data"}})
			return func() { recordBackupSuccess(cluster, "data") }
		},
		"BACKUP_DAMAGED": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			cluster.Disks.Stalled = model.BackupTask // the next backup would repair the file
			recordHealthOfDestination(cluster,
				volumes.PlaceHealth{Damage: []volumes.Damage{{Volume: "data", File: "data/config"}}})
			return func() { cluster.Disks.Stalled = "" }
		},
		"SERVER_NOT_BACKED_UP": func(t *testing.T, cluster *testCluster) func() {
			cluster.runWebAppWithVolumes(t, "data")
			cluster.restartServerWith((&fixture.SlowArchive{}).AttachTo)
			return func() { setUpBackups(cluster) }
		},
		"BACKUPS_OF_REMOVED_VOLUMES": leaveBackupsOfARemovedVolume,
		"BACKUPS_INHERITED":          inheritBackups,
	}
}

func leaveBackupsOfARemovedVolume(t *testing.T, cluster *testCluster) (repair func()) {
	dir, info := t.TempDir(), cluster.Insight.ServerInfo()
	history, _ := json.Marshal(place.Line{ID: place.First, Cluster: info.ClusterUID, Epoch: info.Epoch})
	fixture.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"old/snapshots/0000abcd":              {Data: []byte("x")},
		place.Dir(info.Epoch) + "/_line.json": {Data: history},
	}))
	cluster.UsePlace(t, dir)
	restartWithSameDestination(cluster)
	cluster.CommitChange(func(_ state.View, w *state.Writes) {
		w.VolumeRecord(&model.VolumeRecord{Name: "old", Backups: []model.VolumeBackup{{ID: "0000abcd"}}}, "")
	})
	return func() {
		_, _, err := cluster.Backups.Prune(fixture.Ctx, model.PruneBackupsInput{IDs: []string{"first/old"}})
		fixture.NoError(t, err)
	}
}

// inheritBackups writes what a restore leaves at the backup destination. A real restore would end the subscriptions of
// the test.
func inheritBackups(t *testing.T, cluster *testCluster) (repair func()) {
	dir, info := t.TempDir(), cluster.Insight.ServerInfo()
	cluster.UsePlace(t, dir)
	ancestor := place.Fork{Line: place.First, Backups: map[string][]string{"data": {"0000abcd"}}}
	history, _ := json.Marshal(place.Line{
		ID:        info.Epoch,
		Cluster:   info.ClusterUID,
		Epoch:     info.Epoch,
		Ancestors: []place.Fork{ancestor},
	})
	fixture.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"data/snapshots/0000abcd":             {Data: []byte("x")},
		place.Dir(info.Epoch) + "/_line.json": {Data: history},
	}))
	restartWithSameDestination(cluster)
	return func() {
		fixture.NoError(t, os.RemoveAll(dir+"/data"))
		cluster.restartServer()
	}
}

// restartWithSameDestination restarts the server, and keeps its simulated backup destination across all restarts.
func restartWithSameDestination(cluster *testCluster) {
	files := cluster.VolumeTarget.(*fixture.AnyPlace).Files.Load()
	cluster.restartServerWith(func(r *registry.Registry) { r.VolumeTarget.(*fixture.AnyPlace).Files.Store(files) })
}
