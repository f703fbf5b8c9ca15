package nodesync_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// confiningCommands returns the command of the first fix in each notice about an unconfined workload.
func confiningCommands(cluster *fixture.Cluster) (commands []string) {
	cluster.Advance(time.Minute) // notices are polled
	for _, notice := range cluster.Insight.WhyCluster(fixture.Ctx).Notices {
		if notice.Code == problemcode.Unconfined {
			commands = append(commands, notice.Remedies[0].Command)
		}
	}
	return commands
}

// launchOlderInstance runs an instance as a version before the confinement has left it: with SYS_ADMIN, unasked.
func launchOlderInstance(t *testing.T, cluster *fixture.Cluster) model.InstanceID {
	t.Helper()
	id := cluster.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Name: "dev"}).ID
	cluster.Alter = func(_ *model.Node, report *model.InstanceReportInput) {
		report.CapabilityMask = model.SysAdmin.Mask()
	}
	fixture.Commit(t, cluster.ControlPlane, func(v state.View, w *state.Writes) error {
		older := v.Instance(id).Clone()
		older.UserNamespace, older.Confined = false, false
		w.Instance(older, "made older")
		return nil
	})
	return id
}

func TestUnconfined_InstanceIsListedUntilItGetsAUserNamespace(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192}, func(t *testing.T, cluster *fixture.Cluster) {
		id := launchOlderInstance(t, cluster)
		fixture.Equal(t, "the fixes", []string{"muster instance stop i-1 --wait && " +
			"muster instance update i-1 --user-namespace && muster instance start i-1"}, confiningCommands(cluster))
		confine := model.UpdateInstanceInput{ID: id, UserNamespace: new(true)}

		_, _, err := cluster.Fleet.UpdateInstance(fixture.Ctx, confine)
		fixture.WantText(t, err, "only while it is stopped")

		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.StopInstance(fixture.Ctx, id)))
		cluster.Advance(time.Minute)
		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.UpdateInstance(fixture.Ctx, confine)))
		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.StartInstance(fixture.Ctx, id)))

		fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(cluster))
		fixture.Equal(t, "it has a user namespace", true, cluster.View().Instance(id).UserNamespace)
	})
}

// Whoever chooses SYS_ADMIN, at the launch or later, gets no notice. The later choice needs no restart.
func TestUnconfined_InstanceIsNotListedByChoice(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192}, func(t *testing.T, cluster *fixture.Cluster) {
		id := launchOlderInstance(t, cluster)
		cluster.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", UserNamespace: new(false)})
		cluster.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Capabilities: []string{"SYS_ADMIN"}})
		fixture.Equal(t, "the number of notices", 1, len(confiningCommands(cluster)))

		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: id, UserNamespace: new(false)})))

		fixture.Equal(t, "the fixes afterwards", []string(nil), confiningCommands(cluster))
	})
}
