package core_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// Volumes and domains share their code with apps. A persistent instance uses both without reading a table of the
// platform, which would panic here: from its launch to the loss of its node.
func TestOpen_RunsAPersistentInstanceWithoutThePlatform(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, nil, func(t *testing.T, cluster *fixture.Cluster) {
		for _, name := range []string{"n1", "n2", "n3"} {
			input := fixture.NodeInput(name, 4, 4096)
			input.Features = append(model.Features(), model.FeatureRootVolumes, model.FeatureVolumeIDs, model.FeatureNames)
			registered, err := cluster.NodeSync.RegisterNode(fixture.Ctx, input)
			fixture.NoError(t, err)
			cluster.Machines = append(cluster.Machines, registered.Node)
		}
		volumesOn := map[model.NodeUID][]string{}
		cluster.Complete = func(wanted *model.Assignments, report *model.ReportInstancesInput) {
			for _, assigned := range wanted.Instances {
				volumesOn[report.UID] = base.Sorted(append(volumesOn[report.UID], volumes.NamesOf(assigned.Volumes)...))
			}
			report.Volumes = volumesOn[report.UID]
		}
		cluster.Put(t, "unused", fixture.Digest("a"))
		dev := cluster.Launch(t, model.LaunchInstanceInput{
			Name:       "dev",
			Type:       model.Nano,
			Image:      "minimal",
			Persistent: true,
			Volumes:    []model.VolumeMount{{Name: "data", Path: "/data"}},
			Hosts:      []model.HostInput{{Host: "dev.internal", Port: new(80)}},
		})
		cluster.Advance(time.Minute)
		fixture.WantStatus(t, cluster.Server, dev.ID, model.Running)
		fixture.Equal(t, "bytes of unused images", 1000, cluster.Catalog.UnusedImageBytes(cluster.View()))

		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.StopInstance(fixture.Ctx, dev.ID)))
		cluster.Advance(10 * time.Second)
		fixture.WantStatus(t, cluster.Server, dev.ID, model.Stopped)
		fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.StartInstance(fixture.Ctx, dev.ID)))
		cluster.Advance(10 * time.Second)
		fixture.WantStatus(t, cluster.Server, dev.ID, model.Running)

		cluster.Silent[dev.NodeUID] = true
		cluster.Advance(6 * time.Minute)
		for _, name := range []string{"dev", string(cluster.View().NodeByUID(dev.NodeUID).ID)} {
			why, err := cluster.Insight.Why(fixture.Ctx, name, false)
			fixture.NoError(t, err)
			fixture.Equal(t, "the severity of "+name, model.SeverityCritical, why.Severity)
		}
		fixture.Equal(t, "the severity of the cluster", model.SeverityCritical, cluster.Insight.WhyCluster(fixture.Ctx).Severity)
	})
}

// The platform has the rules that keep a DEPLOYER within its project. Without them, such a key can change nothing.
func TestOpen_RefusesADeployerWithoutThePlatform(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	deployer := model.Principal{Name: "ci", Role: model.Deployer, Scope: model.KeyScope{Project: "shop"}}

	_, _, err := server.Catalog.PutImage(model.WithPrincipal(t.Context(), deployer),
		model.Image{Name: "shop.web", Digest: fixture.Digest("a")})

	fixture.WantCode(t, err, model.Forbidden)
}
