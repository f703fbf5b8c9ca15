package backups_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

func TestBackups_FollowTheScheduleAndAreVerified(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		o := f.View().VolumeRecord("data")
		if test := o.Verification; len(o.Backups) != 1 || test == nil || !test.Checked || test.Backup != o.Backups[0].ID {
			t.Fatalf("the record is %+v with %+v", o, test)
		}
		f.Runs(model.DeployAppInput{BackupSettings: model.BackupSettings{BackupEvery: new(10 * time.Minute)}})
		f.Disks.Failure = "the target is away"
		f.Advance(10 * time.Minute)
		fixture.Equal(t, "the conditions", "VOLUME_BACKUP_LATE data: the target is away", f.ConditionText())
		f.Disks.Failure = ""
		f.Advance(5 * time.Minute)
		fixture.Equal(t, "the conditions", "", f.ConditionText())

		f.Disks.Backups["data"] = f.Disks.Backups["data"][1:]
		f.Disks.Stalled = model.BackupTask // the backup that would repair the loss
		if _, _, err := f.TestRestores.VerifyVolumeBackup(fixture.Ctx, "data"); err != nil {
			t.Fatal(err)
		}
		f.Advance(10 * time.Second)
		fixture.Equal(t, "the conditions", "VOLUME_BACKUP_UNVERIFIED data: backup 00000001 of data is missing or damaged", f.ConditionText())
		fixture.Equal(t, "the volumes", []string{"n1 data: newer"}, f.AllVolumes())
	})
}

func TestRecoverApp_KeepsTheVolumeOfANodeThatReturns(t *testing.T) {
	t.Parallel()
	for name, stalled := range map[string]model.VolumeTaskKind{"afterwards": "", "during the restore": model.FetchTask} {
		t.Run(name, func(t *testing.T) {
			fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
				f.Lose(0)
				f.Disks.Stalled = stalled
				f.Recover(model.RecoverAppInput{})
				clear(f.Silent)
				f.Advance(20 * time.Second)
				f.Disks.Stalled = ""
				f.Advance(20 * time.Second)
				f.Is(model.AppRunning, "")
				place, volumes := "web-1 n2", []string{"n1 data.kept: newer", "n2 data: saved"}
				if stalled != "" {
					place, volumes = "web-1 n1", []string{"n1 data: newer"}
				}
				fixture.Equal(t, "the places", []string{place}, f.Places())
				fixture.Equal(t, "the volumes", volumes, f.AllVolumes())
			})
		})
	}
}

func TestRecoverApp_AfterAFailureTheOldVolumeCounts(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		f.Lose(0)
		f.Disks.Failure = "damaged"
		f.Recover(model.RecoverAppInput{})
		f.Is(model.AppDegraded, "muster app recover web")
		clear(f.Silent)
		f.Advance(30 * time.Second)
		f.Is(model.AppRunning, "")
		fixture.Equal(t, "the volumes", []string{"n1 data: newer"}, f.AllVolumes())
	})
}

func TestRecoverApp_TheSecondNodeIsLostToo(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		f.Add(1024)
		f.Add(1024) // so that the brake does not hold
		f.Lose(0)
		f.Disks.Stalled = model.RenameTask
		f.Recover(model.RecoverAppInput{NodeID: new("n2")})
		f.Lose(1)
		f.Disks.Stalled = ""
		f.Recover(model.RecoverAppInput{NodeID: new("n3")})
		clear(f.Silent)
		f.Advance(30 * time.Second)
		f.Is(model.AppRunning, "")
		fixture.Equal(t, "the volumes", []string{"n1 data.kept: newer", "n3 data: saved"}, f.AllVolumes())
	})
}

func TestApp_NeverStartsWithAnEmptyVolumeByItself(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		f.Silent[f.Machines[0].UID] = true
		if _, _, err := f.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse); err != nil {
			t.Fatal(err)
		}
		f.Advance(2 * time.Minute)
		f.Is(model.AppDegraded, "its volume data was on node n1, which has left the cluster")
		fixture.Equal(t, "the volumes", []string{"n1 data: newer"}, f.AllVolumes())
		f.Recover(model.RecoverAppInput{Empty: true})
		f.Is(model.AppRunning, "")
		fixture.Equal(t, "the volumes", []string{"n1 data: newer", "n2 data: empty"}, f.AllVolumes())
	})
}

func TestRecoverApp_Refusals(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		_, err := f.Restores.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "web"})
		fixture.WantCode(t, err, model.Conflict)
		f.Lose(0)
		for _, id := range []string{"n2", "n3"} {
			if _, _, err := f.Fleet.CordonNode(fixture.Ctx, id, ""); err != nil {
				t.Fatal(err)
			}
		}
		_, err = f.Restores.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "web"})
		fixture.WantCode(t, err, model.NoCapacity)
		fixture.Equal(t, "the places", []string{"web-1 n1"}, f.Places())
	})
}

func TestApp_WaitsForAFormerReplicaWithItsVolume(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		in := fixture.WebApp(1)
		in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
		former, _, err := f.Fleet.LaunchInstance(fixture.Ctx, model.LaunchInstanceInput{Name: "web-1", Type: model.Nano, Image: "minimal", Volumes: in.Volumes})
		if err != nil {
			t.Fatal(err)
		}
		in.Acknowledge = []string{"VOLUME_SHARED:data"}
		f.MustDeploy(in)
		f.Advance(time.Minute)
		f.Is(model.AppDeploying, "muster instance terminate "+string(former.ID))
		if _, _, err := f.Fleet.TerminateInstance(fixture.Ctx, former.ID); err != nil {
			t.Fatal(err)
		}
		f.Advance(10 * time.Second)
		f.Is(model.AppRunning, "")
	})
}

func TestBackups_OfALostVolumeAreNotOfferedAsAMutation(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, f *fixture.Cluster) {
		offersBackup := func() bool {
			symptoms := volumes.BackupSymptoms(f.View(), time.Now().Add(3*time.Hour), true)
			return symptoms[0].Remedies[0].Mutation != ""
		}
		fixture.Equal(t, "whether a late backup is offered", true, offersBackup())
		f.Lose(0)
		_, _, err := f.Fleet.RemoveNode(fixture.Ctx, "n1", model.WarnNodeInUse)
		fixture.NoError(t, err)
		fixture.Equal(t, "whether it is offered without the node", false, offersBackup())
	})
}
