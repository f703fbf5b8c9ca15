package access_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A join token for a server admits one server, which may repeat its request, and no agent. A token for agents admits no
// server, and a revoked token is refused.
func TestServerToken_AdmitsOneServerAndNoAgent(t *testing.T) {
	w := fixture.Open(t, fixture.Setup{})
	_, forAgents := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	fixture.WantText(t, w.Access.UseServerToken(w.Holder(t, forAgents), "s2", "second"), "is for agents")

	token, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{Server: true})
	fixture.WantText(t, fixture.ErrOf(w.TryJoin(text, fixture.NewMachine(t), "n1")), "is for a server")
	server := w.Holder(t, text)
	for range 2 { // its answer may get lost
		fixture.NoError(t, w.Access.UseServerToken(server, "s2", "second"))
	}
	fixture.WantText(t, w.Access.UseServerToken(server, "s3", "third"), "has been used by")
	fixture.NoError(t, fixture.ErrOf3(w.Access.RevokeJoinToken(fixture.Ctx, token.ID)))
	fixture.WantCode(t, w.Access.CheckServerToken(server, "second"), model.Unauthenticated)
}

// A limited key can't create a join token for a server, and no token can carry a grant that is not for nodes. A
// truncated token is refused.
func TestJoinToken_GivesNoMoreThanANodeMayHave(t *testing.T) {
	w := fixture.Open(t, fixture.Setup{})
	limited := model.Principal{Role: model.Operator, Scope: model.KeyScope{Nodes: []string{"n1"}}}
	_, _, _, err := w.Access.CreateJoinToken(model.WithPrincipal(fixture.Ctx, limited), model.CreateJoinTokenInput{Server: true})
	fixture.WantCode(t, err, model.Forbidden)
	_, _, _, err = w.Access.CreateJoinToken(fixture.Ctx, model.CreateJoinTokenInput{Grants: []string{"path=/srv"}})
	fixture.WantText(t, err, "is not for nodes")
	_, text := w.JoinTokenWith(t, model.CreateJoinTokenInput{})
	fixture.WantCode(t, fixture.ErrOf(w.Access.Authenticate(text[:len(text)-5], "")), model.Unauthenticated)
}
