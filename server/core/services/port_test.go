package services_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

const (
	// anyPort lets the server choose a node port. A service also has that value until the server has chosen.
	anyPort = 0
	// firstNodePort is the port that the server chooses first.
	firstNodePort = model.DefaultPortFrom
)

// deployWithNodePort deploys another service into an instance, and asks for a TCP port of the node for it.
func deployWithNodePort(t *testing.T, server *fixture.Server, instance *model.Instance, nodePort int) *model.Service {
	t.Helper()
	unique := len(state.LiveServicesOf(server.View(), instance.ID))
	input := webServiceIn(instance)
	input.Name, input.Port = fmt.Sprint("web", unique), 1000+unique
	input.Publish = &model.Published{Port: nodePort, Protocol: model.TCP}
	return deployService(t, server, input)
}

// queueServiceWithAnyNodePort deploys a service with an instance of its own, which waits until a node joins.
func queueServiceWithAnyNodePort(t *testing.T, server *fixture.Server, name string) *model.Service {
	t.Helper()
	return deployService(t, server, model.DeployServiceInput{
		Name:    name,
		Type:    new(model.Nano),
		Queue:   true,
		Command: []string{"x"},
		Port:    80,
		Publish: &model.Published{Port: anyPort, Protocol: model.TCP},
	})
}

// adjustableClock is the real clock, which a test can set ahead.
type adjustableClock struct{ ahead atomic.Int64 }

func (c *adjustableClock) now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

func (c *adjustableClock) advance(duration time.Duration) { c.ahead.Add(int64(duration)) }

// A node gives each port of a protocol to one service. A service with an instance of its own goes to a node on which
// its port is free.
func TestNodePort_BelongsToOneServiceOfANode(t *testing.T) {
	t.Parallel()
	const takenPort = 8080
	server := fixture.Open(t, fixture.Setup{})
	instance := launchRunningInstance(t, joinNode(t, server, "n1"))

	first := deployWithNodePort(t, server, instance, anyPort)
	second := deployWithNodePort(t, server, instance, anyPort)
	if first.Publish.Port == second.Publish.Port {
		t.Errorf("both services have the port %d", first.Publish.Port)
	}

	// A port that is taken for TCP is refused for TCP, but still free for UDP.
	deployWithNodePort(t, server, instance, takenPort)
	inSameInstance := webServiceIn(instance)
	inSameInstance.Publish = &model.Published{Port: takenPort, Protocol: model.TCP}
	_, _, err := server.Services.DeployService(fixture.Ctx, inSameInstance)
	fixture.WantCode(t, err, model.Conflict)

	inSameInstance.Publish = &model.Published{Port: takenPort, Protocol: model.UDP}
	_, _, err = server.Services.DeployService(fixture.Ctx, inSameInstance)
	fixture.NoError(t, err)

	// A service with its own instance can have the taken port only once a second node has joined.
	inOwnInstance := model.DeployServiceInput{
		Name:    "elsewhere",
		Type:    new(model.Nano),
		Command: []string{"x"},
		Port:    80,
		Publish: &model.Published{Port: takenPort, Protocol: model.TCP},
	}
	_, _, err = server.Services.DeployService(fixture.Ctx, inOwnInstance)
	fixture.WantCode(t, err, model.NoCapacity)

	secondNode := joinNode(t, server, "n2")
	placed := deployService(t, server, inOwnInstance)
	fixture.Equal(t, "node", secondNode.UID, server.View().Instance(placed.InstanceID).NodeUID)
}

// A queued service has no node yet, so it gets its node port when its instance is placed.
func TestNodePort_IsAssignedWhenAQueuedInstanceIsPlaced(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	web := queueServiceWithAnyNodePort(t, server, "web") // no node has joined yet
	fixture.Equal(t, "status in the queue", model.ServicePending, web.Status)
	fixture.Equal(t, "port in the queue, not yet chosen", anyPort, web.Publish.Port)

	joinNode(t, server, "n1")

	fixture.WantStatus(t, server, web.InstanceID, model.Provisioning)
	fixture.Equal(t, "port on the node", firstNodePort, server.Service(web.ID).Publish.Port)
	wantConsistentChangeLog(t, server)
}

// A service fails if its node has no free port. It gets a port at a later start, once another service has released one
// and that port has rested, that is, stayed unused for the time of the option --address-rest.
func TestNodePort_IsAssignedAtALaterStartOfTheService(t *testing.T) {
	t.Parallel()
	const onlyPort = 30000
	var clock adjustableClock
	options := core.Options{PublishFrom: onlyPort, PublishTo: onlyPort, Now: clock.now}
	server := fixture.Open(t, fixture.Setup{Opts: options})
	first := queueServiceWithAnyNodePort(t, server, "first")
	second := queueServiceWithAnyNodePort(t, server, "second")

	// A node joins, and gets both queued services.
	node := joinNode(t, server, "n1")
	fixture.Equal(t, "port of the first", onlyPort, server.Service(first.ID).Publish.Port)
	second = server.Service(second.ID)
	fixture.Equal(t, "port of the second, not yet chosen", anyPort, second.Publish.Port)
	if second.Status != model.ServiceFailed || !strings.Contains(second.StatusReason, "every port") {
		t.Fatalf("the second is %s (%s), want FAILED for lack of a port", second.Status, second.StatusReason)
	}
	_, _, err := server.Services.StartService(fixture.Ctx, second.ID)
	fixture.WantCode(t, err, model.NoCapacity)

	// The first service releases the port, which then rests.
	_, _, err = server.RemoveService(fixture.Ctx, first.ID)
	fixture.NoError(t, err)
	// The report lacks the first service's instance, which confirms the removal.
	node.sendReport(t, instanceReport{ID: second.InstanceID, Status: model.Running})
	_, _, err = server.Services.StartService(fixture.Ctx, second.ID)
	fixture.WantText(t, err, "--address-rest")

	clock.advance(base.DefaultAddressRest + time.Second)
	started, _, err := server.Services.StartService(fixture.Ctx, second.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "port of the second after the rest", onlyPort, started.Publish.Port)
	wantConsistentChangeLog(t, server)
}

// A service for which no port was free also gets one when its instance is started again.
func TestNodePort_IsAssignedAtALaterStartOfTheInstance(t *testing.T) {
	t.Parallel()
	const onlyPort = 30000
	var clock adjustableClock
	options := core.Options{PublishFrom: onlyPort, PublishTo: onlyPort, Now: clock.now}
	server := fixture.Open(t, fixture.Setup{Opts: options})
	withPort := queueServiceWithAnyNodePort(t, server, "first")
	withoutPort := queueServiceWithAnyNodePort(t, server, "second")
	// A node joins and gets both services, of which the first takes the only port. The node then reports neither
	// instance, so both fail, and can be started again.
	node := joinNode(t, server, "n1")
	node.reportNoInstances(t)
	fixture.WantStatus(t, server, withoutPort.InstanceID, model.Failed)

	// The first service releases the port. The server chooses a released port again only after DefaultAddressRest.
	_, _, err := server.RemoveService(fixture.Ctx, withPort.ID)
	fixture.NoError(t, err)
	node.reportNoInstances(t) // confirms the removal
	clock.advance(base.DefaultAddressRest + time.Second)

	_, _, err = server.Fleet.StartInstance(fixture.Ctx, withoutPort.InstanceID)
	fixture.NoError(t, err)

	started := server.Service(withoutPort.ID)
	fixture.Equal(t, "status", model.ServicePending, started.Status)
	fixture.Equal(t, "port", onlyPort, started.Publish.Port)
	wantConsistentChangeLog(t, server)
}
