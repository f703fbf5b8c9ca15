package heartbeats_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A node and its instance show the usage that a heartbeat has last reported, without any SQL statement or change. An
// instance that the report omits, or that has stopped, has no usage.
func TestUsage_IsToldByBeatsAndCommitsNothing(t *testing.T) {
	t.Parallel()
	w, n, i, _ := fixture.OpenWithLogs(t, core.Options{})
	if u := w.Heartbeats.NodeUsage(n); u != nil {
		t.Errorf("before it was told: %+v", u)
	}
	statements, head := w.Database.Statements(), w.ChangeHub.Head()
	peak, disk, measured := 20, 300, time.Now().Add(time.Hour-5*time.Minute)
	beat := func(in *model.UsageInput) {
		t.Helper()
		sent := time.Now().Add(time.Hour) // its clock is wrong
		if _, err := w.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation, SentAt: &sent, Usage: in}); err != nil {
			t.Fatal(err)
		}
	}
	beat(&model.UsageInput{CPUPercent: 150.5, MemoryMB: 900, Machines: []model.MachineUsageInput{
		{Machine: i.Machine, CPUPercent: 25, MemoryMB: 12, MemoryPeakMB: &peak, DiskMB: &disk, DiskAt: &measured}, {Machine: "x\x00y", CPUPercent: 1}, {Machine: "other", CPUPercent: -3},
	}})
	beat(nil) // nothing new
	if u := w.Heartbeats.NodeUsage(n); u == nil || u.CPUPercent != 150.5 || u.MemoryMB != 900 || u.MemoryPeakMB != nil || u.At.IsZero() {
		t.Errorf("the node uses %+v", u)
	}
	if u := w.Heartbeats.InstanceUsage(i); u == nil || u.CPUPercent != 25 || u.MemoryMB != 12 || *u.MemoryPeakMB != 20 || *u.DiskMB != 300 {
		t.Errorf("the instance uses %+v", u)
	} else if age := u.At.Sub(*u.DiskAt); age < 4*time.Minute || age > 6*time.Minute {
		t.Errorf("its disk was measured %s before, want the five minutes by the node's clock", age)
	}
	beat(&model.UsageInput{Machines: make([]model.MachineUsageInput, 2*model.MaxMachineUsages)})
	if u := w.Heartbeats.InstanceUsage(i); u != nil {
		t.Errorf("it was not told of and uses %+v", u)
	}
	if now := w.Database.Statements(); now != statements || w.ChangeHub.Head() != head {
		t.Errorf("%d statements and the position %v, want none and %v", now-statements, w.ChangeHub.Head(), head)
	}
	w.Report(t, n, secondReport, map[model.InstanceID]model.InstanceStatus{i.ID: model.Stopped})
	beat(&model.UsageInput{Machines: []model.MachineUsageInput{{Machine: i.Machine, CPUPercent: 25}}})
	if u := w.Heartbeats.InstanceUsage(w.View().Instance(i.ID)); u != nil {
		t.Errorf("it is stopped and uses %+v", u)
	}
}
