package e2e_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// TestDirectory_AmongManyReplicas scales simulated apps down, and measures the time from the commit that withdraws a
// replica until an instance on a real node no longer resolves it. The agent updates its rules before its names, so that
// time includes both.
func TestDirectory_AmongManyReplicas(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	const perApp, perNode, changes = 50, 100, 20
	most := load.Size(200, 10_000)
	h := newHostServerFor(t, 1, "--heartbeat-interval", "10s", "--unhealthy-after", "4m")
	h.startLight()
	node := h.light[0]
	h.await(node, 1)
	asker := h.launch(node, model.Nano, model.Running, "sleep 3600")
	h.mustCLI("node", "cordon", node.id())
	simulateNodes(h, most/perNode+1, perNode)

	dial := transportIn(fmt.Sprintf("/proc/%d/ns/net", *asker.PID)).DialContext
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, "127.0.0.11:53")
	}}
	awaitPublished := func(app string, want int, pause time.Duration) {
		for began := time.Now(); ; time.Sleep(pause) {
			got, err := resolver.LookupNetIP(t.Context(), "ip4", "all."+app+".main.internal.")
			if len(got) == want {
				return
			}
			if time.Since(began) > 3*time.Minute {
				t.Fatalf("%s has %d addresses, want %d: %v", app, len(got), want, err)
			}
		}
	}
	apps, app := 0, ""
	for _, replicas := range []int{100, most} {
		for ; apps < replicas/perApp; apps++ {
			app = fmt.Sprint("web", apps)
			settings := model.AppSettings{Command: []string{"serve"}, Type: new(model.Nano), StableFor: new(time.Duration)}
			_, err := h.api.DeployApp(t.Context(), model.DeployAppInput{Name: app, Replicas: new(perApp), AppSettings: settings})
			check(t, err)
		}
		for k := range apps {
			awaitPublished(fmt.Sprint("web", k), perApp, 200*time.Millisecond)
		}
		services, err := h.api.AppServices(t.Context(), model.AppID(app))
		check(t, err)
		var took []time.Duration
		before := processTime(t, node.agent.Process.Pid)
		for left := perApp - 1; left >= perApp-changes; left-- {
			info, err := h.api.ServerInfo(t.Context())
			check(t, err)
			_, err = h.api.ScaleApp(t.Context(), model.ScaleAppInput{ID: model.AppID(app), Replicas: left})
			check(t, err)
			awaitPublished(app, left, 5*time.Millisecond)
			seen := time.Now()
			took = append(took, seen.Sub(withdrawnAt(h, info.Cursor, string(services[left].ID))).Round(time.Millisecond))
		}
		slices.Sort(took)
		t.Logf("among %d replicas: median %s, longest %s, %s of the agent's CPU for each change",
			replicas, took[changes/2], took[changes-1], (processTime(t, node.agent.Process.Pid)-before)/changes)
		if load.IsFull() && took[changes/2] > time.Second {
			t.Error("a change takes more than a second")
		}
		_, err = h.api.ScaleApp(t.Context(), model.ScaleAppInput{ID: model.AppID(app), Replicas: perApp})
		check(t, err)
	}
}

// withdrawnAt returns the time of a service's first change after a cursor.
func withdrawnAt(h *hosts, cursor, service string) time.Time {
	page, err := h.api.Changes(h.t.Context(), client.ChangesInput{Since: cursor, ObjectID: service, First: 1})
	if err != nil || len(page.Edges) == 0 {
		h.t.Fatalf("%s has not changed: %v", service, err)
	}
	return page.Edges[0].Node.At
}

// simulateNodes adds nodes with room for a number of NANO instances each. It removes all apps at the end of the test.
func simulateNodes(h *hosts, nodes, room int) {
	t := h.t
	sim := h.beside("muster", "sim", "--nodes", strconv.Itoa(nodes), "--instances", "0", "--room", strconv.Itoa(room))
	sim.Env = append(sim.Env, "TMPDIR="+t.TempDir())
	check(t, sim.Start())
	t.Cleanup(func() {
		defer func() { _, _ = sim.Process.Kill(), sim.Wait() }()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
		defer cancel()
		for left := true; left; time.Sleep(time.Second) {
			left = false
			for a, err := range h.api.AllApps(ctx, nil) {
				check(t, err)
				left = true
				if a.Desired != model.WantTerminated {
					_, err = h.api.RemoveApp(ctx, a.ID)
					check(t, err)
				}
			}
		}
	})
	until(t, "the simulated nodes have joined", func() bool {
		joined := 0
		for range h.api.AllNodes(t.Context(), nil) {
			joined++
		}
		return joined == nodes+len(h.light)
	})
}

// processTime returns the CPU time of a process, from the clock that clock_getcpuclockid(3) names.
func processTime(t *testing.T, pid int) time.Duration {
	var used unix.Timespec
	check(t, unix.ClockGettime(int32(^pid<<3|2), &used))
	return time.Duration(used.Nano())
}
