package restores_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// A recovery advises an upgrade only if the older agent is all that keeps the apps from a node.
func TestOlderAgent_IsTheAdviceOfARecovery(t *testing.T) {
	t.Parallel()
	const upgrade, addNode = "upgrade the agent of n2 first", "add a node, or free capacity"
	for name, c := range map[string]struct {
		lacks    string
		memoryMB int
		want     []string
	}{
		"it could choose another volume": {model.FeatureVolumeChoice, 8192, []string{upgrade, "!" + addNode}},
		"it cannot run the image":        {model.FeatureOCIImages, 8192, []string{upgrade, "!" + addNode}},
		"it is also too small":           {model.FeatureVolumeChoice, 512, []string{addNode}},
	} {
		for kind, isInProject := range map[string]bool{"a project": true, "an app with two replicas": false} {
			t.Run(name+", "+kind, func(t *testing.T) {
				fixture.WithCluster(t, nil, func(t *testing.T, f *fixture.Cluster) {
					register := func(id string, memoryMB int, lacks string) {
						in := fixture.NodeInput(id, 64, memoryMB)
						in.Features = append(model.Features(), model.FeatureRestic, model.FeatureProjectData,
							model.FeatureNames, model.FeatureFilter, model.FeatureVolumeIDs)
						in.Features = slices.DeleteFunc(in.Features, func(feature string) bool { return feature == lacks })
						out, err := f.RegisterNode(fixture.Ctx, in)
						fixture.NoError(t, err)
						f.Machines = append(f.Machines, out.Node)
					}
					f.Disks.IdsOn = map[model.NodeUID]map[string]string{}
					register("n1", 8192, "")
					fixture.NoError(t, errorOf(f.SetVolumeBackupKey(fixture.Ctx, "", false)))
					f.PutOCI(t, "db", "1", "amd64", "arm64")
					app := fixture.DataApp("db", "rows")
					app.App.Image = new("db")
					if isInProject {
						f.ApplyDataApps(t, app)
						f.BackUpShop(t)
					} else {
						app.App.Replicas, app.App.Volumes[0].Shared = new(2), true
						fixture.NoError(t, fixture.ErrOf(f.DeployApp(fixture.Ctx, app.App)))
						f.Advance(time.Minute)
						for _, volume := range f.View().LiveNode("n1").Volumes {
							fixture.NoError(t, errorOf(f.BackUpVolume(fixture.Ctx, volume)))
							f.Advance(10 * time.Second)
						}
					}
					register("n2", c.memoryMB, c.lacks)
					f.Lose(0)

					if isInProject {
						_, err := f.Backups().RecoverProject(fixture.Ctx, model.RecoverProjectInput{Name: "shop"})
						f.Has(err, c.want...)
					} else {
						_, err := f.RecoverApp(fixture.Ctx, model.RecoverAppInput{ID: "db"})
						f.Has(err, c.want...)
					}
				})
			})
		}
	}
}
