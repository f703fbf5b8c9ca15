package health_test

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// testCluster is a real registry in virtual time, with simulated nodes that run whatever they are assigned. RunFor lets
// time pass while the nodes report every five seconds, and Advance while they report every second.
type testCluster struct {
	*healthtest.FaultyCluster
	repeated map[string]func() // what RunFor does before each round of reports, by a description
}

// withThreeNodes runs a test on a cluster with the nodes n1, n2 and n3, which sends its alerts to a webhook.
func withThreeNodes(t *testing.T, test func(*testing.T, *testCluster)) {
	healthtest.WithFaultyCluster(t, func(t *testing.T, base *healthtest.FaultyCluster) {
		test(t, newTestCluster(base))
	})
}

// withOneNode runs a test on a cluster with the node n1, which sends no alerts.
func withOneNode(t *testing.T, test func(*testing.T, *testCluster)) {
	memoryOfNodesMB := []int{8192}
	fixture.WithShop(t, memoryOfNodesMB, func(t *testing.T, shop *fixture.Shop) {
		test(t, newTestCluster(&healthtest.FaultyCluster{AlertCluster: &fixture.AlertCluster{Shop: shop}}))
	})
}

func newTestCluster(base *healthtest.FaultyCluster) *testCluster {
	c := &testCluster{FaultyCluster: base, repeated: map[string]func(){}}
	c.Setup.Opts.Now = func() time.Time { return time.Now().Add(time.Duration(c.Ahead.Load())) }
	c.Tick = func() {
		for _, description := range slices.Sorted(maps.Keys(c.repeated)) {
			c.repeated[description]()
		}
	}
	return c
}

// restartServer stops the server, and starts it again with cluster.Setup.
func (c *testCluster) restartServer() { healthtest.Reopen(c.AlertCluster, c.Setup) }

// restartServerWith restarts the server, and replaces some of its parts at this start and each later one.
func (c *testCluster) restartServerWith(replaceParts func(*registry.Registry)) {
	c.Setup.Opened = replaceParts
	c.restartServer()
}

// setClockForward moves the server's wall clock, although no time passes.
func (c *testCluster) setClockForward(by time.Duration) { c.Ahead.Add(int64(by)) }

// node returns a node as it was when it registered.
func (c *testCluster) node(id model.NodeID) *model.Node {
	return c.Machines[slices.IndexFunc(c.Machines, func(node *model.Node) bool { return node.ID == id })]
}

// silenceAgents ends the reports and heartbeats of some nodes.
func (c *testCluster) silenceAgents(ids ...model.NodeID) {
	for _, id := range ids {
		c.Silent[c.node(id).UID] = true
	}
}

// resumeAgents lets silent nodes report again.
func (c *testCluster) resumeAgents(t *testing.T, ids ...model.NodeID) {
	t.Helper()
	for _, id := range ids {
		c.Silent[c.node(id).UID] = false
		c.Returns(t, c.node(id))
	}
}

// editNode writes a change of a node straight to the state.
func (c *testCluster) editNode(id model.NodeID, edit func(*model.Node)) {
	c.CommitChange(func(v state.View, w *state.Writes) {
		node := v.LiveNode(string(id)).Clone()
		edit(node)
		w.Node(node, "")
	})
}

// sendHeartbeat sends one heartbeat of a node. It fills in the node's identity.
func (c *testCluster) sendHeartbeat(t *testing.T, id model.NodeID, heartbeat model.HeartbeatInput) {
	t.Helper()
	heartbeat.UID, heartbeat.Incarnation = c.node(id).UID, c.node(id).Incarnation
	_, err := c.Heartbeats.Heartbeat(fixture.Ctx, heartbeat)
	fixture.NoError(t, err)
}

// keepReportingConditions lets the agent of a node report exactly these conditions from now on.
func (c *testCluster) keepReportingConditions(t *testing.T, id model.NodeID, conditions ...model.NodeConditionInput) {
	c.repeated["conditions of "+string(id)] = func() {
		c.sendHeartbeat(t, id, model.HeartbeatInput{Conditions: &conditions})
	}
}

// behaviour is what the nodes report of a service.
type behaviour string

const (
	runsHealthy       behaviour = ""
	runsUnhealthy     behaviour = "sick"  // the process runs, and fails its health checks
	crashes           behaviour = "crash" // the process exits, and is being restarted
	exitsWithError    behaviour = "fail"
	exitsSuccessfully behaviour = "exit 0"
)

// simulateCommand decides what the nodes report from now on of each service with that command.
func (c *testCluster) simulateCommand(command string, how behaviour) { c.Acts[command] = string(how) }

// editReports changes what the nodes report of each running instance from now on. It takes the place of
// simulateCommand.
func (c *testCluster) editReports(edit func(*model.InstanceReportInput)) {
	c.Alter = func(_ *model.Node, report *model.InstanceReportInput) { edit(report) }
}

func applyBehaviour(report *model.ServiceReportInput, how behaviour) {
	fixture.ApplyBehaviour(report, string(how))
}

// appSpec describes an app with one replica.
type appSpec struct {
	Name           string
	Command        string // default: the name
	Domain         string // served by HTTPS and HTTP
	Volume         string
	BackedUpVolume string // a volume with daily backups
	PublishedPort  int
	DependsOn      []model.Dependency
	Uses           *externalService // an environment variable has its name
}

// shopProject returns the input that applies the project shop.
func shopProject(apps ...appSpec) model.ApplyProjectInput {
	project := fixture.ShopFile()
	for _, spec := range apps {
		member := fixture.ShopFile(spec.Name + "=" + cmp.Or(spec.Command, spec.Name)).Apps[0]
		member.DependsOn = spec.DependsOn
		app := &member.App
		if volume := cmp.Or(spec.Volume, spec.BackedUpVolume); volume != "" {
			app.Volumes = []model.VolumeMount{{Name: volume, Path: "/" + volume}}
		}
		if spec.BackedUpVolume != "" {
			app.BackupEvery = new(24 * time.Hour)
		}
		if spec.Domain != "" {
			app.Hosts = []model.HostInput{{Host: spec.Domain, Port: new(80), AllowHTTP: new(true)}}
		}
		if spec.PublishedPort != 0 {
			app.Port, app.Publish = new(80), &model.Published{Port: spec.PublishedPort, Protocol: model.TCP}
		}
		if spec.Uses != nil {
			app.Env["DATABASE"] = "postgres://" + spec.Uses.FeedName + "/shop"
		}
		project.Apps = append(project.Apps, member)
	}
	return project
}

// startUpdate applies the project shop, and does not wait.
func (c *testCluster) startUpdate(t *testing.T, project model.ApplyProjectInput) {
	t.Helper()
	c.Apply(project)
}

// deployAndWait applies the project shop, and lets time pass until it is RUNNING.
func (c *testCluster) deployAndWait(t *testing.T, project model.ApplyProjectInput) {
	t.Helper()
	c.Up(project)
}

// webApp returns the input that deploys the app web, with one replica of the command serve, outside of any project.
func webApp() model.DeployAppInput { return fixture.WebApp(1) }

// deployWebApp deploys the app web with some domains, and does not wait. As the first app, it gets the id app-1, and
// its replica the ids i-1 and svc-1.
func (c *testCluster) deployWebApp(t *testing.T, domains ...model.HostInput) {
	t.Helper()
	app := webApp()
	app.Hosts = domains
	c.MustDeploy(app)
}

// runWebAppWithVolumes runs the app web on n1, with volumes that have daily backups.
func (c *testCluster) runWebAppWithVolumes(t *testing.T, names ...string) {
	t.Helper()
	c.RunWithVolumes(names...)
}

// editVolumeRecord writes a change of what the server knows of a volume and its backups straight to the state.
func (c *testCluster) editVolumeRecord(name string, edit func(*model.VolumeRecord)) {
	c.CommitChange(func(v state.View, w *state.Writes) {
		record := v.VolumeRecord(name).Clone()
		edit(record)
		w.VolumeRecord(record, "")
	})
}

// putVolumeOnDisk lets a node report a volume with some content from now on.
func (c *testCluster) putVolumeOnDisk(node model.NodeID, name, content string) {
	c.Disks.Volumes[c.node(node).UID][name] = content
}

// createBackupKey creates the key without which no volume is backed up.
func (c *testCluster) createBackupKey(t *testing.T) {
	t.Helper()
	const generateKey, replaceKey = "", false
	_, _, err := c.Backups.SetVolumeBackupKey(fixture.Ctx, generateKey, replaceKey)
	fixture.NoError(t, err)
}
