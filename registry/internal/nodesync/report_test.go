package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestReportInstances_PayloadThatEnds(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	i := w.Launch(t, fixture.Launch(model.Nano))
	seven := 7
	_, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: n.UID, Incarnation: 1, Sequence: 1, Epoch: w.ServerInfo().Epoch, AppliedRevision: w.DesiredRevision(n),
		Instances: []model.InstanceReportInput{{
			Machine: i.Machine, Epoch: w.ServerInfo().Epoch, ID: i.ID, Generation: 1, Status: model.Failed,
			Reason: "exited with status 7", ExitCode: &seven, Output: "no such file\n\x00\xff",
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := fixture.WantStatus(t, w, i.ID, model.Failed)
	if *got.ExitCode != 7 || got.StatusReason != "exited with status 7" || got.Output != "no such file\n\uFFFD\uFFFD" || got.Reserved {
		t.Errorf("got %+v", got)
	}
	a, err := w.Assignments(t.Context(), n.UID, 1)
	if err != nil || !a.Instances[0].Ended {
		t.Errorf("the agent would start it again: %+v, %v", a, err)
	}
}

// Who asked for a stop, and why, outlives the node's word that it has stopped.
func TestReportInstances_WhatWasAskedForStays(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	i := w.Launch(t, fixture.Launch(model.Nano))
	report := func(sequence int64, status model.InstanceStatus, reason string) {
		_, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: 1, Sequence: sequence, Epoch: w.ServerInfo().Epoch, AppliedRevision: w.DesiredRevision(n),
			Instances: []model.InstanceReportInput{{Machine: i.Machine, Epoch: w.ServerInfo().Epoch, ID: i.ID, Generation: 1, Status: status, Reason: reason}},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	report(1, model.Running, "")
	if _, _, err := w.StopInstance(fixture.Ctx, i.ID); err != nil {
		t.Fatal(err)
	}
	report(2, model.Stopped, "stopped")
	first := fixture.WantStatus(t, w, i.ID, model.Stopped)
	if first.StatusReason != "a stop was requested" {
		t.Errorf("it is STOPPED because %q", first.StatusReason)
	}
	report(3, model.Stopped, "stopped")
	if again := fixture.WantStatus(t, w, i.ID, model.Stopped); again.StatusReason != first.StatusReason || again.Revision != first.Revision {
		t.Errorf("its node's next report changed it to %+v", again)
	}
}

func TestReportInstances_AbsenceIsNotEvidence(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	i := w.Launch(t, fixture.Launch(model.Nano))
	absent := func(sequence, applied int64, epoch string) {
		t.Helper()
		if _, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: 1, Sequence: sequence, Epoch: epoch, AppliedRevision: applied,
		}); err != nil {
			t.Fatal(err)
		}
	}
	epoch := w.ServerInfo().Epoch
	absent(1, i.DesiredRevision-1, epoch)
	fixture.WantStatus(t, w, i.ID, model.Provisioning)
	absent(2, i.DesiredRevision, "another")
	fixture.WantStatus(t, w, i.ID, model.Provisioning)
	absent(3, i.DesiredRevision, epoch)
	fixture.WantStatus(t, w, i.ID, model.Failed)
}

func TestReportInstances_OlderIsIgnored(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	i := w.Launch(t, fixture.Launch(model.Nano))
	w.Report(t, n, 5, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
	w.Report(t, n, 4, nil)
	fixture.WantStatus(t, w, i.ID, model.Running)
}

func TestHeartbeat_TellsWhichReportWasApplied(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	applied := func() int64 {
		t.Helper()
		beat, err := w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1})
		if err != nil {
			t.Fatal(err)
		}
		return beat.ReportSequence
	}
	if got := applied(); got != 0 {
		t.Errorf("after the registration it is %d", got)
	}
	w.Report(t, n, 5, nil)
	w.Report(t, n, 4, nil) // ignored
	if got := applied(); got != 5 {
		t.Errorf("after report 5 it is %d", got)
	}
	again := fixture.NodeInput("n1", 2, 1024)
	again.UID = &n.UID
	if _, err := w.RegisterNode(fixture.Ctx, again); err != nil {
		t.Fatal(err)
	}
	if got := applied(); got != 0 {
		t.Errorf("after a registration that came once more it is %d", got)
	}
}

func TestRegisterNode_GivesAnOlderAgentSomethingToReport(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	w.Launch(t, fixture.Launch(model.Nano))
	beat := func() *model.Beat {
		beat, err := w.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: n.UID, Incarnation: 1})
		fixture.NoError(t, err)
		return beat
	}
	again := fixture.NodeInput("n1", 2, 1024)
	again.UID, again.Epoch, again.AppliedRevision = &n.UID, beat().Epoch, beat().DesiredRevision
	i := w.View().AnyInstance("i-1")
	again.Instances = []model.InstanceReportInput{{
		Machine:    i.Machine,
		Epoch:      again.Epoch,
		ID:         i.ID,
		Generation: i.Generation,
		Status:     model.Provisioning,
		CPULimit:   i.CPULimit,
		MemLimitMB: i.MemLimitMB,
		BaseImage:  i.BaseImage,
	}}
	_, err := w.RegisterNode(fixture.Ctx, again)
	fixture.NoError(t, err)
	raised := beat().DesiredRevision
	fixture.Equal(t, "a newer revision", true, raised > again.AppliedRevision)
	_, err = w.RegisterNode(fixture.Ctx, again)
	fixture.NoError(t, err)
	fixture.Equal(t, "the revision after a repetition", raised, beat().DesiredRevision)
}

func TestReportInstances_ImpossibleIsCountedNotRefused(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	bad, good := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
	w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{bad.ID: model.Stopped, good.ID: model.Running})
	w.Report(t, n, 2, map[model.InstanceID]model.InstanceStatus{bad.ID: model.Running, good.ID: model.Stopped})
	fixture.WantStatus(t, w, bad.ID, model.Stopped)
	fixture.WantStatus(t, w, good.ID, model.Stopped)
	if got := w.Stats().Ignored; got != 1 {
		t.Errorf("%d parts ignored, want 1", got)
	}
}

func TestReportInstances_WhatEndedDoesNotComeBackByItself(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 128)
	ended := w.Launch(t, fixture.Launch(model.Nano))
	w.Report(t, n, 1, map[model.InstanceID]model.InstanceStatus{ended.ID: model.Failed})
	next := w.Launch(t, fixture.Launch(model.Nano)) // takes what was freed
	for sequence, status := range []model.InstanceStatus{model.Provisioning, model.Running, model.Stopping} {
		w.Report(t, n, int64(sequence+2), map[model.InstanceID]model.InstanceStatus{ended.ID: status, next.ID: model.Running})
		fixture.WantStatus(t, w, ended.ID, model.Failed)
	}
	fixture.CheckCapacity(t, w)
}

func TestReportInstances_TerminatedMachinesAreNamed(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	i := w.Launch(t, fixture.Launch(model.Nano))
	if _, _, err := w.TerminateInstance(fixture.Ctx, i.ID); err != nil {
		t.Fatal(err)
	}
	w.Report(t, n, 1, nil)
	if remove := w.Report(t, n, 2, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running}); len(remove) != 1 || remove[0] != i.Machine {
		t.Errorf("remove %v, want %s", remove, i.Machine)
	}
}

func TestReportInstances_StrangersAreKept(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 2, 1024)
	known := w.Launch(t, fixture.Launch(model.Nano))
	stranger := model.InstanceReportInput{
		Machine: "ffffff-i-9-1", Epoch: "0123456789abcdef", ID: "i-9", Generation: 1, Status: model.Running, CPULimit: 50, MemLimitMB: 256, BaseImage: "minimal",
	}
	report := func(sequence int64, instances ...model.InstanceReportInput) []string {
		t.Helper()
		remove, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{UID: n.UID, Incarnation: 1, Sequence: sequence, Epoch: w.ServerInfo().Epoch, Instances: instances})
		if err != nil {
			t.Fatal(err)
		}
		return remove
	}
	for sequence := range int64(3) {
		if remove := report(sequence+1, stranger); len(remove) != 0 {
			t.Fatalf("a stranger is to be removed: %v", remove)
		}
	}
	got := fixture.WantStatus(t, w, "i-2", model.Unknown)
	if got.Machine != "ffffff-i-9-1" || got.Type != model.Micro || !got.Reserved {
		t.Errorf("stranger %+v", got)
	}
	if held := w.Allocated(n); held.MemoryMB != 128+256 || held.Instances != 2 {
		t.Errorf("allocated %+v: the stranger has to count", held)
	}
	fixture.WantStatus(t, w, known.ID, model.Provisioning)
	if next := w.Launch(t, fixture.Launch(model.Nano)); next.ID != "i-3" {
		t.Errorf("next id %s, want i-3", next.ID)
	}
	report(4)
	fixture.WantStatus(t, w, "i-2", model.Terminated)

	stranger.Machine = "ffffff-i-10-3"
	stranger.ID, stranger.Generation = "i-10", 3
	report(5, stranger)
	adopted, _, err := w.AdoptInstance(fixture.Ctx, "i-4")
	if err != nil || adopted.Status != model.Running || adopted.Machine != "ffffff-i-10-3" {
		t.Fatalf("adopted %+v, %v", adopted, err)
	}
	_, _, err = w.AdoptInstance(fixture.Ctx, "i-4")
	fixture.WantCode(t, err, model.Conflict)
	seven := 7
	ended := stranger
	ended.Status, ended.ExitCode = model.Failed, &seven
	report(6, ended)
	fixture.WantStatus(t, w, "i-4", model.Failed)
	again, _, err := w.StartInstance(fixture.Ctx, "i-4")
	if err != nil || again.Machine != "ffffff-i-10-4" {
		t.Errorf("started again as %+v, %v; want the machine name to keep the disk's", again, err)
	}
	other := stranger
	other.Machine = "ffffff-i-11-1"
	report(7, stranger, other)
	if gone, _, err := w.TerminateInstance(fixture.Ctx, "i-5"); err != nil || gone.Status != model.Terminating {
		t.Fatalf("terminating a stranger: %+v, %v", gone, err)
	}
	report(8, stranger, other)
	fixture.WantStatus(t, w, "i-5", model.Terminating) // it is there still
	a, err := w.Assignments(t.Context(), n.UID, 1)
	if err != nil || a.Instances[len(a.Instances)-1].Machine != other.Machine || a.Instances[len(a.Instances)-1].Desired != model.WantTerminated {
		t.Errorf("assignments %+v, %v", a, err)
	}
	if _, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
		UID: n.UID, Incarnation: 1, Sequence: 9, Epoch: w.ServerInfo().Epoch, AppliedRevision: w.DesiredRevision(n), Instances: []model.InstanceReportInput{stranger},
	}); err != nil {
		t.Fatal(err)
	}
	fixture.WantStatus(t, w, "i-5", model.Terminated)
	if remove := report(10, stranger, other); len(remove) != 1 || remove[0] != other.Machine {
		t.Errorf("remove %v, want the terminated stranger", remove)
	}
}
