package discovery_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// One silent node of five has probably died. Its service loses its entry until the node is back.
func TestStability_ASingleSilentNodeLosesItsEntries(t *testing.T) {
	t.Parallel()
	withWebOnFiveNodes(t, func(t *testing.T, cluster *fixture.HeartbeatCluster) {
		// Each of the nodes n0 to n4 has one entry of web. A fresh entry is one that is not STALE.
		wantEntryCounts(t, cluster, entryCounts{Fresh: 5})

		cluster.StopHeartbeats("n0")
		cluster.Advance(time.Minute)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 4})

		cluster.ResumeHeartbeats("n0")
		cluster.Advance(time.Minute)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 5})
	})
}

// If most nodes go silent together, the server may be cut off. Partition protection then keeps their entries, as STALE,
// until each node is back. Lookups prefer the fresh ones.
func TestStability_PartitionProtectionKeepsEntriesAsStale(t *testing.T) {
	t.Parallel()
	withWebOnFiveNodes(t, func(t *testing.T, cluster *fixture.HeartbeatCluster) {
		// Each of the nodes n0 to n4 has one entry of web. Only n4 keeps sending heartbeats.
		cluster.StopHeartbeats("n0", "n1", "n2", "n3")
		cluster.Advance(10 * time.Minute)
		fixture.Equal(t, "partition protection", model.Holds, cluster.ClusterHealth().Brake.Status)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 1, Stale: 4})
		preferred := lookUpPreferred(t, cluster.Server, model.RegistrationFilter{Service: "web"})
		if len(preferred) != 1 || preferred[0].Status != model.EntryRegistered {
			t.Errorf("preferred entries = %+v, want only the fresh one", preferred)
		}

		cluster.ResumeHeartbeats("n0")
		cluster.Advance(15 * time.Second) // a heartbeat is due every 10 s
		wantEntryCounts(t, cluster, entryCounts{Fresh: 2, Stale: 3})

		cluster.ResumeHeartbeats("n1", "n2", "n3")
		cluster.Advance(time.Minute)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 5})

		// A second partition is treated alike, until an operator says that the nodes are really lost.
		cluster.StopHeartbeats("n0", "n1", "n2", "n3")
		cluster.Advance(10 * time.Minute)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 1, Stale: 4})
		_, _, err := cluster.Heartbeats.ReleaseBrake(fixture.Ctx, "they burnt down") // ends the partition protection
		fixture.NoError(t, err)
		cluster.Advance(15 * time.Second)
		wantEntryCounts(t, cluster, entryCounts{Fresh: 1})
	})
}

// withWebOnFiveNodes runs a test in virtual time. The nodes n0 to n4 send heartbeats, and each has a healthy service
// web with an entry.
func withWebOnFiveNodes(t *testing.T, test func(*testing.T, *fixture.HeartbeatCluster)) {
	const nodes = 5
	fixture.WithHeartbeats(t, nodes, func(cluster *fixture.HeartbeatCluster) {
		t := cluster.T
		for _, node := range cluster.Machines {
			name := string(node.ID)
			instance := cluster.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: &name})
			onNode := &fixture.Host{Server: cluster.Server, TheNode: node, TheInstance: instance}
			reportServices(t, onNode)
			web := deployService(t, onNode, serviceWithEntry("web"))
			reportServices(t, onNode, healthy(web))
		}
		cluster.Advance(15 * time.Second)
		test(t, cluster)
	})
}

type entryCounts struct{ Fresh, Stale int }

// wantEntryCounts counts the entries of web by their status.
func wantEntryCounts(t *testing.T, cluster *fixture.HeartbeatCluster, want entryCounts) {
	t.Helper()
	var got entryCounts
	for _, entry := range lookUp(t, cluster.Server, "web") {
		switch entry.Status {
		case model.EntryRegistered:
			got.Fresh++
		case model.EntryStale:
			got.Stale++
		}
	}
	fixture.Equal(t, "entries of web", want, got)
}
