package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestUserNamespace_RunsOnlyWithAnAgentThatAppliesIt(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 4, 4096)
	in := fixture.Launch(model.Nano)
	in.UserNamespace = new(true)
	_, _, err := w.LaunchInstance(fixture.Ctx, in)
	fixture.WantCode(t, err, model.NoCapacity)
	in.Queue = true
	w.Launch(t, in)
	for k, agent := range []struct {
		features []string
		want     model.DesiredStatus
	}{{model.Features(), model.WantRunning}, {[]string{model.FeatureLeases}, model.WantStopped}} {
		_, _, err := w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
			UID: n.UID, Incarnation: 1, Sequence: int64(k + 1), Features: agent.features,
		})
		fixture.NoError(t, err)
		assigned, err := w.Assignments(fixture.Ctx, n.UID, 1)
		fixture.NoError(t, err)
		if all := assigned.Instances; len(all) != 1 || all[0].Desired != agent.want || !all[0].Runtime.HasUserNamespace() {
			t.Fatalf("agent %d gets %+v", k, all)
		}
	}
	fixture.RequireSameOnDisk(t, w)
}

func TestUserNamespace_ExcludesFilesOfTheNode(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	for mount, want := range map[model.VolumeMount]model.Code{
		{HostPath: "/srv", Path: "/a", ReadOnly: true}:           model.Invalid,
		{HostPath: "/etc/localtime", Path: "/a"}:                 model.Invalid,
		{HostPath: "/etc/localtime", Path: "/a", ReadOnly: true}: model.NoCapacity,
	} {
		in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}}
		in.Volumes, in.Runtime.UserNamespace = []model.VolumeMount{mount}, new(true)
		_, _, err := w.DeployService(fixture.Ctx, in)
		fixture.WantCode(t, err, want)
		_, _, err = w.LaunchInstance(fixture.Ctx, in.Launch())
		fixture.WantCode(t, err, want)
		in.Runtime.Devices = []string{"/dev/zero"}
		_, _, err = w.DeployService(fixture.Ctx, in)
		fixture.WantText(t, err, "cannot use the device")
	}
}

func TestUserNamespace_OfAJobLeavesItsAppAlone(t *testing.T) {
	t.Parallel()
	job := fixture.TidyJob("")
	job.UserNamespace = true
	fixture.WithJob(t, job, func(t *testing.T, s *fixture.Shop) {
		s.RunJob()
		run := s.Attempt().InstanceID
		for i := range s.View().Instances() {
			fixture.Equal(t, "the user namespace of "+i.Name, i.ID == run, i.UserNamespace)
		}
	})
}
