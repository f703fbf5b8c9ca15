package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
)

// restoreServer restarts the server as from a backup of this moment.
func (f *farm) restoreServer(t *testing.T) {
	f.stop()
	wantCode(t, store.BeginEpoch(ctx, f.dir, "restored"), "")
	f.reopenServer(t, setup{})
}

// reopenServer restarts the server with its database.
func (f *farm) reopenServer(t *testing.T, s setup) {
	f.stop()
	time.Sleep(time.Millisecond) // starts are ordered by their times, and virtual time stands still
	s.dir = f.dir
	f.world = open(t, s)
	f.sequence++
	for _, n := range f.nodes {
		if !f.silent[n.UID] { // only a node that has reported gets assignments
			_, _, err := f.ReportInstances(ctx, model.ReportInstancesInput{UID: n.UID, Incarnation: n.Incarnation, Sequence: f.sequence})
			wantCode(t, err, "")
		}
	}
}

func TestRestore_ListsTheNewerBackupsOfVolumes(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		all := append([]model.VolumeBackup{{ID: "0000abcd", At: time.Now()}}, f.disks.backups["data"]...)
		f.disks.backups["data"] = nil
		f.silent[f.nodes[0].UID] = true
		f.restoreServer(t)
		f.pass(10 * time.Second)
		same(t, "the backups while their target is not mounted", 1, len(f.View().VolumeRecord("data").Backups))
		f.disks.backups["data"] = all
		f.pass(3 * time.Minute)
		same(t, "the newest backup", "0000abcd", f.View().VolumeRecord("data").Backups[0].ID)
		isOther := func(j *model.VolumeJob) bool { return j.Kind != model.ScanJob }
		same(t, "the scans", 2, len(slices.DeleteFunc(slices.Collect(f.View().VolumeJobs()), isOther)))
	})
}

func TestRestore_AdvisesAdoptionOnlyWhereItHelps(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		f.restoreServer(t)
		f.pass(5 * time.Second)
		if text := fmt.Sprint(f.WhyCluster(ctx).Because); !strings.Contains(text, "restored") || strings.Contains(text, "adopt") {
			t.Errorf("without UNKNOWN instances, why says %s", text)
		}
		in := model.ReportInstancesInput{UID: f.nodes[1].UID, Incarnation: f.nodes[1].Incarnation, Sequence: f.sequence + 1}
		for k, name := range []string{"web-1", "tool-1"} {
			in.Instances = append(in.Instances, model.InstanceReportInput{
				Machine: fmt.Sprintf("lost-i-9%d-1", k), ID: model.InstanceID(fmt.Sprint("i-9", k)), Name: name, Generation: 1, Status: model.Running,
				Services: []model.ServiceReportInput{{ID: model.ServiceID(fmt.Sprint("svc-9", k)), Generation: 1, Status: model.ServiceRunning, Health: model.HealthOK}},
			})
		}
		_, _, err := f.ReportInstances(ctx, in)
		wantCode(t, err, "")
		var advice []string
		for i := range f.View().InstancesIn(model.Unknown) {
			for _, why := range []*model.Why{f.WhyInstance(ctx, i), f.WhyService(ctx, f.View().ServicesOf(i.ID)[0])} {
				advice = append(advice, i.Name+" "+strings.Fields(why.Remedies[0].Command)[2])
			}
		}
		same(t, "the advice", []string{"web-1 terminate", "web-1 terminate", "tool-1 adopt", "tool-1 adopt"}, advice)
	})
}
