package access_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

func TestNodeKey_RevokingItIsARisk(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	_, token := server.JoinTokenWith(t, model.CreateJoinTokenInput{})
	joined := server.MustJoin(t, token, fixture.NewMachine(t), "n1")
	_, err := server.RegisterJoined(t, joined, nodeInput("n1"))
	fixture.NoError(t, err)
	key := model.PrincipalOf(server.Holder(t, joined.Key)).Key

	_, _, err = server.Access.RevokeAccessKey(fixture.Ctx, key)

	if risks := model.RisksOf(err); len(risks) != 1 || risks[0].Risk != "NODE_IN_USE:n1" {
		t.Fatalf("error = %v, want the risk NODE_IN_USE:n1", err)
	}
	fixture.NoError(t, authenticate(server, joined.Key))

	_, _, err = server.Access.RevokeAccessKey(fixture.Ctx, key, "NODE_IN_USE:n1")

	fixture.NoError(t, err)
	fixture.WantCode(t, authenticate(server, joined.Key), model.Unauthenticated)
}

// Of two NODE keys that were created by hand for one node, only the last needs consent. That is how such a key is
// replaced.
func TestNodeKey_ThatHasASuccessorIsNoRisk(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "n1")
	var keys []model.KeyID
	for _, name := range []string{"old", "new"} {
		scope := &model.KeyScope{Nodes: []string{"n*"}}
		key, text := server.MustCreateKey(t, model.CreateAccessKeyInput{Name: name, Role: model.NodeAgent, Scope: scope})
		fixture.NoError(t, authenticate(server, text))
		keys = append(keys, key.ID)
	}

	_, _, err := server.Access.RevokeAccessKey(fixture.Ctx, keys[0])
	fixture.NoError(t, err)

	_, _, err = server.Access.RevokeAccessKey(fixture.Ctx, keys[1])
	fixture.Equal(t, "the number of risks of the last key", 1, len(model.RisksOf(err)))
}
