package daemon

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/hollow"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/launchcheck"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// simulatedID names the simulated node, so that every view which names a node shows what it is.
const simulatedID = "simulated"

func simulatedLabels() model.Map { return model.Map{model.SimulatedLabel: "true"} }

// instanceDriver is a driver without its processes and volumes.
type instanceDriver interface {
	driver.Driver
	driver.Dialer
	driver.Images
	driver.Logs
	driver.UserNamespaces
}

// standIn is the simulated driver in the place of a machine that cannot run containers. Its user wants to run real apps
// there, so it says what the obstacle is, and reports no program as running and no data as stored.
type standIn struct {
	instanceDriver
	obstacle *launchcheck.Obstacle
}

var _ driver.Health = standIn{}

func (d standIn) Problems(context.Context) []model.NodeConditionInput {
	return []model.NodeConditionInput{{
		Code:    model.Simulated,
		Message: "it takes no apps, and its instances run no program, because " + d.obstacle.Error(),
		Notice:  true,
	}}
}

func (standIn) FailedUnits(context.Context) []model.NodeConditionInput { return nil }

func (t *quickstart) simulatedDir() string { return filepath.Join(t.flags.dir, ".simulated-node") }

// chooseNode removes the simulated node of a run that was killed, and decides whether this run has one. It has none
// beside a working node of another machine, whose launches it would take.
func (t *quickstart) chooseNode(ctx context.Context) error {
	if err := t.removeSimulatedNode(ctx); err != nil {
		return err
	}
	obstacle, found := errors.AsType[*launchcheck.Obstacle](t.agentErr)
	if !found || !t.flags.launch {
		return nil
	}
	nodes, err := kit.Collect(t.api.AllNodes(ctx, nil))
	if err != nil || slices.ContainsFunc(nodes, t.worksElsewhere) {
		return err
	}
	t.simulated = obstacle
	t.agentErr = nil
	t.flags.agent.id = simulatedID
	t.flags.agent.stateDir = t.simulatedDir()
	return nil
}

func (t *quickstart) worksElsewhere(n *client.Node) bool {
	if n.Status != model.Healthy || loopback.IsHost(n.Addr) {
		return false
	}
	own, err := credentials.Open(t.flags.agent.stateDir)
	return err != nil || own.NodeID() != n.ID
}

// runSimulatedNode runs a real agent with a driver in memory until ctx ends.
func (t *quickstart) runSimulatedNode(ctx context.Context, log *slog.Logger) error {
	f := &t.flags.agent
	if !f.listenGiven {
		f.listen, f.listenGiven = "127.0.0.1:0", true
	}
	api, err := t.enrol(ctx, log)
	if err != nil {
		return err
	}
	labels := model.Map{}
	maps.Copy(labels, f.labels)
	maps.Copy(labels, simulatedLabels())
	node, err := agent.New(agent.Options{
		Driver:      standIn{hollow.New(hollow.Options{}), t.simulated},
		Registry:    api,
		Credentials: f.credentials,
		StateDir:    f.stateDir,
		ID:          simulatedID,
		Listen:      f.listen,
		CPUs:        f.cpus,
		MemoryMB:    f.memory,
		Labels:      labels,
		Version:     buildversion.Current(),
		Logger:      log,
	})
	if err != nil {
		return err
	}
	return portInUse(node.Run(ctx), f.listen, "--agent-listen")
}

// removeSimulatedNode deletes the node with its instances, its key and its files. Its agent must not run.
func (t *quickstart) removeSimulatedNode(ctx context.Context) error {
	joined, err := credentials.Open(t.simulatedDir())
	var uids []model.NodeUID
	if err == nil { // it may not have registered yet
		uids = append(uids, joined.UID())
	}
	nodes, err := kit.Collect(t.api.AllNodes(ctx, &model.NodeFilter{Labels: simulatedLabels()}))
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.ID != simulatedID {
			continue
		}
		uids = append(uids, n.UID)
		if n.Status == model.Pruned {
			continue
		}
		if _, err := t.api.RemoveNode(ctx, string(n.UID)); err != nil {
			return err
		}
	}
	for _, uid := range slices.Compact(uids) {
		if _, err := t.api.ForgetNode(ctx, string(uid)); err != nil && model.CodeOf(err) != model.NotFound {
			return err
		}
	}
	return os.RemoveAll(t.simulatedDir())
}

// endSimulation removes the simulated node, and returns a summary.
func (t *quickstart) endSimulation(ctx context.Context) (string, error) {
	if err := t.removeSimulatedNode(ctx); err != nil {
		return "the next start removes the simulated node", err
	}
	rest, err := t.endInstances(ctx) // of a real node that the cluster had before
	return "the simulated node is removed; " + rest, err
}

// reportSimulatedNode says why no containers run, and launches the first instance.
func (t *quickstart) reportSimulatedNode(ctx context.Context) error {
	t.line("containers", "cannot run here, because %s", output.OneLine(t.simulated.Cause))
	t.line("fix", "%s", t.simulated.Remedy)
	if _, err := t.awaitNode(ctx); err != nil {
		return err
	}
	t.line("node", "%q stands in: the API works, but instances run no program, and apps don't start", simulatedID)
	i, err := t.api.LaunchInstance(ctx, model.LaunchInstanceInput{
		Type: model.Nano, Name: simulatedID + "-" + helloName, NodeSelector: simulatedLabels(),
	})
	if err != nil {
		return err
	}
	if i, err = t.awaitRunning(ctx, i); err != nil {
		return err
	}
	t.line("instance", "%s %q launched: %s", i.ID, i.Name, t.Painter()(string(i.Status)))
	return t.awaitFormerNode(ctx)
}

// awaitFormerNode waits while the real node of an earlier run counts as healthy, because launches would go to it.
func (t *quickstart) awaitFormerNode(ctx context.Context) error {
	former, err := credentials.Open(filepath.Join(t.flags.dir, "agent"))
	if err != nil {
		return nil // there was none
	}
	for second := range int(startTimeout / time.Second) {
		nodes, err := kit.Collect(t.api.AllNodes(ctx, &model.NodeFilter{Status: []model.NodeStatus{model.Healthy}}))
		if !slices.ContainsFunc(nodes, func(n *client.Node) bool { return n.UID == former.UID() }) {
			return err
		}
		if second == 0 {
			t.line("waiting", "until the server notices that node %s of an earlier run has no agent", former.NodeID())
		}
		if !delay.Sleep(ctx, time.Second) {
			break
		}
	}
	return nil
}
