package nodesync_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/internal/protocol/agentport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestNudge_UsesTheSocketOfAnAgentThatExpectsIt(t *testing.T) {
	for feature, bySocket := range map[string]int64{agentport.SocketNudges: 1, model.FeaturePaths: 1, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			w := fixture.Open(t, fixture.Setup{})
			in := fixture.NodeInput("n1", 8, 8192)
			in.Features = []string{feature}
			out, err := w.RegisterNode(fixture.Ctx, in)
			if err != nil {
				t.Fatal(err)
			}
			connected, hangUp := context.WithCancel(fixture.Ctx)
			go func() {
				_ = w.AgentRequests(connected, out.Node.UID, 1, func(*model.AgentRequest) error { return nil })
			}()
			synctest.Wait()
			fixture.Equal(t, feature+": nudges for a new socket", bySocket, w.SocketNudges())

			w.Launch(t, fixture.Launch(model.Nano))
			synctest.Wait()
			fixture.Equal(t, feature+": nudges by socket", 2*bySocket, w.SocketNudges())
			fixture.Equal(t, feature+": calls", 1-bySocket, w.FakeAgents.Nudged.Swap(0))

			hangUp()
			synctest.Wait()
			w.Launch(t, fixture.Launch(model.Nano))
			synctest.Wait()
			fixture.Equal(t, feature+": calls without a socket", 1, w.FakeAgents.Nudged.Load())
		})
	}
}

func TestNudge_EachNodeGetsItsNewestAfterABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 20 // more than are called at once
		w := fixture.Open(t, fixture.Setup{})
		var mu sync.Mutex
		got, want := map[model.NodeUID]int64{}, map[model.NodeUID]int64{}
		answering := make(chan struct{})
		w.FakeAgents.OnNudge = func(n registry.Nudge) {
			<-answering
			mu.Lock()
			defer mu.Unlock()
			got[n.UID] = n.DesiredRevision
		}
		for k := range nodes {
			n := w.Join(t, fmt.Sprint("n", k), 8, 8192)
			in := fixture.Launch(model.Nano)
			in.NodeID = new(string(n.ID))
			for range 4 {
				w.Launch(t, in)
			}
			want[n.UID] = w.DesiredRevision(n)
		}
		synctest.Wait()
		close(answering)
		synctest.Wait()
		if calls := w.FakeAgents.Nudged.Load(); !maps.Equal(got, want) || calls > 2*nodes {
			t.Errorf("%d calls delivered %v, want at most two for each of %v", calls, got, want)
		}
	})
}
