package apps_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// The label prometheus.io/scrape makes each replica of an app a scrape target, on the port of prometheus.io/port or
// else that of the app. If the node publishes that TCP port, the target is the node. Targets are not in the feed.
func TestLabelTargets_HaveTheAddressOfTheScrapedPort(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name       string
		portLabel  string
		published  []model.PortMapping
		wantAtNode bool // otherwise at the replica
		wantPort   int
	}{
		{
			name:     "the port of the app",
			wantPort: 80,
		},
		{
			name:      "another port, which is not published",
			portLabel: "91",
			published: []model.PortMapping{{Port: 8080, Target: 80}},
			wantPort:  91,
		},
		{
			name:       "the second port of a published range",
			portLabel:  "91",
			published:  []model.PortMapping{{Port: 8090, Target: 90, Count: 2}}, // 8090 to 90, 8091 to 91
			wantAtNode: true,
			wantPort:   8091,
		},
		{
			name:      "a port that is published only for UDP",
			portLabel: "91",
			published: []model.PortMapping{{Port: 8191, Target: 91, Protocol: model.UDP}},
			wantPort:  91,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := fixture.NewCluster(t, nodeMemoryMB)
				app := webAppOnPort80()
				app.Runtime.Ports = test.published
				app.Labels = model.Map{
					"prometheus.io/scrape": "true",
					"prometheus.io/port":   test.portLabel,
					"prometheus.io/path":   "/{{", // must not be read as a template
					"team":                 "a",   // is not for Prometheus, so it becomes no annotation
				}

				replica := runApp(t, cluster, app)

				targets := scrapeTargets(t, cluster.Server, "web")
				if len(targets) != 1 {
					t.Fatalf("targets = %+v, want one", targets)
				}
				wantAddress := cluster.View().Instance(replica.InstanceID).Addr
				if test.wantAtNode {
					wantAddress = cluster.NodeOf(replica).Addr
				}
				fixture.Equal(t, "address", wantAddress, targets[0].Address)
				fixture.Equal(t, "port", &test.wantPort, targets[0].Port)
				fixture.Equal(t, "owners", []string{string(replica.ID)}, targets[0].Owners)
				wantAnnotations := model.Map{"prometheus.io/scrape": "true", "prometheus.io/path": "/{{"}
				fixture.Equal(t, "annotations", wantAnnotations, targets[0].Annotations)
				// The feed has only the default entry of the app, and no target. The empty name matches all.
				fixture.Equal(t, "entries in the feed", 1, len(fixture.Entries(t, cluster.Server, "")))
			})
		})
	}
}

// Labels make no scrape target if they opt out, if their port is invalid, or if Prometheus would scrape a replica
// twice.
func TestLabelTargets_AreOmittedIfUnwantedInvalidOrRedundant(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		labels  model.Map
		entries []model.RegistrationSpec
	}{
		{
			name:   "the app opts out",
			labels: model.Map{"prometheus.io/scrape": "false"},
		},
		{
			name:   "the port is above 65535",
			labels: model.Map{"prometheus.io/scrape": "true", "prometheus.io/port": "70000"},
		},
		{
			name:   "an entry of the app is already scraped",
			labels: model.Map{"prometheus.io/scrape": "true"},
			entries: []model.RegistrationSpec{
				{Cluster: "prod", Protocol: "http", Annotations: model.Map{"prometheus.io/scrape": "true"}},
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := fixture.NewCluster(t, nodeMemoryMB)
				app := webAppOnPort80()
				app.Labels, app.RegisterWhenStable = test.labels, test.entries

				runApp(t, cluster, app)

				fixture.Equal(t, "targets", 0, len(scrapeTargets(t, cluster.Server, "web")))
				// The feed still has the app's one ordinary entry. The empty name matches all.
				fixture.Equal(t, "entries in the feed", 1, len(fixture.Entries(t, cluster.Server, "")))
			})
		})
	}
}

// Like an entry, the scrape target of an unhealthy replica is withheld, and that of a removed one is gone. A copy of a
// project has the labels of its original, but must not be scraped in its name.
func TestLabelTargets_FollowHealthAndOmitCopies(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{nodeMemoryMB}, func(t *testing.T, shop *fixture.Shop) {
		project := fixture.ShopFile("worker") // the project shop, with one app that runs the command "worker"
		project.Apps[0].App.Labels = model.Map{"prometheus.io/scrape": "true", "prometheus.io/port": "9100"}
		shop.Up(project)

		// The copy try runs a second worker, but only that of shop is a target.
		_, _, err := shop.Versions.Copy(fixture.Ctx, model.CopyProjectInput{Name: "shop", As: "try"})
		fixture.NoError(t, err)
		wantTargetCounts(t, shop.Cluster, targetCounts{Listed: 1, Withheld: 0})
		fixture.Equal(t, "commands started for the original and the copy", []string{"worker", "worker"}, shop.Starts)

		shop.Acts["worker"] = "unhealthy" // the node reports each replica with that command as unhealthy
		wantTargetCounts(t, shop.Cluster, targetCounts{Listed: 0, Withheld: 1})

		_, _, err = shop.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"})
		fixture.NoError(t, err)
		awaitProjectStatus(shop, model.ProjectRemoved)
		wantTargetCounts(t, shop.Cluster, targetCounts{Listed: 0, Withheld: 0})
	})
}

// If all nodes go silent together, the server itself may be cut off. A scrape target then stays, as STALE.
func TestLabelTargets_StayDuringPartitionProtection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := fixture.NewCluster(t, nodeMemoryMB, nodeMemoryMB, nodeMemoryMB) // three nodes
		const replicas = 1
		app := fixture.WebApp(replicas)
		app.Labels = model.Map{"prometheus.io/scrape": "true"}
		runApp(t, cluster, app)

		for _, node := range cluster.Machines {
			cluster.Silent[node.UID] = true
		}
		cluster.Advance(time.Minute)

		targets := scrapeTargets(t, cluster.Server, "web")
		if len(targets) != 1 || targets[0].Status != model.EntryStale {
			t.Errorf("targets = %+v, want one that is STALE", targets)
		}
	})
}

// webAppOnPort80 returns the app shop/web, with one replica.
func webAppOnPort80() model.DeployAppInput {
	app := fixture.WebApp(1)
	app.Project = "shop"
	return app
}

// runApp deploys an app with one replica, and returns that replica after the rollout.
func runApp(t *testing.T, cluster *fixture.Cluster, input model.DeployAppInput) *model.Service {
	t.Helper()
	deployment, err := cluster.Apps.DeployApp(fixture.Ctx, input)
	fixture.NoError(t, err)
	cluster.SettleApps(t)
	app := cluster.Seen(fixture.Ctx).App(deployment.App.ID)
	fixture.Equal(t, "status of the app", model.AppRunning, app.Status)
	return cluster.Apps.ReplicasOf(app)[0]
}

// awaitProjectStatus lets virtual time pass until the project shop has a status.
func awaitProjectStatus(shop *fixture.Shop, status model.ProjectStatus) {
	const anyReason = ""
	shop.Reach(status, anyReason)
}

// scrapeTargets returns what Prometheus finds under a service name. An empty name matches all.
func scrapeTargets(t *testing.T, server *fixture.Server, service string) []*model.Entry {
	t.Helper()
	filter := model.RegistrationFilter{Protocol: "prometheus", Service: service}
	const allPriorities = false
	found, err := server.Discovery.RegistrationsWithLabelTargets(filter, allPriorities)
	fixture.NoError(t, err)
	return found.Entries
}

type targetCounts struct{ Listed, Withheld int }

// wantTargetCounts lets the nodes report for a few seconds, and counts the scrape targets of all apps.
func wantTargetCounts(t *testing.T, cluster *fixture.Cluster, want targetCounts) {
	t.Helper()
	cluster.SettleApps(t)
	withheld, err := cluster.Discovery.Withheld(model.RegistrationFilter{})
	fixture.NoError(t, err)
	got := targetCounts{
		Listed:   len(scrapeTargets(t, cluster.Server, "")),
		Withheld: len(withheld),
	}
	fixture.Equal(t, "scrape targets", want, got)
}
