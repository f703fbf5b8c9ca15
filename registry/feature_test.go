package registry_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster"
)

func restartingOnCheck(in *muster.DeployServiceInput) {
	in.Checks = []muster.Check{{Name: "alive", Kind: muster.TTLCheck}}
	in.Restart = &muster.RestartPolicy{OnCheck: true}
}

func TestDeploy_WaitsForAnAgentWithTheFeature(t *testing.T) {
	for feature, use := range map[string]func(*muster.DeployServiceInput){
		muster.FeatureRestartOnCheck: restartingOnCheck,
		muster.FeatureServiceVolumes: func(in *muster.DeployServiceInput) {
			in.Volumes = []muster.VolumeMount{{Name: "data", Path: "/data"}}
		},
	} {
		t.Run(feature, func(t *testing.T) {
			w := open(t, setup{})
			in := muster.DeployServiceInput{Name: "web", Type: new(muster.Nano), Command: []string{"x"}, Queue: true}
			use(&in)
			s, _, err := w.DeployService(ctx, in)
			wantCode(t, err, "")
			plain := launch(muster.Nano)
			plain.Queue = true
			behind := w.launch(t, plain)

			n := w.join(t, "old", 4, 4096)
			wantStatus(t, w, behind.ID, muster.Provisioning)
			why, err := w.Seen(ctx).PendingBecause(wantStatus(t, w, s.InstanceID, muster.Pending), nil)
			if err != nil || len(why) != 1 || !strings.Contains(why[0].Reason, "lacks the feature "+feature) {
				t.Fatalf("it waits because of %+v, %v", why, err)
			}

			_, _, err = w.ReportInstances(ctx, muster.ReportInstancesInput{
				UID: n.UID, Incarnation: 1, Sequence: 1, Features: []string{"of-a-later-release", feature},
			})
			wantCode(t, err, "")
			wantStatus(t, w, s.InstanceID, muster.Provisioning)
			requireSameOnDisk(t, w)
		})
	}
}

func TestDeploy_IntoAnInstanceNeedsTheFeatureOfItsPresentAgent(t *testing.T) {
	w := open(t, setup{})
	n := w.join(t, "n1", 4, 4096)
	in := web(w.launch(t, launch(muster.Nano)).ID)
	restartingOnCheck(&in)
	node := nodeInput("n1", 4, 4096)
	node.UID = &n.UID
	for _, features := range [][]string{nil, muster.Features(), nil} {
		node.Features = features
		_, err := w.RegisterNode(ctx, node)
		wantCode(t, err, "")
		s, _, err := w.DeployService(ctx, in)
		if !slices.Contains(features, muster.FeatureRestartOnCheck) {
			wantText(t, err, "is on node n1, and its agent lacks the feature restart-on-check")
		} else if err != nil || !s.Restart.OnCheck {
			t.Errorf("got %+v, %v", s, err)
		}
	}
}
