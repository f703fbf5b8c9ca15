package external_test

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The addresses of simulated hosts. A host accepts connections until a test says otherwise, and no check leaves the
// process.
const (
	hostA = "198.51.100.1"
	hostB = "198.51.100.2"
	hostC = "198.51.100.3"
	hostD = "198.51.100.4"
	hostE = "198.51.100.5"
	hostF = "198.51.100.6"
)

// hostAddress returns the address of a simulated host, for tests that need many. Number 1 is hostA.
func hostAddress(number int) string { return fixture.HostAt(number) }

const (
	dbPort = 5432

	// The default timing of a check.
	checkInterval = model.DefaultCheckInterval
	checkTimeout  = model.DefaultCheckTimeout

	// The timing of a service from leasedDB.
	leaseTTL         = 30 * time.Second
	leaseRemoveAfter = time.Minute
)

// dbWithCheck returns the input that registers the external service db with one check, which is named c by default.
// The service is in the discovery feed while it is healthy.
func dbWithCheck(address string, check model.Check) model.RegisterServiceInput {
	check.Name = cmp.Or(check.Name, "c")
	return model.RegisterServiceInput{Name: "db", Address: address, Port: dbPort, Checks: []model.Check{check}}
}

// tcpCheckedDB returns the service db, to which the server connects once in each checkInterval.
func tcpCheckedDB(address string) model.RegisterServiceInput {
	return dbWithCheck(address, model.Check{Name: "tcp", Kind: model.TCPCheck})
}

// leasedDB returns the service db with a TTL check. It fails leaseTTL after its last report, and is removed when it has
// failed for leaseRemoveAfter.
func leasedDB(address string) model.RegisterServiceInput {
	input := dbWithCheck(address, model.Check{Name: "alive", Kind: model.TTLCheck, Interval: leaseTTL})
	input.RemoveAfter = leaseRemoveAfter
	return input
}

// noEntries keeps a service out of the feed. A nil list would ask for the default entry.
func noEntries() []model.RegistrationSpec { return []model.RegistrationSpec{} }

// setupWithSimulatedHosts returns the setup of a server without nodes, and the hosts that its checks reach.
func setupWithSimulatedHosts(t *testing.T) (fixture.Setup, *outside.Hosts) {
	hosts := &outside.Hosts{}
	return fixture.Setup{Dir: t.TempDir(), Opened: fixture.CheckingHosts(hosts)}, hosts
}

// openWithSimulatedHosts starts a server without nodes, and returns it with the hosts that its checks reach.
func openWithSimulatedHosts(t *testing.T) (*fixture.Server, *outside.Hosts) {
	t.Helper()
	setup, hosts := setupWithSimulatedHosts(t)
	return fixture.Open(t, setup), hosts
}

// restartAfterDowntime stops a server, waits, and starts it again from the database in setup.Dir.
func restartAfterDowntime(t *testing.T, server *fixture.Server, setup fixture.Setup, downtime time.Duration) {
	t.Helper()
	server.Stop()
	time.Sleep(downtime)
	*server = *fixture.Open(t, setup)
}

// joinNode registers a small node, whose agent has no features.
func joinNode(t *testing.T, server *fixture.Server, id string) *model.Node {
	t.Helper()
	const cpus, memoryMB = 1, 1024
	return server.Join(t, id, cpus, memoryMB)
}

// newCaller creates an access key, and returns the context of a request with that key. fixture.Ctx is that of an ADMIN.
func newCaller(t *testing.T, server *fixture.Server, key model.CreateAccessKeyInput) context.Context {
	t.Helper()
	_, text := server.MustCreateKey(t, key)
	return server.Holder(t, text)
}

// newRegistrarOfDB returns a caller with a new REGISTRAR key, which may register only services named db.
func newRegistrarOfDB(t *testing.T, server *fixture.Server, keyName string) context.Context {
	t.Helper()
	scope := &model.KeyScope{Services: []string{"db"}}
	return newCaller(t, server, model.CreateAccessKeyInput{Name: keyName, Role: model.Registrar, Scope: scope})
}

// register registers a service as an ADMIN.
func register(t *testing.T, server *fixture.Server, input model.RegisterServiceInput) *model.Service {
	t.Helper()
	return registerAs(t, server, fixture.Ctx, input)
}

func registerAs(
	t *testing.T, server *fixture.Server, caller context.Context, input model.RegisterServiceInput,
) *model.Service {
	t.Helper()
	service, _, err := server.RegisterService(caller, input)
	fixture.NoError(t, err)
	return service
}

// update updates a service as an ADMIN.
func update(t *testing.T, server *fixture.Server, input model.UpdateServiceInput) {
	t.Helper()
	updateAs(t, server, fixture.Ctx, input)
}

func updateAs(t *testing.T, server *fixture.Server, caller context.Context, input model.UpdateServiceInput) {
	t.Helper()
	_, _, err := server.UpdateService(caller, input)
	fixture.NoError(t, err)
}

// aliveReport reports OK to the TTL check named alive.
func aliveReport(id model.ServiceID) model.ReportCheckInput {
	return model.ReportCheckInput{ServiceID: id, Check: "alive", Status: model.CheckOK}
}

// reportAlive reports OK to the TTL check named alive, as an ADMIN.
func reportAlive(t *testing.T, server *fixture.Server, id model.ServiceID) {
	t.Helper()
	reportAliveAs(t, server, fixture.Ctx, id)
}

func reportAliveAs(t *testing.T, server *fixture.Server, caller context.Context, id model.ServiceID) {
	t.Helper()
	_, err := server.ReportCheck(caller, aliveReport(id))
	fixture.NoError(t, err)
}

// setMaintenance begins or ends a maintenance as an ADMIN.
func setMaintenance(
	t *testing.T, server *fixture.Server, input model.SetMaintenanceInput,
) *model.SetMaintenancePayload {
	t.Helper()
	return fixture.Maintain(t, server, input)
}

// httpAnswer returns an HTTP response without a body.
func httpAnswer(status string, headers ...string) string {
	lines := append([]string{"HTTP/1.1 " + status, "Content-Length: 0"}, headers...)
	return strings.Join(lines, "\r\n") + "\r\n\r\n"
}

func wantHealth(t *testing.T, server *fixture.Server, id model.ServiceID, want model.ServiceHealth) {
	t.Helper()
	fixture.Equal(t, "health of "+string(id), want, server.Service(id).Health)
}

// wantDBEntriesAt expects that the feed has exactly these addresses for the name db, and that none is STALE.
func wantDBEntriesAt(t *testing.T, server *fixture.Server, addresses ...string) {
	t.Helper()
	var got []string
	for _, entry := range fixture.Entries(t, server, "db") {
		got = append(got, entry.Address)
		if entry.Status == model.EntryStale {
			t.Errorf("the entry at %s is STALE", entry.Address)
		}
	}
	fixture.Equal(t, "addresses of db in the feed", addresses, got)
}

func wantNoDBEntries(t *testing.T, server *fixture.Server) {
	t.Helper()
	wantDBEntriesAt(t, server)
}

// wantProblems compares the codes of the problems that `muster why` lists for the cluster.
func wantProblems(t *testing.T, server *fixture.Server, codes ...string) {
	t.Helper()
	var got []string
	for _, problem := range server.Insight.WhyCluster(fixture.Ctx).Problems {
		got = append(got, problem.Code)
	}
	fixture.Equal(t, "problems", codes, got)
}

func wantNoProblems(t *testing.T, server *fixture.Server) {
	t.Helper()
	wantProblems(t, server)
}

func wantContains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("want %q in: %s", part, text)
	}
}

// firstCheckResult returns what the API shows for the first check of a service.
func firstCheckResult(server *fixture.Server, id model.ServiceID) model.CheckResult {
	return server.Services.CheckResultsThen(server.Service(id))[0]
}

// warningCodes returns the codes of the warnings about the settings of a service.
func warningCodes(server *fixture.Server, id model.ServiceID) (codes []string) {
	for _, warning := range server.Insight.ServiceWarnings(fixture.Ctx, server.Service(id)) {
		codes = append(codes, warning.Code)
	}
	return codes
}
