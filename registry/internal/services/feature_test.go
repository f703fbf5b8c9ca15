package services_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func restartingOnCheck(in *model.DeployServiceInput) {
	in.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck}}
	in.Restart = &model.RestartPolicy{OnCheck: true}
}

func TestDeploy_WaitsForAnAgentWithTheFeature(t *testing.T) {
	t.Parallel()
	for feature, use := range map[string]func(*model.DeployServiceInput){
		model.FeatureRestartOnCheck: restartingOnCheck,
		model.FeatureServiceVolumes: func(in *model.DeployServiceInput) {
			in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
		},
	} {
		t.Run(feature, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}, Queue: true}
			use(&in)
			s, _, err := w.DeployService(fixture.Ctx, in)
			fixture.NoError(t, err)
			plain := fixture.Launch(model.Nano)
			plain.Queue = true
			behind := w.Launch(t, plain)

			n := w.Join(t, "old", 4, 4096)
			fixture.WantStatus(t, w, behind.ID, model.Provisioning)
			why, err := w.Seen(fixture.Ctx).PendingBecause(fixture.WantStatus(t, w, s.InstanceID, model.Pending), nil)
			if err != nil || len(why) != 1 || !strings.Contains(why[0].Reason, "lacks the feature "+feature) {
				t.Fatalf("it waits because of %+v, %v", why, err)
			}

			_, _, err = w.ReportInstances(fixture.Ctx, model.ReportInstancesInput{
				UID: n.UID, Incarnation: 1, Sequence: 1, Features: []string{"of-a-later-release", feature},
			})
			fixture.NoError(t, err)
			fixture.WantStatus(t, w, s.InstanceID, model.Provisioning)
			fixture.RequireSameOnDisk(t, w)
		})
	}
}

func TestDeploy_IntoAnInstanceNeedsTheFeatureOfItsPresentAgent(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := w.Join(t, "n1", 4, 4096)
	in := fixture.Web(w.Launch(t, fixture.Launch(model.Nano)).ID)
	restartingOnCheck(&in)
	node := fixture.NodeInput("n1", 4, 4096)
	node.UID = &n.UID
	for _, features := range [][]string{nil, model.Features(), nil} {
		node.Features = features
		_, err := w.RegisterNode(fixture.Ctx, node)
		fixture.NoError(t, err)
		s, _, err := w.DeployService(fixture.Ctx, in)
		if !slices.Contains(features, model.FeatureRestartOnCheck) {
			fixture.WantText(t, err, "is on node n1, and its agent lacks the feature restart-on-check")
		} else if err != nil || !s.Restart.OnCheck {
			t.Errorf("got %+v, %v", s, err)
		}
	}
}
