package nodesync_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A nudge tells an agent to fetch its assignments. An agent that supports it is nudged over its open WebSocket, when it
// connects and after each change. Otherwise, and while no socket is open, the server calls the agent by HTTP.
func TestNudge_UsesTheSocketOfAnAgentThatSupportsIt(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name             string
		feature          string
		wantAfterConnect nudgeTotals
		wantAfterLaunch  nudgeTotals
	}{
		{
			name:             "an agent with nudges by socket",
			feature:          agentport.SocketNudges,
			wantAfterConnect: nudgeTotals{BySocket: 1},
			wantAfterLaunch:  nudgeTotals{BySocket: 2},
		},
		{
			name:             "an agent with a feature that implies them",
			feature:          model.FeaturePaths, // every agent with this feature takes nudges by socket
			wantAfterConnect: nudgeTotals{BySocket: 1},
			wantAfterLaunch:  nudgeTotals{BySocket: 2},
		},
		{
			name:             "an old agent",
			feature:          "other", // any feature that does not imply nudges by socket
			wantAfterConnect: nudgeTotals{},
			wantAfterLaunch:  nudgeTotals{ByHTTP: 1},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, fixture.Setup{})
				registration := firstRegistration("n1")
				registration.Features = []string{test.feature}
				node := joinNode(t, server, registration)

				// The agent opens its socket, which is a call of AgentRequests. The counts are totals since the start.
				socket, closeSocket := context.WithCancel(fixture.Ctx)
				ignoreRequest := func(*model.AgentRequest) error { return nil }
				go func() { _ = server.AgentCalls.AgentRequests(socket, node.UID, node.Incarnation, ignoreRequest) }()
				fixture.Equal(t, "after the connection", test.wantAfterConnect, countNudges(server))

				server.Launch(t, fixture.Launch(model.Nano))
				fixture.Equal(t, "after a launch", test.wantAfterLaunch, countNudges(server))

				closeSocket()
				callsBefore := countNudges(server).ByHTTP
				server.Launch(t, fixture.Launch(model.Nano))
				fixture.Equal(t, "calls for a launch without a socket", 1, countNudges(server).ByHTTP-callsBefore)
			})
		})
	}
}

// A nudge is a call that tells an agent the newest revision of its assignments. While a call to an agent is in
// progress, the further nudges for that agent merge into one. So after a burst of launches, each agent has had at most
// two calls, and the last has its newest revision.
func TestNudge_EachNodeGetsItsNewestRevisionAfterABurst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodes = 20 // more than the server calls at a time
		const launchesPerNode = 4
		server := fixture.Open(t, fixture.Setup{})
		var mu sync.Mutex
		lastReceived := map[model.NodeUID]int64{}
		burstIsOver := make(chan struct{})
		server.FakeAgents.OnNudge = func(nudge state.Nudge) {
			<-burstIsOver // keeps each call in progress
			mu.Lock()
			defer mu.Unlock()
			lastReceived[nudge.UID] = nudge.DesiredRevision
		}

		newest := map[model.NodeUID]int64{}
		for number := range nodes {
			name := fmt.Sprint("n", number)
			node := joinNode(t, server, firstRegistration(name))
			for range launchesPerNode {
				launchOnNode(t, server, name)
			}
			newest[node.UID] = server.Fleet.DesiredRevision(node.Node)
		}
		synctest.Wait()
		close(burstIsOver)

		if calls := countNudges(server).ByHTTP; calls > 2*nodes {
			t.Errorf("%d calls, want at most two for each of %d nodes", calls, nodes)
		}
		fixture.Equal(t, "the last revision that each node has received", newest, lastReceived)
	})
}

// nudgeTotals counts the nudges since the start of the server.
type nudgeTotals struct{ BySocket, ByHTTP int64 }

// countNudges waits until the server is idle. It must be called under synctest.
func countNudges(server *fixture.Server) nudgeTotals {
	synctest.Wait()
	return nudgeTotals{BySocket: server.AgentCalls.SocketNudges.Load(), ByHTTP: server.FakeAgents.Nudged.Load()}
}
