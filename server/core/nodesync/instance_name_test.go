package nodesync_test

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// unknownAddr is the address of a machine that the server has not launched.
const unknownAddr = "10.213.9.9"

// A node may report a machine (container) that the server has not launched, which becomes an UNKNOWN instance. The
// server can't verify that report. So the instance and its services get a name in the cluster's DNS only while nothing
// known has that name.
func TestUnknownMachine_GetsOnlyFreeDNSNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		known := launchRunningInstance(t, node)
		knownWeb := deployService(t, server, serviceSpec{Name: "web", Instance: known})
		dns := followDirectory(t, node) // the DNS that n1 serves to its instances

		joinNodeWithUnknownMachine(t, server, unknownMachine{
			Name:     known.Name,
			Addr:     unknownAddr,
			Services: []model.ServiceID{"web", "cache"},
		})
		fixture.Equal(t, "the name of both instances", []string{known.Addr}, dns.resolve(t, known.Name))
		fixture.Equal(t, "web, which both have", []string{known.Addr}, dns.resolve(t, "web"))
		fixture.Equal(t, "cache, which is free", []string{unknownAddr}, dns.resolve(t, "cache"))

		// The known instance gives up web, and gets a service cache.
		_, _, err := server.RemoveService(fixture.Ctx, knownWeb.ID)
		fixture.NoError(t, err)
		node.sendReport(t, instanceReport{ID: known.ID, Status: model.Running, Services: nil}) // confirms the removal
		deployService(t, server, serviceSpec{Name: "cache", Instance: known})
		fixture.Equal(t, "web, which is now free", []string{unknownAddr}, dns.resolve(t, "web"))
		fixture.Equal(t, "cache, which both now have", []string{known.Addr}, dns.resolve(t, "cache"))
	})
}

// A name with a dot could hide a public domain. The service of a machine (container) that the server has not launched
// gets such a name only after an operator has adopted the machine.
func TestUnknownMachine_GetsANameWithADotOnlyAfterItsAdoption(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		launchRunningInstance(t, node)  // dns.resolve asks on behalf of this instance
		dns := followDirectory(t, node) // the DNS that n1 serves to its instances

		unknown := joinNodeWithUnknownMachine(t, server, unknownMachine{
			Name:     "other",
			Addr:     unknownAddr,
			Services: []model.ServiceID{"pay.example"},
		})
		fixture.Equal(t, "before the adoption", nil, dns.resolve(t, "pay.example"))

		_, _, err := server.Fleet.AdoptInstance(fixture.Ctx, unknown.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "after the adoption", []string{unknownAddr}, dns.resolve(t, "pay.example"))
	})
}

// Nodes filter traffic by the instance that owns an address. If another node reports a machine (container) that the
// server has not launched, that machine can't take the address of a known instance.
func TestUnknownMachine_DoesNotTakeAKnownAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, firstRegistration("n1"))
		known := launchRunningInstance(t, node)
		directory := followDirectory(t, node) // n1's copy of the cluster's addresses

		joinNodeWithUnknownMachine(t, server, unknownMachine{Name: "other", Addr: known.Addr})

		fixture.Equal(t, "owner of the address", known.ID, directory.ownerOf(t, known.Addr))
	})
}

// After a restore, a service in a machine (container) that the server does not know may be the successor of a known
// one. It gets the DNS name of the known service once that no longer runs. Being unhealthy is not enough.
func TestUnknownMachine_TakesTheNameOfAnEndedServiceAfterARestore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir()}
		server := fixture.Open(t, setup)
		node := joinNode(t, server, firstRegistration("n1"))
		known := launchRunningInstance(t, node)
		knownWeb := deployService(t, server, serviceSpec{Name: "web", Instance: known})
		// The server restarts as a restored one.
		server.Stop()
		fixture.NoError(t, store.BeginEpoch(fixture.Ctx, setup.Dir, "restored")) // as the command to restore does
		server = fixture.Open(t, setup)
		node.server = server

		unhealthy := []model.ServiceReportInput{fixture.ServiceReport(knownWeb, model.ServiceRunning, model.HealthBad)}
		node.sendReport(t, instanceReport{ID: known.ID, Status: model.Running, Services: unhealthy})
		dns := followDirectory(t, node) // the DNS that n1 serves to its instances
		joinNodeWithUnknownMachine(t, server, unknownMachine{
			Name:     "newer",
			Addr:     unknownAddr,
			Services: []model.ServiceID{"web"},
		})
		fixture.Equal(t, "web, while the known service runs", []string{known.Addr}, dns.resolve(t, "web"))

		failed := []model.ServiceReportInput{fixture.ServiceReport(knownWeb, model.ServiceFailed, model.HealthBad)}
		node.sendReport(t, instanceReport{ID: known.ID, Status: model.Running, Services: failed})
		fixture.Equal(t, "web, after the known service has failed", []string{unknownAddr}, dns.resolve(t, "web"))
	})
}

// unknownMachine is a running machine, with healthy services, that the server has never assigned.
type unknownMachine struct {
	Name, Addr string
	Services   []model.ServiceID // their ids are also their names
}

// joinNodeWithUnknownMachine registers a further node, and returns the UNKNOWN instance for its machine.
func joinNodeWithUnknownMachine(t *testing.T, server *fixture.Server, machine unknownMachine) *model.Instance {
	t.Helper()
	report := instanceReport{
		Machine: "unit-1",
		ID:      "unit",
		Name:    machine.Name,
		Addr:    machine.Addr,
		Status:  model.Running,
	}
	for _, id := range machine.Services {
		healthy := fixture.ServiceReport(&model.Service{ID: id}, model.ServiceRunning, model.HealthOK)
		report.Services = append(report.Services, healthy)
	}
	registration := firstRegistration("newcomer")
	registration.Instances = []instanceReport{report}
	joinNode(t, server, registration)
	instance := unknownInstancesByMachine(server)[report.Machine]
	if instance == nil {
		t.Fatal("the machine has not become an UNKNOWN instance")
	}
	return instance
}

// nodeDirectory is a node's copy of the names and addresses in the cluster, from which it answers DNS queries.
type nodeDirectory struct {
	server   *fixture.Server
	received *fixture.NodeCopy
}

// followDirectory has a node receive the directory until the test ends.
func followDirectory(t *testing.T, node *fakeNode) nodeDirectory {
	const knownVersion = ""
	return nodeDirectory{server: node.server, received: fixture.FollowAsNode(t, node.server, node.Node, knownVersion)}
}

// resolve waits for pending updates, and returns the addresses that the first instance gets for a name.
func (d nodeDirectory) resolve(t *testing.T, name string) (addresses []string) {
	t.Helper()
	fixture.SettleDirectory(t, d.server)
	for _, address := range d.received.Lookup(d.received.Member("i-1"), name).Addresses {
		addresses = append(addresses, address.String())
	}
	return addresses
}

// ownerOf waits for pending updates, and returns the instance at an address.
func (d nodeDirectory) ownerOf(t *testing.T, address string) model.InstanceID {
	t.Helper()
	fixture.SettleDirectory(t, d.server)
	return model.InstanceID(d.received.MemberAt(netip.MustParseAddr(address)).ID)
}
