package registry_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func (f *farm) setForwarding(mode model.ForwardingMode, routers ...string) error {
	_, _, err := f.Traffic().SetForwarding(ctx, model.SetForwardingInput{Mode: &mode, Routers: routers})
	return err
}

func TestForwarding_ANewClusterIsGuarded(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		n := f.addWith(model.FeatureForwarding, model.FeatureDirectoryReports)
		d := followAsNode(t, f.world, n, "")
		same(t, "the guards", []bool{true, false}, []bool{d.Cluster().Guarded, d.Cluster().GuardsOpen})
		same(t, "an unknown router", model.NotFound, model.CodeOf(f.setForwarding(model.ForwardOpen, "n9")))
		same(t, "the error", nil, f.setForwarding(model.ForwardPublished, "n1"))
		f.add(65536)
		same(t, "beside an older node", []string{"web-1 START n1", "web-2 START n1"}, f.planned(webApp(2)))
		f.deployAt(t, "shop/db", 1, model.Runtime{})
		_, _, err := f.Projects().Allow(ctx, model.AllowProjectInput{Name: "shop", Add: []string{"10.9.1.7/24", "10.9.2.2"}})
		same(t, "the error", nil, err)
		f.settleApps(t)
		same(t, "the cluster", fmt.Sprint(true, []model.NodeUID{n.UID}), fmt.Sprint(d.Cluster().GuardsOpen, d.Cluster().Routers))
		same(t, "the allowed networks", "[10.9.1.0/24 10.9.2.2/32]", fmt.Sprint(d.Member("i-1").Outsiders))
	})
}

func TestForwarding_AnUpgradedClusterKeepsIt(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{4096}, func(t *testing.T, f *farm) {
		d := followAsNode(t, f.world, f.addWith(model.FeatureForwarding, model.FeatureDirectoryReports), "")
		same(t, "guarded", false, d.Cluster().Guarded)
		setting, _ := f.Traffic().Forwarding(ctx)
		same(t, "the notice has the command", true, strings.Contains(setting.Notice, "muster cluster forwarding open"))
		same(t, "with an older node", model.Conflict, model.CodeOf(f.setForwarding(model.ForwardOpen)))
		same(t, "the error", nil, f.setForwarding(model.ForwardAll))
		setting, _ = f.Traffic().Forwarding(ctx)
		same(t, "the notice after a choice", "", setting.Notice)
	})
}

func TestPlans_SayWhoReachesAnApp(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		warnings := func(path string, ports ...model.PortMapping) string {
			return outcomeText(nil, f.deployAt(t, path, 0, model.Runtime{Ports: ports}).Warnings)
		}
		public, private := model.PortMapping{Port: 81, Target: 80}, model.PortMapping{Port: 81, Target: 80, Address: "127.0.0.1"}
		f.addWith(model.FeatureForwarding, model.FeatureDirectoryReports, model.PublishFeature("127.0.0.1"))
		same(t, "in a trial cluster", "", warnings("main/trial", public))
		f.addWith(model.FeatureForwarding, model.FeatureDirectoryReports)
		f.closeProject(t, "shop")
		same(t, "a private port", "", warnings("shop/web", private))
		same(t, "it becomes public", model.WarnPortPublic, warnings("shop/web", public))
		same(t, "it stays public", "", warnings("shop/web", public))
		same(t, "in an open project", "", warnings("blog/db"))
		same(t, "in a closed project", model.WarnFeedPrivate, warnings("shop/db"))
		same(t, "the second time", "", warnings("shop/db"))
		why, _ := f.Why(ctx, "shop/db", false)
		same(t, "why has the command", true, strings.Contains(fmt.Sprint(why.Because), "muster project allow shop NETWORK"))

		same(t, "the error", nil, f.setForwarding(model.ForwardPublished))
		same(t, "a default entry where no instance is reachable", "", warnings("shop/cache"))
		in := appAt("shop/cache", 0, model.Runtime{})
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "shop", Protocol: "prometheus"}}
		d, err := f.DeployApp(ctx, in)
		if err != nil {
			t.Fatal(err)
		}
		same(t, "an entry of the user's", model.WarnFeedPrivate, outcomeText(nil, d.Warnings))
	})
}

func TestOverview_SaysWhoReachesAPort(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		n := f.addWith(model.PublishFeature("127.0.0.1"))
		f.deployAt(t, "shop/inner", 1, model.Runtime{})
		f.deployAt(t, "shop/local", 1, model.Runtime{Ports: []model.PortMapping{{Port: 81, Target: 80}}})
		both := []model.PortMapping{{Port: 82, Target: 80}, {Port: 83, Target: 90, Address: "0.0.0.0"}}
		f.deployAt(t, "shop/both", 1, model.Runtime{Ports: both})
		f.settleApps(t)
		got := map[string]string{}
		_ = f.Overview(ctx, nil, func(e *model.Overview) error {
			for _, s := range e.Updated {
				if s.Audience != "" {
					got[s.Address] = s.Audience
				}
			}
			return io.EOF
		})
		want := map[string]string{"127.0.0.1:81": "its machine only", n.Addr + ":83": "public: all addresses"}
		same(t, "the audiences", want, got)
	})
}

func TestReservedPorts_AreRefusedByThePlan(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		f.addWith("reserves-server-tcp-9000", "reserves-tunnel-udp-7380", fmt.Sprint("reserves-server-tcp-", model.DefaultPortFrom))
		for port, want := range map[model.PortMapping]string{
			{Port: 8999, Target: 80, Count: 2}:            "port 9000 is reserved for muster's server",
			{Port: 7380, Target: 80, Protocol: model.UDP}: "--tunnel-port",
			{Port: 9000, Target: 80, Protocol: model.UDP}: "<nil>",
			{Port: 8998, Target: 80, Count: 2}:            "<nil>",
		} {
			app := appAt("shop/web", 1, model.Runtime{Ports: []model.PortMapping{port}})
			_, err := f.Versions().Plan(ctx, model.ApplyProjectInput{Name: "shop", Apps: []model.ProjectAppInput{{App: app}}}, "")
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", port, err, want)
			}
		}
		same(t, "an assigned port", 1, f.portFor(t, "shop/any"))
		f.add(1024)
		in := appAt("main/web", 1, model.Runtime{Ports: []model.PortMapping{{Port: 9000, Target: 80}}})
		same(t, "with another node", []string{"web-1 START n2"}, f.planned(in))
	})
}

func TestReservedPorts_AnAppKeepsThatOfTheTunnel(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		upgraded := sameNodeInput(f.addWith())
		settings := model.Runtime{Ports: []model.PortMapping{{Port: 7380, Target: 80, Protocol: model.UDP}}}
		a := f.deployAt(t, "main/web", 1, settings).App
		f.settleApps(t)
		upgraded.Features = append(model.Features(), "reserves-tunnel-udp-7380")
		out, err := f.RegisterNode(ctx, upgraded)
		same(t, "the error", nil, err)
		f.nodes[0] = out.Node
		_, _, err = f.RestartService(ctx, f.ReplicasOf(a)[0].ID)
		wantCode(t, err, "")
		settings.Aliases = []string{"game"}
		f.deployAt(t, "main/web", 1, settings)
		f.pass(2 * time.Minute)
		same(t, "the reserved ports", 1, len(f.View().NodeByUID(out.Node.UID).ReservedPorts()))
		same(t, "the release", 2, f.View().App(a.ID).CurrentRelease)
	})
}
