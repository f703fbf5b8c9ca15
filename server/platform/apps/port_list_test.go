package apps_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

type mappings = []model.PortMapping

func withPorts(ports mappings) model.DeployAppInput {
	return model.DeployAppInput{AppSettings: model.AppSettings{Runtime: model.Runtime{Ports: ports}}}
}

func serviceWithPorts(name string, ports mappings) model.DeployServiceInput {
	return model.DeployServiceInput{
		Name:    name,
		Type:    new(model.Nano),
		Command: []string{"serve"},
		Runtime: model.Runtime{Ports: ports},
	}
}

func TestPortList_IsAssignedAndRests(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	deploy := func(name, want string, ports mappings) *model.Service {
		t.Helper()
		s, _, err := f.Services.DeployService(fixture.Ctx, serviceWithPorts(name, ports))
		fixture.NoError(t, err)
		fixture.Equal(t, name, want, fmt.Sprint(s.Ports()))
		return s
	}
	a := deploy("a", "[30002-30003:10-11 30001:20 30000:30 30000:30/udp]",
		mappings{{Target: 10, Count: 2}, {Port: 30001, Target: 20}, {Target: 30}, {Target: 30, Protocol: model.UDP}})
	fixture.Equal(t, "publish", 30002, a.Publish.Port)
	fixture.Equal(t, "port", 10, a.Port)

	overlap := mappings{{Port: 80}, {Port: 30003, Count: 5}}
	_, _, err := f.Services.DeployService(fixture.Ctx, serviceWithPorts("b", overlap))
	fixture.WantCode(t, err, model.NoCapacity)
	_, _, err = f.RegisterService(fixture.Ctx, model.RegisterServiceInput{InstanceID: a.InstanceID, Name: "b", Ports: overlap})
	if fixture.WantCode(t, err, model.Conflict); !strings.Contains(err.Error(), "port 30003") {
		t.Error(err)
	}

	queued := serviceWithPorts("queued", mappings{{Port: 30000, Target: 1}, {Target: 2}, {Target: 3}})
	queued.Queue = true
	waiting, _, err := f.Services.DeployService(fixture.Ctx, queued)
	fixture.NoError(t, err)
	_, _, err = f.RemoveService(fixture.Ctx, a.ID)
	fixture.NoError(t, err)
	fixture.Eventually(t, "the queued service is placed", func() bool {
		f.ReportAll()
		return f.View().Instance(waiting.InstanceID).NodeUID != ""
	})
	fixture.Equal(t, "beside resting ports", "[30000:1 30001:2 30004:3]", fmt.Sprint(f.View().Service(waiting.ID).Ports()))

	largest := slices.Repeat(mappings{{Target: 80}}, model.MaxPorts)
	s, _, err := f.Services.DeployService(fixture.Ctx, serviceWithPorts("largest", largest))
	fixture.NoError(t, err)
	fixture.Equal(t, "the last port", 31004, s.Ports()[model.MaxPorts-1].Port)
	deploy("range", "[31005-32004:1-1000]", mappings{{Target: 1, Count: model.MaxPorts}})
	_, _, err = f.Services.DeployService(fixture.Ctx, serviceWithPorts("more", largest))
	fixture.WantCode(t, err, model.NoCapacity)
}

func TestPortList_ReplicasShareOnlyFixedPorts(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	dns := model.PortMapping{Port: 53, Target: 53, Protocol: model.UDP}
	in := fixture.WebApp(2)
	in.Runtime.Ports = mappings{{Target: 80}, dns}
	release := f.MustDeploy(in).Release
	for k, s := range f.Apps.ReplicasOf(become(f, model.AppRunning, "")) {
		fixture.Equal(t, s.Name, fmt.Sprintf("[%d:80 53:53/udp]", 30000+k), fmt.Sprint(s.Ports()))
	}
	fixture.Equal(t, "the release after the same input", 1, f.MustDeploy(in).Release.Number)
	fixture.Equal(t, "the ports of beforeDeploy", 0, len(new(release.Replica(0)).Ports()))

	_, _, err := f.Services.DeployService(fixture.Ctx, serviceWithPorts("other", mappings{{Port: 443, Target: 443}}))
	fixture.NoError(t, err)
	f.Add(8192)
	fixture.Equal(t, "with a free port", []string{"web-1 REPLACE n1", "web-2 REPLACE n1"},
		f.PlannedPlaces(withPorts(mappings{{Port: 444}, dns})))
	fixture.Equal(t, "with a taken port", []string{"web-1 WAIT ", "web-2 WAIT "}, f.PlannedPlaces(withPorts(mappings{{Port: 443}, dns})))
	f.MustDeploy(withPorts(mappings{{Port: 30000}, dns}))
	become(f, model.AppDeploying, "its port 30000 is used by the service")
}

func TestPortList_AndPublishAreOneSetting(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	f.MustDeploy(fixture.WebApp(0))
	single := model.DeployAppInput{}
	single.Publish = &model.Published{Port: 81, Protocol: model.TCP}
	none := model.DeployAppInput{}
	none.Port = new(model.NoPort)
	list := withPorts(mappings{{Port: 81, Target: 90}, {Port: 82}})
	for k, step := range []struct {
		in   model.DeployAppInput
		want string // release, port, node ports, checks, features
	}{
		{single, "2 80 [81:80] 1 []"},
		{withPorts(mappings{{Port: 81, Target: 80}}), "2 80 [81:80] 1 []"},
		{single, "2 80 [81:80] 1 []"},
		{withPorts(mappings{{Port: 81, Target: 90}}), "3 90 [81:90] 1 []"},
		{list, "4 90 [81:90 82:82] 1 [port-lists]"},
		{single, "5 90 [81:90] 1 []"},
		{list, "6 90 [81:90 82:82] 1 [port-lists]"},
		{model.DeployAppInput{Reset: []string{"publish"}}, "7 90 [] 1 []"},
		{none, "8 0 [] 0 []"},
	} {
		r := f.MustDeploy(step.in).Release
		got := fmt.Sprint(r.Number, r.Spec.Port, r.Spec.Ports(), len(r.Spec.Checks), r.Spec.Runtime.RequiredFeatures())
		fixture.Equal(t, fmt.Sprint("step ", k), step.want, got)
	}
}

// A node port without a target leads to its own number if the image exposes that. But a port that is already open keeps
// its target, so that neither an upgrade of muster nor a new image opens another port of the app.
func TestPortTarget_IsItsOwnNumberUnlessItWasOpenBefore(t *testing.T) {
	t.Parallel()
	f := fixture.NewCluster(t, 4096)
	for digit, ports := range map[string][]int{"1": {5432}, "2": {5432, 8088, 9000}} {
		config := model.ImageConfig{Command: []string{"serve"}}
		for _, port := range ports {
			config.Ports = append(config.Ports, model.ImagePort{Port: port, Protocol: model.TCP})
		}
		_, _, err := f.Catalog.PutImage(fixture.Ctx, model.Image{
			Name:   "store" + digit,
			Digest: "sha256:" + strings.Repeat(digit, 64),
			OCI:    &model.OCIImage{Architectures: []string{"amd64", "arm64"}, Config: config},
		})
		fixture.NoError(t, err)
	}
	targetAfterDeploy := func(image string, nodePort int) int {
		in := model.DeployAppInput{}
		in.Image, in.Publish = &image, &model.Published{Port: nodePort, Protocol: model.TCP}
		return f.MustDeploy(in).Release.Spec.Port
	}

	fixture.Equal(t, "the target of a port that the image lacks", 5432, targetAfterDeploy("store1", 8088))
	fixture.Equal(t, "its target with an image that has it", 5432, targetAfterDeploy("store2", 8088))
	fixture.Equal(t, "its target in a further deployment", 5432, targetAfterDeploy("store2", 8088))
	fixture.Equal(t, "the target of a new port", 9000, targetAfterDeploy("store2", 9000))
}

// TestPortList_AfterARestore finds a service of which one port has been given to another meanwhile.
func TestPortList_AfterARestore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	node := fixture.NodeInput("a", 4, 4096)
	node.Features = model.Features()
	registered, err := w.NodeSync.RegisterNode(fixture.Ctx, node)
	fixture.NoError(t, err)
	a := &fixture.AgentMemory{Node: registered.Node}
	w.Stop()
	restore := fixture.Snapshot(t, dir)
	deploy := func(name string, ports mappings) {
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		w.Returns(t, a.Node)
		_, _, err := w.Services.DeployService(fixture.Ctx, serviceWithPorts(name, ports))
		fixture.NoError(t, err)
	}
	deploy("lost", mappings{{Port: 80}, {Port: 90, Count: 3}})
	a.RunServices(t, w.Server)
	w.Stop()
	restore()
	deploy("new", mappings{{Port: 91, Target: 91}})
	a.Reports(t, w.Server)
	fixture.Equal(t, "when it is found", "[80:80 any:90-92]", fmt.Sprint(a.Assigned(t, w.Server, "lost").Ports()))
	for s := range w.View().Services() {
		if s.Name == "lost" {
			_, _, err := w.Fleet.AdoptInstance(fixture.Ctx, s.InstanceID)
			fixture.NoError(t, err)
			fixture.Equal(t, "when it is adopted", "[80:80 32765-32767:90-92]", fmt.Sprint(w.View().Service(s.ID).Ports()))
		}
	}
}
