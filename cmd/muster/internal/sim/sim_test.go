package sim_test

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/sim"
	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestMain(m *testing.M) {
	tier.Default(tier.Full, "git")
	goleak.VerifyTestMain(m)
}

// serve runs a server until the test ends and returns how to reach it, with its first key.
func serve(t *testing.T, network string) client.Options {
	t.Helper()
	dir := t.TempDir()
	s, err := server.Open(t.Context(), server.Options{
		DataDir: dir, Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
		// A heartbeat times out after one interval, and the simulation counts that as an error.
		HeartbeatInterval: 5 * time.Second, UnhealthyAfter: 30 * time.Second, InstanceNetwork: netip.MustParsePrefix(network),
	})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(context.Background()) }()
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	o := client.Options{URL: "http://" + s.Addr().String()}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		if text, err := keyfile.Read(server.AdminKeyFile(dir)); err == nil {
			o.Key = strings.TrimSpace(string(text))
			return o
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

func connect(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// untilSecond ends a simulation after the first second that is as wanted.
func untilSecond(t *testing.T, wanted func(sim.Second) bool) (context.Context, func(sim.Second)) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx, func(s sim.Second) {
		if wanted(s) {
			cancel()
		}
	}
}

func TestRun_LaunchesAndCleansUp(t *testing.T) {
	at := serve(t, "10.0.0.0/8")
	o := sim.Options{Server: at, Nodes: 7, Instances: 3, Prefix: "x", Clean: true}
	var ctx context.Context
	ctx, o.Each = untilSecond(t, func(s sim.Second) bool { return s.Running == 21 && s.Healthy == 7 && s.Beats > 0 })
	r, err := sim.Run(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Nodes[model.Healthy] != 7 || r.Instances[model.Running] != 21 || r.Launches.Count != 21 || r.Starts.Count != 21 || r.Terminations != 21 || r.Errors != 0 {
		t.Errorf("%+v", r)
	}
	c := connect(t, at)
	nodes, err := c.Nodes(t.Context(), nil, model.PageInput{})
	if err != nil || nodes.TotalCount != 0 {
		t.Errorf("%+v are left, %v", nodes, err)
	}
	ended := 0
	for i, err := range c.AllInstances(t.Context(), nil) {
		if err != nil {
			t.Fatal(err)
		}
		if i.Status != model.Terminated || i.Labels[sim.Label] != "x" {
			t.Errorf("left: %s is %s", i.ID, i.Status)
		}
		ended++
	}
	if ended != 21 {
		t.Errorf("%d instances were launched, want 21", ended)
	}
	keys, err := c.AccessKeys(t.Context(), model.PageInput{})
	if err != nil || len(keys.Edges) != 2 {
		t.Fatalf("%+v, %v", keys, err)
	}
	if k := keys.Edges[1].Node; k.Role != model.NodeAgent || len(k.Scope.Nodes) != 1 || k.Scope.Nodes[0] != "x-*" || k.Status != model.KeyRevoked {
		t.Errorf("the agents' key: %+v", k)
	}
}

// logFunc receives each line of a log.
type logFunc func(line string)

func (f logFunc) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

func TestRun_ContinuesWithoutARemovedNode(t *testing.T) {
	at := serve(t, "10.0.0.0/8")
	c := connect(t, at)
	var noticed atomic.Bool
	o := sim.Options{Server: at, Nodes: 2, Prefix: "x"}
	o.Logger = slog.New(slog.NewTextHandler(logFunc(func(line string) {
		if strings.Contains(line, "the others continue") {
			noticed.Store(true)
		}
	}), nil))
	removed := false
	var ctx context.Context
	ctx, o.Each = untilSecond(t, func(s sim.Second) bool {
		if removed || s.Healthy < 2 {
			return noticed.Load()
		}
		removed = true
		if _, err := c.RemoveNode(t.Context(), "x-2"); err != nil {
			t.Error(err)
		}
		return false
	})
	r, err := sim.Run(ctx, o)
	if err != nil || r.Nodes[model.Healthy] != 1 || !noticed.Load() {
		t.Errorf("got %+v, %v; the agent has noticed its removal: %t", r, err, noticed.Load())
	}
}

func TestRun_ReplacesWhatEnds(t *testing.T) {
	at := serve(t, "10.0.0.0/8")
	const wanted, parallel = 30, 4 // so many launches can be without an answer at the end
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var launched atomic.Int64
	go func() { // counts what the log tells, not what the simulation says
		err := connect(t, at).WatchInstances(ctx, nil, client.WatchOptions{}, func(e client.Event) error {
			if e.Type == model.EventChange && e.PreviousStatus == "" && launched.Add(1) == wanted {
				cancel()
			}
			return nil
		})
		_ = err // it ends with ctx
	}()
	o := sim.Options{Server: at, Nodes: 2, Instances: 5, Churn: 100, Lifetime: time.Second, Parallel: parallel}
	r, err := sim.Run(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	if launched.Load() < wanted || r.Terminations == 0 || r.Launches.Count < wanted-parallel {
		t.Errorf("%d launched: %+v", launched.Load(), r)
	}
}

func TestRun_SaysThatTheInstanceNetworkIsTooSmall(t *testing.T) {
	at := serve(t, "10.9.0.0/23")
	_, err := sim.Run(t.Context(), sim.Options{Server: at, Nodes: 3, Clean: true})
	want := "the instance network 10.9.0.0/23 has no /24 left for another node: start the server with a larger --instance-network, such as 10.0.0.0/8"
	if model.CodeOf(err) != model.Invalid || err.Error() != want {
		t.Errorf("%v (%s)", err, model.CodeOf(err))
	}
	nodes, err := connect(t, at).Nodes(t.Context(), nil, model.PageInput{})
	if err != nil || nodes.TotalCount != 0 {
		t.Errorf("%+v are left, %v", nodes, err)
	}
}

func TestRun_Refuses(t *testing.T) {
	for field, o := range map[string]sim.Options{
		"nodes":       {Nodes: -1},
		"instances":   {Instances: -1},
		"listen":      {Listen: "0.0.0.0"},
		"churn":       {Churn: -1},
		"duration":    {Duration: -time.Second},
		"beat-jitter": {Jitter: -1},
		"prefix":      {Prefix: "no spaces"},
		"url":         {Server: client.Options{URL: "nowhere"}},
	} {
		_, err := sim.Run(t.Context(), o)
		if e, ok := err.(*model.Error); !ok || e.Code != model.Invalid || e.Field != field {
			t.Errorf("%s: %v", field, err)
		}
	}
}
