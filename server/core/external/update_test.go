package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A second registration of the same name, address and port is refused. With IfMissing, it returns the first service.
func TestExternal_IsRegisteredOnlyOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		input := tcpCheckedDB(hostA)
		first := register(t, server, input)

		_, _, err := server.RegisterService(fixture.Ctx, input)
		fixture.WantCode(t, err, model.AlreadyExists)

		input.IfMissing = true
		fixture.Equal(t, "id", first.ID, register(t, server, input).ID)
	})
}

// A healthy service stays in the feed while a check that an update has added waits for its first result. Repeating that
// update writes nothing.
func TestUpdate_AnAddedCheckDoesNotWithdrawTheEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		input := tcpCheckedDB(hostA)
		register(t, server, input)
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)

		checks := append(input.Checks, model.Check{Name: "needs-two-runs", Kind: model.TCPCheck, PassAfter: 2})
		update(t, server, model.UpdateServiceInput{ID: "db", Checks: checks})
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA) // the new check has run only once
		time.Sleep(checkInterval + time.Second)
		wantDBEntriesAt(t, server, hostA) // it has passed twice

		headBefore := server.View().Head()
		// ResetEntries asks for the default entry, which the service already has.
		update(t, server, model.UpdateServiceInput{ID: "db", Checks: checks, ResetEntries: true})
		fixture.Equal(t, "last change after a repetition", headBefore, server.View().Head())
	})
}

// The results from the old address say nothing about a new one. So a moved service leaves the feed until its checks
// pass there, which is no problem in itself.
func TestUpdate_ANewAddressIsPublishedOnlyAfterItsChecksPass(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		input := tcpCheckedDB(hostA)
		input.Checks = append(input.Checks, model.Check{Name: "needs-two-runs", Kind: model.TCPCheck, PassAfter: 2})
		register(t, server, input)
		time.Sleep(checkInterval + time.Second)
		wantDBEntriesAt(t, server, hostA)
		hosts.Set(outside.Silent, hostB) // no check passes at the new address yet

		update(t, server, model.UpdateServiceInput{ID: "db", Address: new(hostB)})
		time.Sleep(time.Second)
		wantNoDBEntries(t, server)
		wantNoProblems(t, server)

		hosts.Set(outside.Accepts, hostB)
		time.Sleep(3 * checkInterval) // enough for a timeout and two passing runs
		wantDBEntriesAt(t, server, hostB)
	})
}

// A service that has asked for no entries stays out of the feed through later updates, until ResetEntries restores its
// default entry.
func TestUpdate_KeepsAServiceUnpublishedUntilItsEntriesAreReset(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		register(t, server, tcpCheckedDB(hostA))
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)

		update(t, server, model.UpdateServiceInput{ID: "db", RegisterWhenStable: noEntries()})
		// A later update of other settings does not mention the entries.
		update(t, server, model.UpdateServiceInput{ID: "db", Port: new(dbPort + 1), Checks: []model.Check{}})
		time.Sleep(time.Second)
		wantNoDBEntries(t, server)

		update(t, server, model.UpdateServiceInput{ID: "db", ResetEntries: true})
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)
	})
}
