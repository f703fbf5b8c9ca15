package services_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The agent of a node can register services in its own instances. The grants of its key say which names it may publish.

// foreignAddress belongs neither to the node nor to its instances.
const foreignAddress = "192.0.2.99"

// changeGrants adds grants to the node's key or removes them, as an ADMIN.
func changeGrants(t *testing.T, node *fakeNode, change model.GrantAccessKeyInput) {
	t.Helper()
	change.ID = string(node.key.Key)
	_, _, err := node.server.Access.GrantAccessKey(fixture.Ctx, change)
	fixture.NoError(t, err)
}

// wantWithdrawnBecause expects an empty feed, and a text among the reasons why a service has no entry.
func wantWithdrawnBecause(t *testing.T, server *fixture.Server, service *model.Service, reason string) {
	t.Helper()
	wantEmptyFeed(t, server)
	if got := strings.Join(server.Discovery.EntryProblems(service), "; "); !strings.Contains(got, reason) {
		t.Errorf("the entry is withdrawn because %q, want %q", got, reason)
	}
}

// A service that a node has registered with its own key is published in the discovery feed with the address of its
// instance, until the node removes it. Unlike its instance, it gets no name in the cluster's DNS.
func TestNodeService_IsPublishedUntilItsNodeRemovesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)

		cache := registerAndPublishAsAgent(t, node, publishedCacheIn(instance))
		fixture.Equal(t, "address of the entry", instance.Addr, fixture.Entries(t, server, "cache")[0].Address)
		const noKnownVersion = ""
		dnsOfNode := fixture.FollowAsNode(t, server, node.Node, noKnownVersion)
		fixture.Equal(t, "the instance is in DNS", true, dnsOfNode.Lookup(nil, string(instance.ID)).Found)
		fixture.Equal(t, "the service is in DNS", false, dnsOfNode.Lookup(nil, "cache").Found)

		_, _, err := server.RemoveService(node.asAgent(), cache.ID)
		fixture.NoError(t, err)
		wantEmptyFeed(t, server)
		node.reportRunningWithoutServices(t, instance.ID) // confirms the removal
		wantService(t, server, cache.ID, model.ServiceRemoved, model.HealthUnknown)
	})
}

// A node must not draw the traffic of others. It may publish only granted names that no app has, and only with its own
// address or that of its instance. The grant "feed=CLUSTER/SERVICE" on its key allows one name in the discovery feed.
func TestNodeService_RefusesForeignNamesAndAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}, Extension: fixture.FakeOwners()})
		node := joinNodeWithGrants(t, server, "feed=prod/cache", "feed=Main/WEB")
		instance := launchRunningInstance(t, node)
		otherNode := joinNode(t, server, "n2")
		otherInstance := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: new("n2")})
		server.AddOwner(t, "web") // owns main/web, in any case of letters

		// Each case adds one forbidden entry to a registration that is otherwise allowed. An entry without a Service
		// has the name of the registered service, cache.
		for name, entry := range map[string]model.RegistrationSpec{
			"a service without a grant":       {Cluster: "prod", Service: "db"},
			"a cluster without a grant":       {Cluster: "test"},
			"a granted name that an app has":  {Cluster: "Main", Service: "WEB"},
			"a foreign address":               {Cluster: "prod", Address: foreignAddress},
			"the address of another node":     {Cluster: "prod", Address: otherNode.Addr},
			"the address of another instance": {Cluster: "prod", Address: otherInstance.Addr},
			"a template for another address":  {Cluster: "prod", Address: "{{ .Node.Addr }}0"},
		} {
			entry.Protocol = "http"
			input := publishedCacheIn(instance)
			input.RegisterWhenStable = append(input.RegisterWhenStable, entry)
			_, _, err := server.RegisterService(node.asAgent(), input)
			fixture.Equal(t, "an entry with "+name, model.Forbidden, model.CodeOf(err))
		}

		input := publishedCacheIn(instance)
		input.Publish = &model.Published{Protocol: model.TCP, Address: foreignAddress}
		_, _, err := server.RegisterService(node.asAgent(), input)
		fixture.Equal(t, "a node port on a foreign address", model.Forbidden, model.CodeOf(err))

		_, _, err = server.RegisterService(node.asAgent(), model.RegisterServiceInput{InstanceID: instance.ID, Name: "web"})
		fixture.Equal(t, "a service with the name of an app", model.Forbidden, model.CodeOf(err))
	})
}

// A node's key reaches only the instances of that node, and only the services that the node has registered in them.
func TestNodeService_RefusesForeignInstancesAndServices(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
	node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
	instance := launchRunningInstance(t, node)
	otherNode := joinNode(t, server, "n2")
	otherInstance := server.Launch(t, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", NodeID: new("n2")})
	input := publishedCacheIn(instance)
	input.Checks = []model.Check{{Name: "alive", Kind: model.TTLCheck}}
	ofOperator, _, err := server.RegisterService(fixture.Ctx, input)
	fixture.NoError(t, err)

	// The node can't register a service in the instance of another node.
	inOtherInstance := model.RegisterServiceInput{InstanceID: otherInstance.ID, Name: "cache"}
	_, _, err = server.RegisterService(node.asAgent(), inOtherInstance)
	fixture.WantCode(t, err, model.NotFound)

	// In its own instance, the node can neither remove an operator's service nor report a check of it.
	_, _, err = server.RemoveService(node.asAgent(), ofOperator.ID)
	fixture.WantCode(t, err, model.Forbidden)

	result := model.ReportCheckInput{ServiceID: ofOperator.ID, Check: "alive", Status: model.CheckOK}
	_, err = server.ReportCheck(node.asAgent(), result)
	fixture.WantCode(t, err, model.Forbidden)

	// A key is bound to a node's uid. With the right name, n1, but the uid of another node, it is refused.
	node.key.NodeUID = otherNode.UID
	_, _, err = server.RegisterService(node.asAgent(), model.RegisterServiceInput{InstanceID: instance.ID, Name: "late"})
	fixture.WantCode(t, err, model.Forbidden)
}

// The entry of a node's service stays in the feed only while the node's key is valid and has the grant. The grant
// "feed=prod/cache" lets a key publish the service cache in the cluster prod.
func TestNodeService_IsPublishedOnlyWhileItsKeyHasTheGrant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache", "feed=prod/other")
		instance := launchRunningInstance(t, node)
		cache := registerAndPublishAsAgent(t, node, publishedCacheIn(instance))

		// Without the grant, the entry is withdrawn, and no new service can ask for it. The key itself stays valid.
		changeGrants(t, node, model.GrantAccessKeyInput{Remove: []string{"feed=prod/cache"}})
		wantWithdrawnBecause(t, server, cache, "may not publish prod/cache")
		fixture.Equal(t, "the agent stays connected", true, server.Access.Admitted(node.key))
		_, _, err := server.RegisterService(node.asAgent(), model.RegisterServiceInput{
			InstanceID:         instance.ID,
			Name:               "second-cache",
			Port:               6380,
			RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp", Service: "cache"}},
		})
		fixture.WantCode(t, err, model.Forbidden)

		// The key of a node can't be granted a domain.
		domainGrant := model.GrantAccessKeyInput{ID: string(node.key.Key), Add: []string{"host=shop.example"}}
		_, _, err = server.Access.GrantAccessKey(fixture.Ctx, domainGrant)
		fixture.WantCode(t, err, model.Invalid)

		// The entry returns with the grant, and is withdrawn again when the key is revoked.
		changeGrants(t, node, model.GrantAccessKeyInput{Add: []string{"feed=prod/cache"}})
		wantOnlyEntryInFeed(t, server, "cache")

		_, _, err = server.Access.RevokeAccessKey(fixture.Ctx, node.key.Key, model.WarnNodeInUse)
		fixture.NoError(t, err)
		wantWithdrawnBecause(t, server, cache, "no longer valid")
	})
}

// A node may use a key that an operator has made, in place of the key from its join. That key needs its own grant to
// publish a service in the discovery feed, and its entries are withdrawn when it expires.
func TestNodeService_NeedsAGrantAndIsWithdrawnWhenItsKeyExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keyLifetime = 10 * time.Second
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // a grant only for the key from the join
		instance := launchRunningInstance(t, node)
		_, keyWithoutGrants := server.MustCreateKey(t, model.CreateAccessKeyInput{
			Name:      "short-lived",
			Role:      model.NodeAgent,
			Scope:     &model.KeyScope{Nodes: []string{"n*"}},
			ExpiresAt: new(time.Now().Add(keyLifetime)),
		})
		node.useKey(t, keyWithoutGrants)

		_, _, err := server.RegisterService(node.asAgent(), publishedCacheIn(instance))
		fixture.WantCode(t, err, model.Forbidden)

		changeGrants(t, node, model.GrantAccessKeyInput{Add: []string{"feed=prod/cache"}})
		cache := registerAndPublishAsAgent(t, node, publishedCacheIn(instance))

		time.Sleep(keyLifetime)
		wantWithdrawnBecause(t, server, cache, "no longer valid")
	})
}

// A node port is published with the node's address, and an agent can claim any address. So the server publishes only
// the address that the agent's request came from, or one that an ADMIN has granted.
func TestNodeService_IsNotPublishedAtAnAddressThatItsNodeOnlyClaims(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		input := publishedCacheIn(launchRunningInstance(t, node))
		input.Publish = &model.Published{Protocol: model.TCP} // any node port
		cache := registerAndPublishAsAgent(t, node, input)
		fixture.Equal(t, "address of the entry", nodeAddress, fixture.Entries(t, server, "cache")[0].Address)

		// The agent's requests still come from nodeAddress, but it now claims another address. Its entry is withdrawn,
		// and a new service can't ask for one.
		node.registerWithAddress(t, foreignAddress)
		wantWithdrawnBecause(t, server, cache, "its request came from "+nodeAddress)
		input.Name, input.Port = "second-cache", 6380
		input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "tcp", Service: "cache"}}
		_, _, err := server.RegisterService(node.asAgent(), input)
		fixture.WantCode(t, err, model.Forbidden)

		changeGrants(t, node, model.GrantAccessKeyInput{Add: []string{"address=" + foreignAddress}})
		fixture.Equal(t, "address after the grant", foreignAddress, wantOnlyEntryInFeed(t, server, "cache").Address)
	})
}

// An app owns its name in the cluster main of the discovery feed, in any case of letters. A node's service that had the
// name first is withdrawn for as long as the app exists.
func TestNodeService_YieldsItsNameToALaterApp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}, Extension: fixture.FakeOwners()})
		node := joinNodeWithGrants(t, server, "feed=Main/WEB")
		service := registerAndPublishAsAgent(t, node, model.RegisterServiceInput{
			InstanceID:         launchRunningInstance(t, node).ID,
			Name:               "web",
			Port:               80,
			RegisterWhenStable: []model.RegistrationSpec{{Cluster: "Main", Protocol: "tcp", Service: "WEB"}},
		})

		server.AddOwner(t, "web")
		wantWithdrawnBecause(t, server, service, "the name of an app")

		server.RemoveOwner(t, "web")
		wantOnlyEntryInFeed(t, server, "WEB")
	})
}

// If a node's service and an operator's ask for the same entry, the operator's settings count, although the node was
// first.
func TestNodeService_DoesNotOverwriteAnOperatorsEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const operatorsPriority = 200
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)
		ofNode := registerAndPublishAsAgent(t, node, publishedCacheIn(instance))

		// The operator's service asks for an entry with the same name, address and port, but with its own priority.
		input := webServiceIn(instance)
		input.RegisterWhenStable = []model.RegistrationSpec{{
			Cluster:  "prod",
			Protocol: "tcp",
			Service:  "cache",
			Port:     new(ofNode.Port),
			Priority: new(operatorsPriority),
		}}
		ofOperator := deployService(t, server, input)
		node.reportServices(t, instance.ID, healthyReport(ofNode), healthyReport(ofOperator))

		fixture.Equal(t, "priority", operatorsPriority, wantOnlyEntryInFeed(t, server, "cache").Priority)
	})
}
