package nodesync_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestAssignmentChanges_FollowTheLastReceivedAnswer(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(3))
		fetch := func(since, want string) string {
			t.Helper()
			c, err := f.AssignmentChanges(fixture.Ctx, f.Machines[0].UID, 1, since)
			fixture.Equal(t, "the error", nil, err)
			fixture.Equal(t, "complete, and the instances", want, fmt.Sprint(c.Complete, len(c.Assignments.Instances)))
			return c.Tag
		}
		first := fetch("", "true 3")
		second := fetch(first, "false 0")
		f.Launch(t, fixture.Launch(model.Nano))
		fetch(second, "false 1")
		fetch(second, "false 1") // the answer was lost
		fetch(first, "true 4")
	})
}

func TestReportInstances_WithOnlyChanges(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		kept, lost := f.Launch(t, fixture.Launch(model.Nano)), f.Launch(t, fixture.Launch(model.Nano))
		f.ReportAll()
		in := f.Reports[0]
		send := func(since int64, gone ...string) error {
			in.Sequence++
			in.Since, in.Gone = since, gone
			_, _, err := f.ReportInstances(fixture.Ctx, in)
			return err
		}
		in.Instances = nil
		fixture.Equal(t, "the error", nil, send(in.Sequence, lost.Machine))
		fixture.Equal(t, "the omitted instance", model.Running, f.Instance(kept.ID).Status)
		fixture.Equal(t, "the one that is gone", model.Failed, f.Instance(lost.ID).Status)

		in.Instances = []model.InstanceReportInput{
			{Machine: "other-i-99-1", Epoch: in.Epoch, ID: "i-99", Generation: 1, Status: model.Running},
		}
		fixture.Equal(t, "the error", nil, send(in.Sequence))
		fixture.Equal(t, "the foreign machine", model.Unknown, f.Instance("i-3").Status)
		fixture.Equal(t, "a report after another than the last", model.Conflict, model.CodeOf(send(in.Sequence-1, kept.Machine)))
		fixture.Equal(t, "the omitted instance", model.Running, f.Instance(kept.ID).Status)
	})
}
