package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// By default an external service gets an entry in the feed. If it has none, the server says why.
func TestExternal_SaysWhyItHasNoEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		for _, test := range []struct {
			input       model.RegisterServiceInput
			wantEntries int
			wantReason  string
		}{
			{
				input:       model.RegisterServiceInput{Name: "db", Address: hostA, Port: dbPort},
				wantEntries: 1,
			},
			{
				input:      model.RegisterServiceInput{Name: "db", Address: hostB},
				wantReason: "it has no port",
			},
			{
				input: model.RegisterServiceInput{
					Name:               "db",
					Address:            hostC,
					Port:               dbPort,
					RegisterWhenStable: noEntries(),
				},
				wantReason: "its settings ask for no entry",
			},
			{
				input:      model.RegisterServiceInput{Name: "with.dot", Address: hostD, Port: dbPort},
				wantReason: "its name is not valid in the feed",
			},
			{
				input:      model.RegisterServiceInput{Name: "db", Address: "db.example", Port: dbPort},
				wantReason: "an entry needs an IP address, and its address is a host name",
			},
		} {
			service := register(t, server, test.input)
			time.Sleep(time.Second)

			fixture.Equal(t, "entries at "+test.input.Address, test.wantEntries, len(server.Discovery.ServiceEntries(service)))
			fixture.Equal(t, "reason at "+test.input.Address, test.wantReason, server.Discovery.WhyNoEntry(service))
		}
	})
}

// A service that has failed many times in a row flaps, and is kept out of the feed for a while although it is healthy.
// An update does not end that wait, unless it moves the service to another address.
func TestExternal_ANewAddressEndsTheWaitOfAFlappingService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const failures = 9 // enough for a wait of minutes
		server, _ := openWithSimulatedHosts(t)
		register(t, server, tcpCheckedDB(hostA))         // without another entry of db, the wait would be waived
		flapping := register(t, server, leasedDB(hostB)) // has a TTL check named alive
		for range failures {
			reportAlive(t, server, flapping.ID)
			time.Sleep(time.Second)
			failure := model.ReportCheckInput{ServiceID: flapping.ID, Check: "alive", Status: model.CheckCritical}
			_, err := server.ReportCheck(fixture.Ctx, failure)
			fixture.NoError(t, err)
			time.Sleep(time.Second)
		}

		// After an update of another setting, B is healthy but still waits.
		update(t, server, model.UpdateServiceInput{ID: flapping.ID, RemoveAfter: new(time.Hour)})
		reportAlive(t, server, flapping.ID)
		time.Sleep(10 * time.Second)
		wantDBEntriesAt(t, server, hostA)

		// After a move to C, it is published at once.
		update(t, server, model.UpdateServiceInput{ID: flapping.ID, Address: new(hostC)})
		reportAlive(t, server, flapping.ID)
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA, hostC)
	})
}

// addManualCopyOfEntry registers an entry by hand, which no check ever withdraws.
func addManualCopyOfEntry(t *testing.T, server *fixture.Server, entry *model.Entry) {
	t.Helper()
	_, _, err := server.Discovery.Register(fixture.Ctx, model.RegisterInput{
		Cluster:  entry.Cluster,
		Protocol: entry.Protocol,
		Service:  entry.Service,
		Address:  entry.Address,
		Port:     entry.Port,
	})
	fixture.NoError(t, err)
}

// If someone has also registered the entry of a service by hand, that entry stays during a maintenance of the service.
// The server warns of that.
func TestExternal_WarnsOfAManualEntryThatOutlastsAMaintenance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		dbA := register(t, server, tcpCheckedDB(hostA))
		dbB := register(t, server, tcpCheckedDB(hostB))
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA, hostB)
		addManualCopyOfEntry(t, server, server.Discovery.ServiceEntries(server.Service(dbA.ID))[0])

		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: dbA.ID})
		time.Sleep(time.Second)

		wantDBEntriesAt(t, server, hostA, hostB)
		fixture.Equal(t, "warnings of A", 1, len(warningCodes(server, dbA.ID))) // about the manual entry
		fixture.Equal(t, "warnings of B", 0, len(warningCodes(server, dbB.ID)))
	})
}

// A manual entry also keeps a failed service in the feed. `muster why` then gives the command that removes that entry.
func TestExternal_WhyNamesAManualEntryThatOutlastsAFailure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, hosts := openWithSimulatedHosts(t)
		register(t, server, tcpCheckedDB(hostA))
		time.Sleep(time.Minute)
		wantDBEntriesAt(t, server, hostA)
		addManualCopyOfEntry(t, server, fixture.Entries(t, server, "db")[0])

		hosts.Set(outside.Silent, hostA)
		time.Sleep(time.Minute)

		wantDBEntriesAt(t, server, hostA)
		fixes := server.Insight.WhyCluster(fixture.Ctx).Problems[0].Remedies
		// The arguments are the cluster, the protocol, the name and the address of the entry.
		want := "muster registration remove main tcp db " + hostA + " --port 5432"
		fixture.Equal(t, "command of the last fix", want, fixes[len(fixes)-1].Command)
	})
}

// A caller waits for each commit, and a commit waits for the disk. So a first report stores the health and the entry in
// one commit. A service with StableFor still has to wait for its entry.
func TestExternal_AFirstReportPublishesInItsOwnCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const stableFor = 5 * time.Second
		server, _ := openWithSimulatedHosts(t)
		// Both services have a TTL check, so they are not healthy before their first report.
		immediate := register(t, server, leasedDB(hostA))
		input := leasedDB(hostB)
		input.StableFor = stableFor
		delayed := register(t, server, input)
		time.Sleep(time.Second)
		commitsBefore := server.Stats().Commits

		reportAlive(t, server, immediate.ID)
		time.Sleep(time.Second)
		wantDBEntriesAt(t, server, hostA)
		fixture.Equal(t, "new commits", 1, server.Stats().Commits-commitsBefore)

		reportAlive(t, server, delayed.ID)
		time.Sleep(stableFor - time.Second)
		wantDBEntriesAt(t, server, hostA)
		time.Sleep(3 * time.Second)
		wantDBEntriesAt(t, server, hostA, hostB)
	})
}

// The default entry of a service has the protocol tcp, until an HTTP check of the service's own port shows that it is
// http. Clients look the entry up by its protocol, so it does not change back.
func TestExternal_OnlyAnHTTPCheckOfItsOwnPortChangesTheProtocolOfItsEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const otherPort = 8008
		server, _ := openWithSimulatedHosts(t)
		db := register(t, server, tcpCheckedDB(hostA)) // on dbPort
		// Each step replaces the check of the step before.
		for _, step := range []struct {
			check        model.Check
			wantProtocol string
		}{
			{check: model.Check{Name: "up", Kind: model.HTTPCheck, Port: otherPort}, wantProtocol: "tcp"},
			{check: model.Check{Name: "up", Kind: model.HTTPCheck, Port: dbPort}, wantProtocol: "http"},
			{check: model.Check{Name: "up", Kind: model.TCPCheck}, wantProtocol: "http"},
		} {
			update(t, server, model.UpdateServiceInput{ID: "db", Checks: []model.Check{step.check}})

			fixture.Equal(t, "protocol", step.wantProtocol, server.Service(db.ID).RegisterWhenStable[0].Protocol)
		}
	})
}
