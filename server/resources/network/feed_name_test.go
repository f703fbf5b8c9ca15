package network_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/discovery"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func addEntry(f *fixture.Cluster, cluster, service, address string) {
	input := model.RegisterInput{Cluster: cluster, Protocol: "tcp", Service: service, Address: address}
	fixture.NoError(f.T, fixture.ErrOf3(f.Discovery.Register(fixture.Ctx, input)))
}

// addUnreportedService registers main/mail, which is not published because nothing reports its check.
func addUnreportedService(f *fixture.Cluster) {
	f.NewChecker = externalcheck.New
	checks := []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: time.Hour}}
	input := model.RegisterServiceInput{Name: "mail", Address: "198.51.100.1", Port: 25, Checks: checks}
	fixture.NoError(f.T, fixture.ErrOf3(f.RegisterService(fixture.Ctx, input)))
}

// A node knows a feed name only while it has a manual entry or an external service, and its entries include no
// replicas.
func TestDirectory_HasFeedNamesWithoutReplicas(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		node := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		expect := func(name, want string) {
			t.Helper()
			f.SettleApps(t)
			entries, known := node.FeedEntries(name)
			var addresses []string
			for _, entry := range entries {
				addresses = append(addresses, entry.Address.String())
			}
			slices.Sort(addresses)
			fixture.Equal(t, name, want, fmt.Sprint(known, addresses))
		}
		foreign := &model.Registration{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "192.0.2.9"}
		fixture.NoError(t, f.Discovery.TakeForeign(fixture.Ctx, []discovery.Foreign{{Subject: "s", Entry: foreign}}))
		expect("db.prod", "false []")
		addEntry(f, "Prod", "DB", "192.0.2.1")
		expect("db.prod", "true [192.0.2.1 192.0.2.9]")
		f.DeployAt(t, "prod/db", 1, model.Runtime{})
		expect("db.prod", "true [192.0.2.1 192.0.2.9]")
		f.DeployAt(t, "prod/db", 0, model.Runtime{})
		for range 4 { // the replica drains
			f.SettleApps(t)
		}
		expect("db.prod", "true [192.0.2.1 192.0.2.9]")
		manual := model.DeregisterInput{Cluster: "Prod", Protocol: "tcp", Service: "DB", Address: "192.0.2.1"}
		fixture.NoError(t, fixture.ErrOf3(f.Discovery.Deregister(fixture.Ctx, manual)))
		expect("db.prod", "false []")

		addUnreportedService(f)
		expect("mail.main", "true []")
		renamed := model.UpdateServiceInput{ID: "mail", Checks: []model.Check{}}
		renamed.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "smtp"}}
		fixture.NoError(t, fixture.ErrOf3(f.UpdateService(fixture.Ctx, renamed)))
		expect("mail.main", "false []")
		node = fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		expect("mail.prod", "true [198.51.100.1]")
		fixture.NoError(t, fixture.ErrOf3(f.RemoveService(fixture.Ctx, "mail")))
		expect("mail.prod", "false []")
	})
}

// Adding an entry to a name that has twenty sends a node at most 200 bytes.
func TestDirectory_SendsOnlyTheChangedEntryOfAName(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		for host := range 20 {
			addEntry(f, "prod", "db", fmt.Sprint("192.0.2.", host+1))
		}
		node := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
		before := node.Bytes
		addEntry(f, "prod", "db", "192.0.2.99")
		fixture.SettleDirectory(t, f.Server)
		if sent := node.Bytes - before; sent == 0 || sent > 200 {
			t.Errorf("one entry took %d bytes, want 1 to 200", sent)
		}
	})
}

// For a feed name, Reach says whether the instance resolves it to the right address, and otherwise why not.
func TestReach_ExplainsFeedNames(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
		f.DeployAt(t, "shop/web", 1, model.Runtime{})
		f.DeployAt(t, "shop/vault", 1, model.Runtime{Internal: new(true)})
		addEntry(f, "prod", "db", "192.0.2.1")
		addEntry(f, "prod", "cache", "192.0.2.2")
		addUnreportedService(f)
		f.SettleApps(t)
		expect := func(from, name string, status model.LinkStatus, text string) {
			t.Helper()
			reach, err := f.Traffic.Reach(fixture.Ctx, from, name+".feed.internal:5432")
			fixture.NoError(t, err)
			if link := reach.Links[0]; reach.Reachable || link.Status != status || !strings.Contains(link.Text, text) {
				t.Errorf("%s: %v, want %s with %q", reach.Summary, link, status, text)
			}
		}
		expect("shop/web", "db.prod", model.LinkUnknown, "too old")

		upgraded := fixture.SameNodeInput(f.Machines[0])
		upgraded.Features = append(model.Features(), model.FeatureFeedNames)
		_, err := f.NodeSync.RegisterNode(fixture.Ctx, upgraded)
		fixture.NoError(t, err)
		f.Machines[0] = f.View().NodeByUID(f.Machines[0].UID)
		f.AnswerProbesWith(t, map[model.LinkKind]string{model.LinkName: "192.0.2.1"})
		expect("shop/web", "db.prod", model.LinkOK, "to 192.0.2.1")
		expect("shop/web", "cache.prod", model.LinkBroken, "instead of 192.0.2.2")
		expect("shop/web", "mail.main", model.LinkBroken, "no service")
		expect("shop/web", "web.shop", model.LinkUnknown, "has no external service")
		expect("shop/vault", "db.prod", model.LinkBroken, "is internal")
	})
}

// An app's replicas join an external service under its name only if both chose that name, and otherwise the deployment
// warns.
func TestDirectory_ANameThatAnAppShares(t *testing.T) {
	chosen := []model.RegistrationSpec{{Cluster: "main", Protocol: "tcp", Service: "web"}}
	for name, c := range map[string]struct {
		external, app []model.RegistrationSpec
		isShared      bool
	}{
		"both chose it":          {chosen, chosen, true},
		"the app displaces it":   {nil, chosen, false},
		"the app has it by luck": {chosen, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fixture.WithCluster(t, []int{4096}, func(t *testing.T, f *fixture.Cluster) {
				f.NewChecker = externalcheck.New
				node := fixture.FollowAsNode(t, f.Server, f.Machines[0], "")
				external := model.RegisterServiceInput{Name: "web", Address: "198.51.100.1", Port: 80, Replace: true}
				external.RegisterWhenStable = c.external
				fixture.NoError(t, fixture.ErrOf3(f.RegisterService(fixture.Ctx, external)))
				app := fixture.WebApp(1)
				app.RegisterWhenStable = c.app
				warnings := fmt.Sprint(f.MustDeploy(app).Warnings)
				fixture.Equal(t, "whether it warns", !c.isShared, strings.Contains(warnings, "external service"))
				fixture.NoError(t, fixture.ErrOf3(f.RegisterService(fixture.Ctx, external)))
				f.Advance(30 * time.Second)
				f.SettleApps(t)
				forAll, _ := node.FeedEntries("web.main")
				if len(forAll) != 1 || forAll[0].Address.String() != external.Address {
					t.Errorf("every asker gets %v, want only the external service", forAll)
				}
				reachable, _ := node.FeedEntriesFor(&directory.Member{Project: "main"}, "web.main")
				fixture.Equal(t, "the replicas in an answer", fixture.When(c.isShared, 1), len(reachable)-1)

				fixture.NoError(t, fixture.ErrOf3(f.RemoveService(fixture.Ctx, "web@198.51.100.1")))
				f.SettleApps(t)
				reachable, known := node.FeedEntriesFor(&directory.Member{Project: "main"}, "web.main")
				fixture.Equal(t, "the replicas after the move", fixture.When(c.app != nil, 1), len(reachable))
				fixture.Equal(t, "whether the node answers", c.app != nil, known)
				_, known = node.FeedEntries("web.main")
				fixture.Equal(t, "whether an older agent answers", false, known)
			})
		})
	}
}
