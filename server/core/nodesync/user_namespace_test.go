package nodesync_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An old agent would ignore a user namespace, and run the instance as root of the node. So the instance is not placed
// there, and is told to stop if its agent is replaced by an old one.
func TestUserNamespace_RunsOnlyWithAnAgentThatSupportsIt(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	oldAgent := firstRegistration("n1")
	oldAgent.Features = nil
	node := joinNode(t, server, oldAgent)
	input := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", UserNamespace: new(true)}

	_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, input)
	fixture.WantCode(t, err, model.NoCapacity)

	// A queued launch waits, and is placed once the agent has the feature.
	input.Queue = true
	server.Launch(t, input)
	reportFeatures(t, node, model.Features()) // an upgrade
	assignment := onlyAssignment(t, node)
	fixture.Equal(t, "desired state after the upgrade", model.WantRunning, assignment.Desired)
	fixture.Equal(t, "has a user namespace", true, assignment.Runtime.HasUserNamespace())

	reportFeatures(t, node, []string{model.FeatureLeases}) // a downgrade: no feature for user namespaces
	assignment = onlyAssignment(t, node)
	fixture.Equal(t, "desired state after the downgrade", model.WantStopped, assignment.Desired)
	fixture.Equal(t, "still has a user namespace", true, assignment.Runtime.HasUserNamespace())
	fixture.RequireSameOnDisk(t, server)
}

// With a user namespace, neither a service nor an instance can mount files of the node, except /etc/localtime for
// reading. A device is refused whatever the mounts are.
func TestUserNamespace_RefusesFilesAndDevicesOfTheNode(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{}) // without nodes, so valid input fails with NO_CAPACITY
	for _, test := range []struct {
		name     string
		mount    model.VolumeMount
		wantCode model.Code
	}{
		{
			name:     "a directory, read-only",
			mount:    model.VolumeMount{HostPath: "/srv", Path: "/mounted", ReadOnly: true},
			wantCode: model.Invalid,
		},
		{
			name:     "the time zone, writable",
			mount:    model.VolumeMount{HostPath: "/etc/localtime", Path: "/mounted"},
			wantCode: model.Invalid,
		},
		{
			name:     "the time zone, read-only, is valid",
			mount:    model.VolumeMount{HostPath: "/etc/localtime", Path: "/mounted", ReadOnly: true},
			wantCode: model.NoCapacity,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			service := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"serve"}}
			service.Runtime.UserNamespace = new(true)
			service.Volumes = []model.VolumeMount{test.mount}
			instanceWithSameSettings := service.Launch() // only builds the input of a launch

			_, _, err := server.Services.DeployService(fixture.Ctx, service)
			fixture.WantCode(t, err, test.wantCode)

			_, _, err = server.Fleet.LaunchInstance(fixture.Ctx, instanceWithSameSettings)
			fixture.WantCode(t, err, test.wantCode)

			service.Runtime.Devices = []string{"/dev/zero"}
			_, _, err = server.Services.DeployService(fixture.Ctx, service)
			fixture.WantText(t, err, "cannot use the device")
		})
	}
}

// reportFeatures tells the server which features the node's agent has now, and nothing about instances.
func reportFeatures(t *testing.T, node *fakeNode, features []string) {
	t.Helper()
	report := node.nextReport()
	report.Epoch, report.AppliedRevision, report.Features = "", 0, features
	node.send(t, report)
}

// onlyAssignment fetches the assignments of a node, which must have exactly one instance.
func onlyAssignment(t *testing.T, node *fakeNode) *model.Assignment {
	t.Helper()
	instances := node.fetchAssignments(t).Instances
	if len(instances) != 1 {
		t.Fatalf("assignments = %+v, want one", instances)
	}
	return instances[0]
}
