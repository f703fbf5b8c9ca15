package services_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An old agent would ignore a setting that it does not know. So a queued service with such a setting waits until an
// agent reports the feature, and does not hold up the instances behind it in the queue.
func TestDeploy_WaitsForAnAgentWithTheFeature(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		feature string
		use     func(*model.DeployServiceInput)
	}{
		{feature: model.FeatureRestartOnCheck, use: func(input *model.DeployServiceInput) {
			input.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck}}
			input.Restart = &model.RestartPolicy{OnCheck: true}
		}},
		{feature: model.FeatureServiceVolumes, use: func(input *model.DeployServiceInput) {
			input.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
		}},
	} {
		t.Run(test.feature, func(t *testing.T) {
			server := fixture.Open(t, fixture.Setup{})
			input := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}, Queue: true}
			test.use(&input)
			web := deployService(t, server, input)
			queuedBehind := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Queue: true})

			// Both have waited for a first node. Its agent is old, so it gets only the plain instance.
			var noFeatures []string
			oldNode := joinNodeWithFeatures(t, server, "old", noFeatures)
			fixture.WantStatus(t, server, queuedBehind.ID, model.Provisioning)
			waiting := fixture.WantStatus(t, server, web.InstanceID, model.Pending)
			refusals, err := server.Seen(fixture.Ctx).PendingBecause(waiting, nil)
			fixture.NoError(t, err)
			if len(refusals) != 1 || !strings.Contains(refusals[0].Reason, "lacks the feature "+test.feature) {
				t.Fatalf("refusals = %+v, want one that names the feature", refusals)
			}

			// The agent is upgraded, and reports the feature. A feature that the server does not know does no harm.
			_, _, err = server.NodeSync.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
				UID:         oldNode.UID,
				Incarnation: oldNode.Incarnation,
				Sequence:    1,
				Features:    []string{"of-a-later-release", test.feature},
			})
			fixture.NoError(t, err)
			fixture.WantStatus(t, server, web.InstanceID, model.Provisioning)
			fixture.RequireSameOnDisk(t, server)
		})
	}
}

// A service in an existing instance can't move to another node. So it is refused unless the agent that runs there now
// has the feature, also if an earlier agent had it.
func TestDeploy_IntoAnInstanceNeedsTheFeatureOfItsPresentAgent(t *testing.T) {
	t.Parallel()
	const refusal = "is on node n1, and its agent lacks the feature restart-on-check"
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	input := webServiceIn(server.Launch(t, fixture.Launch(model.Nano)))
	input.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck}}
	input.Restart = &model.RestartPolicy{OnCheck: true} // needs the feature restart-on-check
	registerAgentWithFeatures := func(features []string) {
		t.Helper()
		registration := nodeRegistration("n1")
		registration.UID, registration.Features = &node.UID, features
		_, err := server.NodeSync.RegisterNode(fixture.Ctx, registration)
		fixture.NoError(t, err)
	}

	registerAgentWithFeatures(nil)
	_, _, err := server.Services.DeployService(fixture.Ctx, input)
	fixture.WantText(t, err, refusal)

	registerAgentWithFeatures(model.Features())
	web := deployService(t, server, input)
	fixture.Equal(t, "restart on a failed check", true, web.Restart.OnCheck)

	registerAgentWithFeatures(nil)
	_, _, err = server.Services.DeployService(fixture.Ctx, input)
	fixture.WantText(t, err, refusal)
}
