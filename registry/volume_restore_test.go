package registry_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestRestore_TakesTheVolumesOfOneBackupTogether(t *testing.T) {
	t.Parallel()
	// The backups 0 and 1 are of one moment, and so are 2 and 3.
	for name, c := range map[string]struct {
		restore *model.RestoreVolumeInput // nil: wal is lost, and the app is recovered
		backup  string
		want    []string
	}{
		"the newest":        {&model.RestoreVolumeInput{Name: "wal"}, "", []string{"data ", "wal "}},
		"an older one":      {&model.RestoreVolumeInput{Name: "wal", Backup: "00000001"}, "", []string{"data 00000000", "wal 00000001"}},
		"alone":             {&model.RestoreVolumeInput{Name: "wal", Alone: true}, "", []string{"wal "}},
		"as a copy":         {&model.RestoreVolumeInput{Name: "wal", As: "copy"}, "", []string{"wal "}},
		"a recovery":        {nil, "", []string{"data ", "wal "}},
		"an older recovery": {nil, "00000000", []string{"data 00000000", "wal 00000001"}},
	} {
		t.Run(name, func(t *testing.T) {
			withImages(t, func(t *testing.T, f *farm) {
				f.deployText("web plain data:/data wal:/wal")
				f.backUpTwice(t)
				_, _, err := f.StopApp(ctx, "web")
				wantCode(t, err, "")
				f.pass(15 * time.Second)
				if c.restore != nil {
					_, _, err = f.RestoreVolume(ctx, *c.restore)
				} else {
					delete(f.disks.volumes[f.nodes[0].UID], "wal")
					f.reportAll()
					_, err = f.RecoverApp(ctx, model.RecoverAppInput{ID: "web", Backup: c.backup})
				}
				wantCode(t, err, "")
				var got []string
				for _, o := range slices.Collect(f.View().OpenVolumeJobs())[0].Volumes {
					got = append(got, o.Name+" "+o.Backup)
				}
				slices.Sort(got)
				same(t, "the restored volumes", c.want, got)
			})
		})
	}
}

func (f *farm) backUpTwice(t *testing.T) {
	_, _, err := f.SetVolumeBackupKey(ctx, "", false)
	wantCode(t, err, "")
	for range 2 {
		_, _, err := f.BackUpVolume(ctx, "data")
		wantCode(t, err, "")
		f.pass(5 * time.Second)
	}
}

func TestUpgrade_GivesNoIDToAnEmptyDirectoryWhoseBackupsHaveData(t *testing.T) {
	t.Parallel()
	withImages(t, func(t *testing.T, f *farm) {
		f.deployText("web plain data:/data unused:/unused")
		f.disks.backups["data"] = []model.VolumeBackup{{ID: "0000abcd", At: time.Now(), Size: 4096}}
		f.backUpTwice(t)
		_, _, err := f.StopApp(ctx, "web")
		wantCode(t, err, "")
		f.pass(15 * time.Second)
		n := f.nodes[0]
		_, _, err = f.ReportInstances(ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: n.Incarnation, Sequence: f.sequence + 1,
			Features:          append(model.Features(), model.FeatureRestic, model.FeatureVolumeIDs),
			Volumes:           []string{"data", "unused"},
			VolumeDirectories: []model.VolumeDirectory{{Name: "data", Empty: true}, {Name: "unused", Empty: true}},
		})
		wantCode(t, err, "")
		wanted, err := f.Assignments(ctx, n.UID, n.Incarnation)
		wantCode(t, err, "")
		same(t, "the assignments", []*model.VolumeAssignment{{Name: "data"}, {Name: "unused", MayBeEmpty: true}}, wanted.Volumes)
		_, _, err = f.BackUpVolume(ctx, "data")
		wantCode(t, err, model.Conflict)

		_, _, err = f.AcceptVolume(ctx, model.AcceptVolumeInput{Name: "data", Empty: true})
		wantCode(t, err, "")
		_, _, err = f.BackUpVolume(ctx, "data")
		wantCode(t, err, "")
		requireSameOnDisk(t, f.world)
	})
}
