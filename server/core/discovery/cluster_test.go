package discovery_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// nodeMemoryMB is enough for the apps of any test.
const nodeMemoryMB = 8192

// startClusterWithOneInstance starts a server with the node n1, which runs one instance without services.
func startClusterWithOneInstance(t *testing.T, setup fixture.Setup) *fixture.Host {
	t.Helper()
	return fixture.NewHost(t, setup)
}

// serviceWithEntry returns a service on port 80 that asks for an entry under its name, as soon as it is healthy.
func serviceWithEntry(name string) model.DeployServiceInput {
	return model.DeployServiceInput{
		Name:               name,
		Command:            []string{"httpd"},
		Port:               80,
		RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}},
	}
}

// deployService deploys a service into the instance of a cluster.
func deployService(t *testing.T, cluster *fixture.Host, input model.DeployServiceInput) *model.Service {
	t.Helper()
	input.InstanceID = &cluster.TheInstance.ID
	service, _, err := cluster.Services.DeployService(fixture.Ctx, input)
	fixture.NoError(t, err)
	return service
}

// reportServices has the node report that its instance runs, with exactly these services.
func reportServices(t *testing.T, cluster *fixture.Host, services ...model.ServiceReportInput) {
	t.Helper()
	cluster.ReportStatus(t, model.Running, services...)
}

// healthy returns the report of a service that runs, and is healthy.
func healthy(service *model.Service) model.ServiceReportInput {
	return fixture.ServiceReport(service, model.ServiceRunning, model.HealthOK)
}

// unhealthy returns the report of a service that runs, but is not healthy.
func unhealthy(service *model.Service) model.ServiceReportInput {
	return fixture.ServiceReport(service, model.ServiceRunning, model.HealthBad)
}

// failed returns the report of a service whose process has failed.
func failed(service *model.Service) model.ServiceReportInput {
	return fixture.ServiceReport(service, model.ServiceFailed, model.HealthBad)
}

// lookUp returns the present entries of a service name, own and foreign.
func lookUp(t *testing.T, server *fixture.Server, service string) []*model.Entry {
	t.Helper()
	return fixture.Entries(t, server, service)
}

// lookUpPreferred returns the entries that a client should use: the fresh ones with the best priority.
func lookUpPreferred(t *testing.T, server *fixture.Server, filter model.RegistrationFilter) []*model.Entry {
	t.Helper()
	const onlyPreferred = true
	found, err := server.Discovery.Registrations(filter, onlyPreferred)
	fixture.NoError(t, err)
	return found.Entries
}

// allPriorities is the argument of Registrations that asks for all entries, and not only for the preferred ones.
const allPriorities = false

// awaitPublishing gives the server two seconds of virtual time to update its entries and the feed.
func awaitPublishing() {
	synctest.Sleep(2 * time.Second)
}

// wantOneEntry awaits the publishing, and returns the entry of a service name, which must have exactly one.
func wantOneEntry(t *testing.T, server *fixture.Server, service string) *model.Entry {
	t.Helper()
	awaitPublishing()
	entries := lookUp(t, server, service)
	if len(entries) != 1 {
		t.Fatalf("entries of %s = %+v, want one", service, entries)
	}
	return entries[0]
}

// wantNoEntry awaits the publishing, and expects that a service name has no entry.
func wantNoEntry(t *testing.T, server *fixture.Server, service string) {
	t.Helper()
	awaitPublishing()
	if entries := lookUp(t, server, service); len(entries) != 0 {
		t.Fatalf("entries of %s = %+v, want none", service, entries)
	}
}

func addressesOf(entries []*model.Entry) (addresses []string) {
	for _, entry := range entries {
		addresses = append(addresses, entry.Address)
	}
	return addresses
}

// wantInvalidField expects the error INVALID for a field of the input.
func wantInvalidField(t *testing.T, err error, field string) {
	t.Helper()
	fixture.WantField(t, err, field)
}

// wantConsistentChangeLog expects that the change log has only legal steps, and replays to the present state.
func wantConsistentChangeLog(t *testing.T, server *fixture.Server) {
	t.Helper()
	fixture.CheckLog(t, server)
}
