package registry_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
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
			w := open(t, setup{})
			in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"x"}, Queue: true}
			use(&in)
			s, _, err := w.DeployService(ctx, in)
			wantCode(t, err, "")
			plain := launch(model.Nano)
			plain.Queue = true
			behind := w.launch(t, plain)

			n := w.join(t, "old", 4, 4096)
			wantStatus(t, w, behind.ID, model.Provisioning)
			why, err := w.Seen(ctx).PendingBecause(wantStatus(t, w, s.InstanceID, model.Pending), nil)
			if err != nil || len(why) != 1 || !strings.Contains(why[0].Reason, "lacks the feature "+feature) {
				t.Fatalf("it waits because of %+v, %v", why, err)
			}

			_, _, err = w.ReportInstances(ctx, model.ReportInstancesInput{
				UID: n.UID, Incarnation: 1, Sequence: 1, Features: []string{"of-a-later-release", feature},
			})
			wantCode(t, err, "")
			wantStatus(t, w, s.InstanceID, model.Provisioning)
			requireSameOnDisk(t, w)
		})
	}
}

func TestDeploy_IntoAnInstanceNeedsTheFeatureOfItsPresentAgent(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	n := w.join(t, "n1", 4, 4096)
	in := web(w.launch(t, launch(model.Nano)).ID)
	restartingOnCheck(&in)
	node := nodeInput("n1", 4, 4096)
	node.UID = &n.UID
	for _, features := range [][]string{nil, model.Features(), nil} {
		node.Features = features
		_, err := w.RegisterNode(ctx, node)
		wantCode(t, err, "")
		s, _, err := w.DeployService(ctx, in)
		if !slices.Contains(features, model.FeatureRestartOnCheck) {
			wantText(t, err, "is on node n1, and its agent lacks the feature restart-on-check")
		} else if err != nil || !s.Restart.OnCheck {
			t.Errorf("got %+v, %v", s, err)
		}
	}
}
