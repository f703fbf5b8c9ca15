package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// replacingDBWithRole returns the registration of a lease on hostA that replaces an earlier one. Its entry in the
// cluster main has the annotation role.
func replacingDBWithRole(role string) model.RegisterServiceInput {
	input := leasedDB(hostA)
	input.Replace = true
	input.RegisterWhenStable = []model.RegistrationSpec{
		{Cluster: "main", Protocol: "tcp", Annotations: model.Map{"role": role}},
	}
	return input
}

// A registration with Replace gives the existing service exactly the new settings, and keeps its id and its health.
// Repeating it writes nothing. It can't be combined with IfMissing, which would keep the old settings.
func TestReplace_AppliesTheSettingsAndKeepsTheResults(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		owner := newRegistrarOfDB(t, server, "owner")
		// The registration has Replace, a RemoveAfter of a minute, and an entry with the annotation role.
		original := registerAs(t, server, owner, replacingDBWithRole("primary"))
		reportAliveAs(t, server, owner, "db")

		// The replacement has another role, and no RemoveAfter.
		input := replacingDBWithRole("replica")
		input.RemoveAfter = 0
		replaced := registerAs(t, server, owner, input)

		fixture.Equal(t, "id", original.ID, replaced.ID)
		fixture.Equal(t, "health", model.HealthOK, replaced.Health)
		fixture.Equal(t, "RemoveAfter", 0, replaced.RemoveAfter)
		fixture.Equal(t, "role in the feed", "replica", fixture.Entries(t, server, "db")[0].Annotations["role"])

		repeated := registerAs(t, server, owner, input)
		fixture.Equal(t, "revision after a repetition", replaced.Revision, repeated.Revision)

		input.IfMissing = true
		_, _, err := server.RegisterService(owner, input)
		fixture.WantCode(t, err, model.Invalid)
	})
}

// Programs repeat a registration with Replace every few seconds, so the audit has only those that change something.
// Any other request that changes nothing is still audited.
func TestReplace_AnUnchangedOneIsNotAudited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		caller := model.WithPrincipal(fixture.Ctx, model.Principal{Name: "ci", Role: model.Admin, Action: "registerService"})
		wantAudited := func(after string, want int) {
			t.Helper()
			audit, err := server.Audit(fixture.Ctx, nil, model.PageInput{})
			fixture.NoError(t, err)
			fixture.Equal(t, "entries of the audit after "+after, want, len(audit.Edges))
		}

		registerAs(t, server, caller, replacingDBWithRole("primary"))
		registerAs(t, server, caller, replacingDBWithRole("primary"))
		wantAudited("a repetition", 1)

		registerAs(t, server, caller, replacingDBWithRole("replica"))
		wantAudited("a change", 2)

		ifMissing := leasedDB(hostA)
		ifMissing.IfMissing = true
		registerAs(t, server, caller, ifMissing)
		wantAudited("another request without effect", 3)
	})
}

// After a rotation of keys, the new REGISTRAR key can take over a service: once the old key is revoked, and if its own
// scope covers the service. The old key's reports then no longer count. An ADMIN's service is never taken over.
func TestReplace_TakesOverOnlyFromARevokedRegistrar(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		oldKey, newKey := newRegistrarOfDB(t, server, "old"), newRegistrarOfDB(t, server, "new")
		keyForOtherCluster := newCaller(t, server, model.CreateAccessKeyInput{
			Name:  "only-test",
			Role:  model.Registrar,
			Scope: &model.KeyScope{Services: []string{"db"}, Clusters: []string{"test"}},
		})
		input := replacingDBWithRole("primary") // has Replace, and an entry in the cluster main
		db := registerAs(t, server, oldKey, input)
		reportAliveAs(t, server, oldKey, "db")

		// The old key is still valid.
		_, _, err := server.RegisterService(newKey, input)
		fixture.WantCode(t, err, model.Forbidden)

		// The old key is revoked, but a key whose scope lacks the cluster main still cannot take over.
		_, _, err = server.Access.RevokeAccessKey(fixture.Ctx, "old")
		fixture.NoError(t, err)
		inOtherCluster := input
		inOtherCluster.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "test", Protocol: "tcp"}}
		_, _, err = server.RegisterService(keyForOtherCluster, inOtherCluster)
		fixture.WantCode(t, err, model.Forbidden)

		// The new key takes over. The service has no entry until that key has reported.
		registerAs(t, server, newKey, input)
		time.Sleep(5 * time.Second)
		wantNoDBEntries(t, server)
		reportAliveAs(t, server, newKey, db.ID)
		wantDBEntriesAt(t, server, hostA)

		// An ADMIN registers a service, and the new key tries to replace it.
		ofAdmin := input
		ofAdmin.Port++ // makes it another service
		register(t, server, ofAdmin)
		_, _, err = server.RegisterService(newKey, ofAdmin)
		fixture.WantCode(t, err, model.Forbidden)
	})
}
