package services_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// webServiceIn returns the input that deploys the service web, with port 80, into an instance. It asks for no entry in
// the discovery feed.
func webServiceIn(instance *model.Instance) model.DeployServiceInput {
	return fixture.Web(instance.ID)
}

// publishedWebServiceIn is like webServiceIn, but the service gets an entry in the feed while it is healthy.
func publishedWebServiceIn(instance *model.Instance) model.DeployServiceInput {
	input := webServiceIn(instance)
	input.RegisterWhenStable = []model.RegistrationSpec{
		{Cluster: "prod", Protocol: "http", Annotations: model.Map{"node": "{{ .Node.ID }}"}},
	}
	return input
}

// publishedCacheIn returns the input that registers the service cache, with port 6379, in an instance. The service is
// published as prod/cache while it is healthy.
func publishedCacheIn(instance *model.Instance) model.RegisterServiceInput {
	return model.RegisterServiceInput{
		InstanceID:         instance.ID,
		Name:               "cache",
		Port:               6379,
		RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp"}},
	}
}

// deployService deploys a service as an ADMIN.
func deployService(t *testing.T, server *fixture.Server, input model.DeployServiceInput) *model.Service {
	t.Helper()
	service, _, err := server.Services.DeployService(fixture.Ctx, input)
	fixture.NoError(t, err)
	return service
}

// registerAndPublishAsAgent registers a service with the node's key, reports it as healthy, and waits until it has the
// only entry in the feed.
func registerAndPublishAsAgent(t *testing.T, node *fakeNode, input model.RegisterServiceInput) *model.Service {
	t.Helper()
	service, _, err := node.server.RegisterService(node.asAgent(), input)
	fixture.NoError(t, err)
	node.reportServices(t, service.InstanceID, healthyReport(service))
	wantOnlyEntryInFeed(t, node.server, service.Name)
	return service
}

// updateServiceAsAgent updates a service with the node's key, and lets the server finish what follows from that.
func updateServiceAsAgent(t *testing.T, node *fakeNode, input model.UpdateServiceInput) *model.Service {
	t.Helper()
	service, _, err := node.server.UpdateService(node.asAgent(), input)
	fixture.NoError(t, err)
	synctest.Wait()
	return service
}

// restartServer stops a server, and starts it again from the database in setup.Dir.
func restartServer(t *testing.T, server *fixture.Server, setup fixture.Setup) {
	t.Helper()
	server.Stop()
	*server = *fixture.Open(t, setup)
}

// wantService expects a service to have a status and a health, and returns the service.
func wantService(
	t *testing.T, server *fixture.Server, id model.ServiceID, status model.ServiceStatus, health model.ServiceHealth,
) *model.Service {
	t.Helper()
	service := server.Service(id)
	if service == nil {
		t.Fatalf("service %s does not exist, want it %s", id, status)
	}
	if got := server.Services.ServiceHealth(service); service.Status != status || got != health {
		t.Fatalf("service %s is %s and %s, want %s and %s", id, service.Status, got, status, health)
	}
	return service
}

// anyName makes a lookup return the whole feed.
const anyName = ""

// wantOnlyEntryInFeed gives the feed two seconds of virtual time to follow. It then expects a single entry, with that
// name, and returns it.
func wantOnlyEntryInFeed(t *testing.T, server *fixture.Server, name string) *model.Entry {
	t.Helper()
	entry := fixture.WantEntries(t, server, anyName, 1)[0]
	if !strings.EqualFold(entry.Service, name) {
		t.Fatalf("the entry in the feed is that of %s, want %s", entry.Service, name)
	}
	return entry
}

// wantEmptyFeed gives the feed two seconds of virtual time to follow, and then expects no entry.
func wantEmptyFeed(t *testing.T, server *fixture.Server) {
	t.Helper()
	fixture.WantEntries(t, server, anyName, 0)
}

// waitUntilPublished waits in real time until the feed has an entry with that name.
func waitUntilPublished(t *testing.T, server *fixture.Server, name string) {
	t.Helper()
	fixture.Eventually(t, "the entry of "+name, func() bool { return len(fixture.Entries(t, server, name)) > 0 })
}

// wantConsistentChangeLog expects that the change log has only legal steps, and replays to the present state.
func wantConsistentChangeLog(t *testing.T, server *fixture.Server) {
	t.Helper()
	fixture.CheckLog(t, server)
}
