package registry_test

import (
	"fmt"
	"strings"
	"testing"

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
	})
}
