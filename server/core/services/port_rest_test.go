package services_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A node port that the server has chosen rests after its service has ended: for the time AddressRest, the server does
// not choose it again, because clients may still connect to it. The rest outlasts the record of the removed service,
// and a restart of the server.
func TestNodePort_RestsBeforeItIsAssignedAgain(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name string
		// endService returns an instance in which further services can be deployed.
		endService func(*testing.T, *fakeNode, *model.Service) *model.Instance
	}{
		{name: "removed", endService: func(t *testing.T, node *fakeNode, service *model.Service) *model.Instance {
			removeAndConfirm(t, node, service)
			return node.server.View().Instance(service.InstanceID)
		}},
		{name: "instance terminated", endService: func(t *testing.T, node *fakeNode, service *model.Service) *model.Instance {
			_, _, err := node.server.Fleet.TerminateInstance(fixture.Ctx, service.InstanceID)
			fixture.NoError(t, err)
			node.reportNoInstances(t)
			fixture.WantStatus(t, node.server, service.InstanceID, model.Terminated)
			return node.server.Launch(t, fixture.Launch(model.Nano))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			const rest = 20 * time.Second
			setup := fixture.Setup{Dir: t.TempDir(), Opts: core.Options{AddressRest: rest, TerminatedTTL: time.Second}}
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, setup)
				node := joinNode(t, server, "n1")
				ended := deployWithNodePort(t, server, launchRunningInstance(t, node), anyPort)
				fixture.Equal(t, "first port", firstNodePort, ended.Publish.Port)
				instance := test.endService(t, node, ended)

				// One second before the end of the rest, the service's record is long deleted (TerminatedTTL).
				time.Sleep(rest - time.Second)
				restartServer(t, server, setup)
				node.reconnect(t)
				duringRest := deployWithNodePort(t, server, instance, anyPort)
				fixture.Equal(t, "port during the rest", firstNodePort+1, duringRest.Publish.Port)

				time.Sleep(time.Second)
				afterRest := deployWithNodePort(t, server, instance, anyPort)
				fixture.Equal(t, "port after the rest", firstNodePort, afterRest.Publish.Port)
			})
		})
	}
}

// A node port that the server has chosen rests after its service has ended: the server does not choose it again for a
// while. That concerns only the server's own choices. A port that was requested by number does not rest, and a port
// that rests can be requested by number.
func TestNodePort_ARequestByNumberIgnoresTheRest(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	// firstNodePort is the port that the server chooses whenever it is free and does not rest.
	requested := deployWithNodePort(t, server, instance, firstNodePort)
	fixture.Equal(t, "requested port", firstNodePort, requested.Publish.Port)

	removeAndConfirm(t, node, requested)
	chosen := deployWithNodePort(t, server, instance, anyPort)
	fixture.Equal(t, "port that the server chooses next", firstNodePort, chosen.Publish.Port)

	removeAndConfirm(t, node, chosen)
	requestedAgain := deployWithNodePort(t, server, instance, firstNodePort)
	fixture.Equal(t, "port requested during its rest", firstNodePort, requestedAgain.Publish.Port)
}

// removeAndConfirm removes the only service of an instance, and lets the node report that it is gone.
func removeAndConfirm(t *testing.T, node *fakeNode, service *model.Service) {
	t.Helper()
	_, _, err := node.server.RemoveService(fixture.Ctx, service.ID)
	fixture.NoError(t, err)
	node.reportRunningWithoutServices(t, service.InstanceID)
	wantService(t, node.server, service.ID, model.ServiceRemoved, model.HealthUnknown)
}
