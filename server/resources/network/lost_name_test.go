package network_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// TestDirectory_ARemovalWarnsIfItBreaksAName compares the warning before a removal with the node's answer after it.
func TestDirectory_ARemovalWarnsIfItBreaksAName(t *testing.T) {
	chosen := []model.RegistrationSpec{{Cluster: "main", Protocol: "tcp", Service: "web"}}
	deploy := func(f *fixture.Cluster, entries []model.RegistrationSpec) {
		app := fixture.WebApp(1)
		app.RegisterWhenStable = entries
		f.MustDeploy(app)
	}
	deployChosen := func(f *fixture.Cluster) { deploy(f, chosen) }
	addForeign := func(f *fixture.Cluster) {
		entry := model.Registration{Cluster: "main", Protocol: "tcp", Service: "web", Address: "192.0.2.7", Priority: 100}
		news := []discovery.Foreign{{Subject: "a", Entry: &entry, Origin: "other"}}
		fixture.NoError(f.T, f.Discovery.TakeForeign(fixture.Ctx, news))
	}
	deployPrivate := func(f *fixture.Cluster) {
		deployChosen(f)
		fixture.NoError(f.T, fixture.ErrOf3(f.Projects.Close(fixture.Ctx, "main")))
	}
	deployBeside := func(networks ...string) func(*fixture.Cluster) {
		return func(f *fixture.Cluster) {
			app := fixture.WebApp(1)
			app.Project, app.RegisterWhenStable, app.Runtime.Networks = "shop", chosen, networks
			_, err := f.Apps.DeployApp(fixture.Ctx, app)
			fixture.NoError(f.T, err)
		}
	}
	const cannotResolve = "shop/client can no longer resolve web.main.feed.internal"
	for name, c := range map[string]struct {
		addSuccessor func(*fixture.Cluster)
		isOlderNode  bool
		warning      string
	}{
		"an app that chose the name":    {addSuccessor: deployChosen},
		"that app in a private project": {deployPrivate, false, cannotResolve},
		"that app beside the client":    {addSuccessor: deployBeside()},
		"that app on another network":   {deployBeside("back"), false, cannotResolve},
		"an app's default entry":        {func(f *fixture.Cluster) { deploy(f, nil) }, false, cannotResolve},
		"a foreign entry":               {addForeign, false, cannotResolve},
		"a manual entry":                {func(f *fixture.Cluster) { addEntry(f, "main", "web", "192.0.2.1") }, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
				f.NewChecker = externalcheck.New
				advertiseFeedNames(f, c.isOlderNode)
				node := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
				external := model.RegisterServiceInput{Name: "web", Address: "198.51.100.1", Port: 80}
				external.RegisterWhenStable = chosen
				service, _, err := f.RegisterService(fixture.Ctx, external)
				fixture.NoError(t, err)
				user := fixture.WebApp(1)
				user.Project, user.Name, user.Env = "shop", "client", model.Map{"API": "http://web.main.feed.internal"}
				_, err = f.Apps.DeployApp(fixture.Ctx, user)
				fixture.NoError(t, err)
				c.addSuccessor(f)
				f.SettleApps(t)
				f.Advance(30 * time.Second)
				f.SettleApps(t)

				warnings := fmt.Sprint(f.Insight.ServiceWarnings(fixture.Ctx, f.View().Service(service.ID)))
				if !strings.Contains(warnings, c.warning) || (warnings == "[]") != (c.warning == "") {
					t.Errorf("the warnings are %s, want %q", warnings, c.warning)
				}
				fixture.NoError(t, fixture.ErrOf3(f.RemoveService(fixture.Ctx, service.ID)))
				f.SettleApps(t)
				groups := []string{"shop", directory.NetworkGroup("shop", model.DefaultNetwork)}
				entries, _ := node.FeedEntriesFor(&directory.Member{Project: "shop", Groups: groups}, "web.main")
				if c.isOlderNode { // it answers only if the name has a record of its own
					entries, _ = node.FeedEntries("web.main")
				}
				fixture.Equal(t, "whether the name resolves after the removal", c.warning == "", len(entries) > 0)
			})
		})
	}
}

func advertiseFeedNames(f *fixture.Cluster, isOlder bool) {
	input := fixture.SameNodeInput(f.Machines[0])
	input.Features = append(model.Features(), model.FeatureFeedNames, model.FeatureNames, model.FeatureFilter)
	if !isOlder {
		input.Features = append(input.Features, model.FeatureFeedNamesOfApps)
	}
	_, err := f.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.NoError(f.T, err)
	f.Machines[0] = f.View().NodeByUID(f.Machines[0].UID)
}
