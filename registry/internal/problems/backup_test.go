package problems_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/internal/volumes"
	"github.com/muster-cloud/muster/registry/watch"
)

func TestBackups_BecomeCriticalByTheAgeOfTheNewest(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.RunWithVolumes("data", "files")
		fixture.NoError(t, p.VolumeTarget.Save(fixture.Ctx, model.SetVolumeBackupTargetInput{Place: "s3://dead/shop"}))
		failWithAge := func(age time.Duration) {
			for _, name := range []string{"data", "files"} {
				p.EditRecord(name, func(o *model.VolumeRecord) {
					o.Failure, o.AttemptedAt = "away", new(time.Now())
					o.Backups = []model.VolumeBackup{{ID: "0000abcd", At: time.Now().Add(-age)}}
				})
			}
		}
		failWithAge(47 * time.Hour)
		health := volumes.PlaceHealth{Fault: "away", Backups: []string{"data", "files"}}
		setPlaceHealth(p, health)
		p.WantAlerts(time.Minute, "problem cluster/BACKUP_PLACE_FAILING")
		p.Has(p.DescribeProblems(), "WARNING BACKUP_PLACE_FAILING", "!VOLUME_BACKUP_LATE",
			"the backup of the volume files has failed", "muster backup setup s3://dead/shop")

		failWithAge(49 * time.Hour)
		p.Has(p.WantAlerts(time.Minute, "problem cluster/BACKUP_PLACE_FAILING"), "CRITICAL")
		p.Has(p.DescribeProblems(), "CRITICAL BACKUP_PLACE_FAILING", "the newest backup of the volume data is 2d")
		p.Has(presentProblems(p, "VOLUME_BACKUP_LATE")[1].Severity, "CRITICAL")

		health.Damage = []volumes.Damage{{Volume: "data", File: "data/config"}}
		setPlaceHealth(p, health)
		p.Has(p.WantAlerts(time.Minute, "problem volume/data"), "BACKUP_DAMAGED")
	})
}

func TestBackups_BecomeCriticalADayAfterTheFirstFailure(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.On.Store(true)
		p.RunFor(time.Second)
		p.Setup.Opts.Now = func() time.Time { return time.Now().Add(time.Duration(p.Ahead.Load())) }
		plants()["BACKUP_LATE"](p, true)
		p.Alter = nil
		p.Disks.Failure = "the dump has failed"
		p.RunWithVolumes("data")
		p.SkipHours(23)
		p.Has(p.DescribeProblems(), "WARNING BACKUP_LATE", "WARNING VOLUME_BACKUP_LATE")
		healthtest.Reopen(p.AlertCluster, p.Setup)
		conditions := func(filter *model.HealthFilter) func() []string {
			events := p.Follow(t, fixture.Ctx, filter, watch.Request{Initial: true})
			isProblem := func(event *model.Event) bool { return event.Problem() != nil }
			return func() []string {
				return p.EventSeverities(slices.DeleteFunc(events(), isProblem), model.KindCluster)
			}
		}
		watched := conditions(&model.HealthFilter{All: true})
		p.Has(watched(), "BACKUP_LATE HOLDS WARNING VOLUME_BACKUP_LATE HOLDS WARNING")
		p.SkipHours(2)
		p.Has(p.DescribeProblems(), "CRITICAL BACKUP_LATE", "CRITICAL VOLUME_BACKUP_LATE", "the server has no backup")
		for _, events := range [][]string{watched(), conditions(nil)()} {
			slices.Sort(events)
			fixture.Equal(t, "the events of conditions",
				[]string{"BACKUP_LATE HOLDS CRITICAL", "VOLUME_BACKUP_LATE HOLDS CRITICAL"}, events)
		}
	})
}

func TestDisk_TheAdviceNamesWhatCanBeDeleted(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.EditRecord("data", func(o *model.VolumeRecord) {
			o.Kept = []model.KeptVolume{
				{Name: "data.a", Node: "n1"},
				{Name: "data.b", Node: "n1"},
				{Name: "data.newer", Node: "n1", LeftBy: model.OperationRecovery},
			}
			for _, kept := range o.Kept {
				p.Disks.Volumes[p.Machines[0].UID][kept.Name] = "rows"
			}
		})
		p.Disks.Directories = []model.VolumeDirectory{{Name: "data.a", Size: new(int64(7 << 20))}}
		p.CommitChange(func(_ state.View, w *state.Writes) {
			for _, digit := range []string{"1", "2"} {
				layers := []model.ImageLayer{{Digest: "base", Size: 30 << 20}, {Digest: digit, Size: 1 << 20}}
				w.Image(&model.Image{Name: "web-" + digit, Digest: fixture.Digest(digit), OCI: &model.OCIImage{Layers: layers}}, "")
			}
		})
		report := func(reason model.ReasonCode) {
			full := []model.NodeConditionInput{{Code: model.DiskFull, Message: "full", ReasonCode: reason, ReasonSubject: "/"}}
			_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &full})
			fixture.NoError(t, err)
			p.RunFor(15 * time.Second)
		}
		report(model.BecauseNoSpace)
		p.Has(p.Explain("n1"), "WARNING", "images take 32 MiB", "muster image prune --all",
			"take at least 7 MiB", "muster volume remove data.a data.b", "!data.newer")
		report(model.BecauseSpaceExhausted)
		p.Has(p.Explain("n1"), "CRITICAL", `du -xhd3 "$(stat -Lc %m /)"`)
		p.Has(presentProblems(p, model.DiskFull)[0].Severity, "CRITICAL")

		p.On.Store(true)
		attach(p, func(r *registry.Registry) { r.Store = lowDisk{r.Store, &p.On} })
		p.Has(*awaitProblems(p, "DISK_LOW", 1)[0].Remedies[1], "images take 32 MiB")
	})
}
