package services_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An update changes only what it names. The service keeps its id, its node port and its entry in the feed, so that its
// clients notice nothing.
func TestUpdateService_KeepsWhatItDoesNotName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const secondPort, thirdPort, metricsPort = 6380, 6381, 9100
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		input := publishedCacheIn(launchRunningInstance(t, node))
		input.Publish = &model.Published{Port: anyPort, Protocol: model.TCP}
		original := registerAndPublishAsAgent(t, node, input)
		nodePort := original.Publish.Port
		originalEntry := fixture.Entries(t, server, "cache")[0]

		// A new check leaves the id, the generation (the count of starts) and the ports unchanged.
		checks := []model.Check{{Name: "port", Kind: model.TCPCheck}}
		withCheck := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Checks: checks})
		fixture.Equal(t, "id", original.ID, withCheck.ID)
		fixture.Equal(t, "generation", original.Generation, withCheck.Generation)
		fixture.Equal(t, "ports", original.Ports(), withCheck.Ports())

		unchanged := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache"})
		fixture.Equal(t, "revision after an empty update", withCheck.Revision, unchanged.Revision)

		// The node port follows the service to another port.
		moved := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Port: new(secondPort)})
		fixture.Equal(t, "node port", nodePort, moved.Publish.Port)
		fixture.Equal(t, "target of the node port", secondPort, moved.Ports()[0].Target)

		// The node port also stays when another one, for metrics, is listed before it.
		mappings := []model.PortMapping{{Target: metricsPort}, {Target: secondPort}}
		withMetrics := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Ports: mappings})
		fixture.Equal(t, "node port beside another", nodePort, withMetrics.Ports()[1].Port)
		fixture.Equal(t, "number of checks", 1, len(withMetrics.Checks))

		unrelated := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", RequireReachable: new(true)})
		fixture.Equal(t, "ports after an unrelated update", withMetrics.Ports(), unrelated.Ports())

		// Only the service's own node port follows it to a third port. No update so far has rewritten the entry.
		movedAgain := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Port: new(thirdPort)})
		fixture.Equal(t, "target for the metrics", metricsPort, movedAgain.Ports()[0].Target)
		fixture.Equal(t, "target for the service", thirdPort, movedAgain.Ports()[1].Target)
		fixture.Equal(t, "revision of the entry", originalEntry.Revision, wantOnlyEntryInFeed(t, server, "cache").Revision)

		// An empty list does name a setting, and clears it.
		updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Ports: []model.PortMapping{}})
		fixture.Equal(t, "port in the entry without a node port", thirdPort, *wantOnlyEntryInFeed(t, server, "cache").Port)
		updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", RegisterWhenStable: []model.RegistrationSpec{}})
		wantEmptyFeed(t, server)
	})
}

// Clients may still connect to a node port that an update has dropped, so that port rests: the server does not assign
// it again for DefaultAddressRest.
func TestUpdateService_ADroppedNodePortRests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)
		anyNodePort := &model.Published{Port: anyPort, Protocol: model.TCP}
		input := publishedCacheIn(instance)
		input.Publish = anyNodePort
		dropped := registerAndPublishAsAgent(t, node, input).Publish.Port

		// The empty list drops the node port.
		updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Ports: []model.PortMapping{}})
		if other := deployWithNodePort(t, server, instance, anyPort); other.Publish.Port == dropped {
			t.Errorf("another service has got the port %d at once", dropped)
		}

		for end := time.Now().Add(base.DefaultAddressRest); !time.Now().After(end); {
			time.Sleep(10 * time.Second)
			server.Beat(t, node.Node) // a heartbeat keeps the node alive
		}
		updated := updateServiceAsAgent(t, node, model.UpdateServiceInput{ID: "cache", Publish: anyNodePort})
		fixture.Equal(t, "port after the rest", dropped, updated.Publish.Port)
	})
}

// An update is no way around the rules of a registration: ports must be free and valid, entries must be granted and
// valid, and a node changes only its own services. A deployed service can't be updated at all.
func TestUpdateService_RefusesWhatARegistrationWouldRefuse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)
		registerAndPublishAsAgent(t, node, publishedCacheIn(instance))
		// Beside the node's service cache, the instance gets a deployed service, and one that an operator registers.
		web := webServiceIn(instance)
		web.Publish = &model.Published{Port: 8000, Protocol: model.TCP}
		deployService(t, server, web)
		ofOperator := model.RegisterServiceInput{InstanceID: instance.ID, Name: "of-an-operator"}
		_, _, err := server.RegisterService(fixture.Ctx, ofOperator)
		fixture.NoError(t, err)

		for _, test := range []struct {
			update    model.UpdateServiceInput
			wantError string
		}{
			{
				update:    model.UpdateServiceInput{ID: "cache", Port: new(web.Port)},
				wantError: "this port in the instance",
			},
			{
				update:    model.UpdateServiceInput{ID: "cache", Publish: web.Publish},
				wantError: "this port of the node",
			},
			{
				// The node has told the server that a muster server uses its port serverPort.
				update:    model.UpdateServiceInput{ID: "cache", Publish: &model.Published{Port: serverPort, Protocol: model.TCP}},
				wantError: "reserved for muster's",
			},
			{
				update:    model.UpdateServiceInput{ID: "cache", Port: new(70000)}, // above the highest port
				wantError: "70000",
			},
			{
				update: model.UpdateServiceInput{ID: "cache", RegisterWhenStable: []model.RegistrationSpec{
					{Cluster: "prod", Protocol: "tcp", Service: "db"},
				}},
				wantError: "may not publish prod/db",
			},
			{
				update: model.UpdateServiceInput{ID: "cache", RegisterWhenStable: []model.RegistrationSpec{
					{Cluster: "prod", Protocol: "tcp", TTL: new(48 * time.Hour)}, // this feed allows one day
				}},
				wantError: "too long",
			},
			{
				update:    model.UpdateServiceInput{ID: "of-an-operator"},
				wantError: "its node has registered",
			},
		} {
			_, _, err := server.UpdateService(node.asAgent(), test.update)
			fixture.WantText(t, err, test.wantError)
		}

		// Not even an operator can update the deployed service.
		_, _, err = server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "web"})
		fixture.WantText(t, err, "was deployed")
	})
}

// An agent names its features when it registers. An old agent lacks the feature for updates of services, and would keep
// the previous settings. So the server refuses every update of a service on that node, even an empty one.
func TestUpdateService_RefusesAServiceOfAnOldAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	var noFeatures []string // in particular, not model.FeatureServiceUpdates
	oldNode := joinNodeWithFeatures(t, server, "old", noFeatures)
	instance := launchRunningInstance(t, oldNode)
	db, _, err := server.RegisterService(fixture.Ctx, model.RegisterServiceInput{InstanceID: instance.ID, Name: "db"})
	fixture.NoError(t, err)

	_, _, err = server.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: db.ID})

	fixture.WantText(t, err, "upgrade muster")
}
