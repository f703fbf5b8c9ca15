package subscriptions_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/liveness"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The time limits of a testCluster.
const (
	unhealthyAfter  = 6 * time.Second  // a silent node becomes UNHEALTHY
	pruneAfter      = time.Minute      // a silent node is pruned
	keepPrunedNodes = 2 * time.Minute  // a pruned node is deleted
	keepTerminated  = 20 * time.Second // a terminated instance is deleted
)

// testCluster is a server with simulated nodes, which report each second of Advance. It needs virtual time.
type testCluster struct {
	*fixture.Cluster
	reportedHealth map[model.ServiceID]model.ServiceHealth // HEALTHY for the others
	crashed        map[model.InstanceID]bool
}

func newCluster(t *testing.T, nodeNames ...string) *testCluster {
	t.Helper()
	c := &testCluster{
		Cluster: &fixture.Cluster{T: t, Silent: map[model.NodeUID]bool{}, Disks: fixture.Disks{
			Volumes: map[model.NodeUID]map[string]string{},
			IdsOn:   map[model.NodeUID]map[string]string{},
			Backups: map[string][]model.VolumeBackup{},
			Content: map[string]string{},
		}},
		reportedHealth: map[model.ServiceID]model.ServiceHealth{},
		crashed:        map[model.InstanceID]bool{},
	}
	c.Server = fixture.Open(t, fixture.Setup{
		Opened: func(r *registry.Registry) { r.Backups.Core.NewChecker = externalcheck.New },
		Opts: registry.Options{
			AddressRest:   time.Second,
			TerminatedTTL: keepTerminated,
			Tombstone:     keepPrunedNodes,
			Liveness:      liveness.Options{Interval: 2 * time.Second, UnhealthyAfter: unhealthyAfter, PruneAfter: pruneAfter},
		},
	})
	c.Alter = c.addFailuresToReport
	for _, name := range nodeNames {
		fixture.NoError(t, c.registerNode(name))
	}
	return c
}

func (c *testCluster) addFailuresToReport(_ *model.Node, report *model.InstanceReportInput) {
	if c.crashed[report.ID] {
		delete(c.crashed, report.ID)
		report.Status, report.Reason, report.Services = model.Failed, "it has crashed", nil
	}
	for k, service := range report.Services {
		if health := c.reportedHealth[service.ID]; health != "" {
			report.Services[k].Health, report.Services[k].HealthReason = health, "its check says "+string(health)
		}
	}
}

// registerNode adds a large node that has all features.
func (c *testCluster) registerNode(name string) error {
	const cpus, memoryMB = 64, 16384
	input := fixture.NodeInput(name, cpus, memoryMB)
	input.Features = append(model.Features(), model.FeatureRestic, model.FeatureBackupRepair, model.FeatureVolumeIDs, model.FeatureProjectData,
		model.FeatureRootVolumes, model.FeatureNames, model.FeatureFilter)
	registered, err := c.NodeSync.RegisterNode(fixture.Ctx, input)
	if err == nil {
		c.Machines = append(c.Machines, registered.Node)
	}
	return err
}

// stopHeartbeats makes a node fall silent.
func (c *testCluster) stopHeartbeats(nodeName string) {
	c.Silent[c.View().LiveNode(nodeName).UID] = true
}

// crashInstance makes the next report of its node say that an instance has failed.
func (c *testCluster) crashInstance(id model.InstanceID) { c.crashed[id] = true }

// advanceOneSecond is Advance for a cluster in which nodes may have been deleted.
func (c *testCluster) advanceOneSecond() {
	c.Machines = slices.DeleteFunc(c.Machines, func(node *model.Node) bool { return c.View().NodeByUID(node.UID) == nil })
	c.Advance(time.Second)
}

type instanceSpec struct{ Name, Node string }

func (c *testCluster) launchRunningInstance(t *testing.T, spec instanceSpec) *model.Instance {
	t.Helper()
	launch := fixture.Launch(model.Nano)
	launch.Name, launch.NodeID = spec.Name, &spec.Node
	instance := c.Launch(t, launch)
	c.Advance(2 * time.Second)
	return instance
}

// registerHealthyService registers a published service in an instance, and waits until its node has reported it.
func (c *testCluster) registerHealthyService(t *testing.T, instance *model.Instance, name string) *model.Service {
	t.Helper()
	service, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		InstanceID:         instance.ID,
		Name:               name,
		Port:               8080,
		RegisterWhenStable: []model.RegistrationSpec{{Cluster: "prod", Protocol: "http", Port: new(80)}},
	})
	fixture.NoError(t, err)
	c.Advance(15 * time.Second)
	return service
}

// externalService is a service that runs outside of any instance, but is listed under a node.
type externalService struct {
	Name    string
	Node    string
	Address string // "": 127.0.0.1
}

// ttlCheck is the name of the check of an external service, whose results the test reports.
const ttlCheck = "alive"

func (c *testCluster) registerExternalService(t *testing.T, spec externalService) *model.Service {
	t.Helper()
	if spec.Address == "" {
		spec.Address = "127.0.0.1"
	}
	service, _, err := c.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:    spec.Name,
		Address: spec.Address,
		Port:    5432,
		NodeID:  spec.Node,
		Checks:  []model.Check{{Name: ttlCheck, Kind: model.TTLCheck, Interval: 30 * time.Minute}},
	})
	fixture.NoError(t, err)
	c.Advance(15 * time.Second)
	return service
}

func (c *testCluster) updateService(t *testing.T, input model.UpdateServiceInput) {
	t.Helper()
	_, _, err := c.UpdateService(fixture.Ctx, input)
	fixture.NoError(t, err)
}

// shopProject returns the project shop: the app db with the volume rows, and the app web with a command.
func shopProject(webCommand string) model.ApplyProjectInput {
	return fixture.ShopFile("db @rows", "web="+webCommand)
}

// deployShopProject applies the project shop, and waits until its apps run.
func (c *testCluster) deployShopProject(t *testing.T) {
	t.Helper()
	_, _, err := c.Versions.Apply(fixture.Ctx, shopProject("web"))
	fixture.NoError(t, err)
	c.Advance(15 * time.Second)
}

// renameByNodeReport does what the report of a node does to an instance that was found there.
func (c *testCluster) renameByNodeReport(t *testing.T, oldName, newName string) {
	fixture.Commit(t, c.Registry, func(v state.View, w *state.Writes) error {
		for instance := range v.InstancesNamed(oldName) {
			renamed := instance.Clone()
			renamed.Name = newName
			w.Instance(renamed, "its node reported its name")
			break
		}
		return nil
	})
}

// subscribe subscribes with a key that may see everything. The type of the filter selects the subscription.
func (c *testCluster) subscribe(t *testing.T, filter any) *subscriber {
	t.Helper()
	return subscribe(t, subscription{server: c.Server, caller: fixture.Ctx, filter: filter})
}

// subscribeWithKeyForNode subscribes with a key that may see only one node, and what runs there.
func (c *testCluster) subscribeWithKeyForNode(t *testing.T, node string, filter any) *subscriber {
	t.Helper()
	key := model.Principal{Name: node + " only", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{node}}}
	return subscribe(t, subscription{server: c.Server, caller: model.WithPrincipal(t.Context(), key), filter: filter})
}
