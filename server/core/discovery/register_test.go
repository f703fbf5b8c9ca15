package discovery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An entry that was added by hand stays until it is deregistered, also across a restart of the server. Adding it again
// commits nothing.
func TestRegister_AddsAnEntryUntilItIsDeregistered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir(), Feed: &fixture.Feed{}}
		server := fixture.Open(t, setup)
		db := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7"}
		db.Port = new(5432)

		entry, _, err := server.Discovery.Register(fixture.Ctx, db)
		fixture.NoError(t, err)
		fixture.Equal(t, "priority", model.DefaultPriority, entry.Priority)

		revisionBefore := server.Insight.ServerInfo().Revision
		_, _, err = server.Discovery.Register(fixture.Ctx, db)
		fixture.NoError(t, err)
		fixture.Equal(t, "revision after the repetition", revisionBefore, server.Insight.ServerInfo().Revision)

		server.Stop()
		server = fixture.Open(t, setup)
		wantOneEntry(t, server, "db")

		_, _, err = server.Discovery.Deregister(fixture.Ctx, deregistrationOf(db))
		fixture.NoError(t, err)
		wantNoEntry(t, server, "db")
		wantConsistentChangeLog(t, server)
	})
}

// An entry that was added by hand does not depend on the heartbeats of a node, so even a very short TTL is not raised.
func TestRegister_KeepsAShortTTL(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	db := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7"}
	db.TTL = new(time.Second)

	entry, _, err := server.Discovery.Register(fixture.Ctx, db)

	fixture.NoError(t, err)
	fixture.Equal(t, "TTL", new(time.Second), entry.TTL)
}

// A key that is limited to some service names can't remove the entries of others.
func TestDeregister_RefusesAServiceOutsideTheScopeOfTheKey(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	db := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.7"}
	db.Port = new(5432)
	_, _, err := server.Discovery.Register(fixture.Ctx, db)
	fixture.NoError(t, err)
	onlyWeb := model.Principal{Name: "ci", Role: model.Registrar, Scope: model.KeyScope{Services: []string{"web*"}}}

	_, _, err = server.Discovery.Deregister(model.WithPrincipal(t.Context(), onlyWeb), deregistrationOf(db))

	fixture.WantCode(t, err, model.Forbidden)
}

// deregistrationOf returns the input that removes what another has added.
func deregistrationOf(added model.RegisterInput) model.DeregisterInput {
	return model.DeregisterInput{
		Cluster:  added.Cluster,
		Protocol: added.Protocol,
		Service:  added.Service,
		Address:  added.Address,
		Port:     added.Port,
	}
}
