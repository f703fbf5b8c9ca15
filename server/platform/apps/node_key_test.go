package apps_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The machine of a node whose key was revoked still has its data, which a recovery from backups would give up.
func TestNodeKey_WhyNamesTheRevokedKeyAndNoRecovery(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, cluster *fixture.Cluster) {
		key := giveKeyOfJoining(t, cluster, cluster.Machines[0])
		_, _, err := cluster.Access.RevokeAccessKey(fixture.Ctx, key, model.WarnNodeInUse)
		fixture.NoError(t, err)
		cluster.Lose(0)

		for _, wait := range []time.Duration{0, 5 * time.Minute} { // silent, and then pruned
			cluster.Advance(wait)
			for _, subject := range []string{"n1", "web"} {
				cluster.Has(cluster.Explain(subject), "its key "+string(key)+" (agent) was revoked",
					"muster agent --join TOKEN@HOST", "!muster app recover", "!muster node recover")
			}
		}
	})
}

// If a machine is lost first, and someone then revokes its key, the key is not the cause.
func TestNodeKey_RevokedAfterTheLossLeavesTheRecovery(t *testing.T) {
	t.Parallel()
	fixture.WithData(t, func(t *testing.T, cluster *fixture.Cluster) {
		key := giveKeyOfJoining(t, cluster, cluster.Machines[0])
		cluster.Lose(0)
		cluster.Advance(5 * time.Minute)

		_, _, err := cluster.Access.RevokeAccessKey(fixture.Ctx, key)
		fixture.NoError(t, err)

		cluster.Has(cluster.Explain("web"), "will not return: muster app recover web", "!was revoked")
	})
}

// giveKeyOfJoining gives a simulated node the key that it would have after joining with a token.
func giveKeyOfJoining(t *testing.T, cluster *fixture.Cluster, node *model.Node) model.KeyID {
	t.Helper()
	scope := &model.KeyScope{Nodes: []string{string(node.ID)}}
	key, _ := cluster.MustCreateKey(t, model.CreateAccessKeyInput{Name: "agent", Role: model.NodeAgent, Scope: scope})
	fixture.Commit(t, cluster.Registry, func(v state.View, w *state.Writes) error {
		issued := v.Key(key.ID).Clone()
		issued.NodeUID = node.UID
		w.Key(issued, "its node joined")
		return nil
	})
	return key.ID
}
