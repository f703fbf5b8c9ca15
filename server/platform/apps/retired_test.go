package apps_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

const nodeMemoryMB = 8192

// A replica on a silent node may still serve, even after muster has replaced it. It is retired only when its owner no
// longer wants the app.
func TestRetiredServices_CountsOnlyTheOwnersDecision(t *testing.T) {
	t.Parallel()
	threeNodes := []int{nodeMemoryMB, nodeMemoryMB, nodeMemoryMB}
	fixture.WithCluster(t, threeNodes, func(t *testing.T, f *fixture.Cluster) {
		app := f.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"serve"}}}).App
		f.Advance(20 * time.Second)
		replica := f.Apps.ReplicasOf(app)[0]
		ids := []string{string(replica.ID)}
		fixture.Equal(t, "while it runs", 0, len(f.Discovery.RetiredServices(ids)))

		f.Silent[f.NodeOf(replica).UID] = true
		f.Advance(90 * time.Second)
		fixture.Equal(t, "its desired status", model.WantTerminated, f.View().Service(replica.ID).Desired)
		fixture.Equal(t, "after its replacement", 0, len(f.Discovery.RetiredServices(ids)))

		_, _, err := f.StopApp(fixture.Ctx, app.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "after the app was stopped", ids, f.Discovery.RetiredServices(ids))
	})
}

// The replica of a removed app still counts as retired after its record is deleted, because a load balancer may ask
// only once a day. An id that was never issued does not count.
func TestRetiredServices_OutlastsTheRecordOfAService(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{nodeMemoryMB}, func(t *testing.T, f *fixture.Cluster) {
		app := f.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"serve"}}}).App
		f.Advance(20 * time.Second)
		service := f.Apps.ReplicasOf(app)[0]
		asked, want := []string{string(service.ID), "svc-99", model.ManualOwner}, []string{string(service.ID)}

		_, _, err := f.RemoveApp(fixture.Ctx, app.ID)
		fixture.NoError(t, err)
		f.Advance(20 * time.Second)
		fixture.Equal(t, "after the removal", want, f.Discovery.RetiredServices(asked))

		f.SkipHours(2)
		fixture.Equal(t, "its record is deleted", true, f.View().Service(service.ID) == nil)
		fixture.Equal(t, "after the deletion", want, f.Discovery.RetiredServices(asked))
	})
}

// An agent can be down for hours while its replicas serve. So the replica of a silent node does not count as retired,
// even after its record is deleted.
func TestRetiredServices_OmitsTheDeletedReplicaOfASilentNode(t *testing.T) {
	t.Parallel()
	threeNodes := []int{nodeMemoryMB, nodeMemoryMB, nodeMemoryMB}
	fixture.WithCluster(t, threeNodes, func(t *testing.T, f *fixture.Cluster) {
		app := f.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"serve"}}}).App
		f.Advance(20 * time.Second)
		replica := f.Apps.ReplicasOf(app)[0]

		f.Silent[f.NodeOf(replica).UID] = true
		f.Advance(10 * time.Minute)
		f.SkipHours(2)

		fixture.Equal(t, "its record is deleted", true, f.View().Service(replica.ID) == nil)
		fixture.Equal(t, "retired services", 0, len(f.Discovery.RetiredServices([]string{string(replica.ID)})))
	})
}
