package discovery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func scrapeTargets(f *fixture.Cluster, service string) []*model.Entry {
	filter := model.RegistrationFilter{Protocol: "prometheus", Service: service}
	found, err := f.RegistrationsWithLabelTargets(filter, false)
	fixture.NoError(f.T, err)
	return found.Entries
}

func TestLabelTargets_HaveTheAddressOfTheirPort(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192}, func(t *testing.T, f *fixture.Cluster) {
		scraped := []model.RegistrationSpec{
			{Cluster: "prod", Protocol: "http", Annotations: model.Map{"prometheus.io/scrape": "true"}},
		}
		cases := map[string]struct {
			scrape, port, want string
			ports              []model.PortMapping
			entries            []model.RegistrationSpec
		}{
			"own-port":   {scrape: "true", want: "replica:80"},
			"other-port": {scrape: "true", port: "91", ports: []model.PortMapping{{Port: 8080, Target: 80}}, want: "replica:91"},
			"published":  {scrape: "true", port: "91", ports: []model.PortMapping{{Port: 8090, Target: 90, Count: 2}}, want: "node:8091"},
			"udp":        {scrape: "true", port: "91", ports: []model.PortMapping{{Port: 8191, Target: 91, Protocol: model.UDP}}, want: "replica:91"},
			"has-target": {scrape: "true", entries: scraped},
			"bad-port":   {scrape: "true", port: "70000"},
			"opted-out":  {scrape: "false"},
		}
		for name, c := range cases {
			app := fixture.AppAt("shop/"+name, 1, model.Runtime{Ports: c.ports})
			app.Labels = model.Map{"prometheus.io/scrape": c.scrape, "prometheus.io/port": c.port, "prometheus.io/path": "/{{", "team": "a"}
			app.RegisterWhenStable = c.entries
			_, err := f.DeployApp(fixture.Ctx, app)
			fixture.NoError(t, err)
		}
		f.SettleApps(t)
		for name, c := range cases {
			got := ""
			for _, target := range scrapeTargets(f, name) {
				instance := f.View().Instance(f.Service(model.ServiceID(target.Owners[0])).InstanceID)
				hosts := map[string]string{instance.Addr: "replica", f.Machines[0].Addr: "node"}
				got += fmt.Sprint(hosts[target.Address], ":", *target.Port)
				fixture.Equal(t, "the annotations", model.Map{"prometheus.io/scrape": "true", "prometheus.io/path": "/{{"}, target.Annotations)
			}
			fixture.Equal(t, "the target of "+name, c.want, got)
		}
		fixture.Equal(t, "entries in the feed", len(cases), len(fixture.Entries(t, f.Server, "")))
	})
}

func TestLabelTargets_FollowHealthAndOmitCopies(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		expect := func(healthy, withheld int) {
			t.Helper()
			s.SettleApps(t)
			unhealthy, err := s.Withheld(model.RegistrationFilter{})
			fixture.NoError(t, err)
			fixture.Equal(t, "healthy and withheld targets", []int{healthy, withheld},
				[]int{len(scrapeTargets(s.Cluster, "")), len(unhealthy)})
		}
		file := fixture.ShopFile("worker")
		file.Apps[0].App.Labels = model.Map{"prometheus.io/scrape": "true", "prometheus.io/port": "9100"}
		s.Up(file)
		s.Must(s.Versions().Copy(fixture.Ctx, model.CopyProjectInput{Name: "shop", As: "try"}))
		expect(1, 0)
		fixture.Equal(t, "the started replicas", []string{"worker", "worker"}, s.Starts)
		s.Acts["worker"] = "unhealthy"
		expect(0, 1)
		s.Down(false, model.ProjectRemoved)
		expect(0, 0)
	})
}

func TestLabelTargets_StayDuringPartitionProtection(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		app := fixture.WebApp(1)
		app.Labels = model.Map{"prometheus.io/scrape": "true"}
		f.Runs(app)
		for _, node := range f.Machines {
			f.Silent[node.UID] = true
		}
		f.Advance(time.Minute)
		if targets := scrapeTargets(f, "web"); len(targets) != 1 || targets[0].Status != model.EntryStale {
			t.Errorf("targets = %v, want one that is stale", targets)
		}
	})
}
