package registry_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestHosts_Refusals(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		f.giveHost("web", "bücher.internal")
		_, err := f.tryHosts("other", model.HostInput{Host: "XN--bcher-kva.internal./"})
		wantCode(t, err, model.Conflict)
		for _, bad := range [][]model.HostInput{
			{{Host: "a"}},
			{{Host: "a.internal"}, {Host: "A.internal"}},
			{{Host: "a.internal", Port: new(70000)}},
			{{Host: "a.internal", AllowFrom: []string{"office"}}},
			{{Host: "a.internal", Logins: []string{"hunter2"}}},
			{{Host: "a.internal", Logins: []string{"ann:$apr1$hunter2"}}},
			{{Host: "a.internal", RedirectTo: new("ftp://b.internal")}},
			{{Host: "a.internal", RedirectTo: new("a.internal/new")}},
			{{Host: "a.internal", RedirectTo: new("b.internal")}, {Host: "b.internal", RedirectTo: new("a.internal")}},
		} {
			_, err := f.tryHosts("other", bad...)
			wantCode(t, err, model.Invalid)
			same(t, "the error has a password", false, strings.Contains(err.Error(), "hunter2"))
		}
		_, err = f.DeployApp(ctx, model.DeployAppInput{Name: "web", Reset: []string{"port"}})
		wantCode(t, err, model.Invalid)
		same(t, "sites", 1, len(f.table.Sites))

		f.giveHost("other", "bücher.internal/api")
		site := f.table.Site("xn--bcher-kva.internal")
		same(t, "apps", "app-2 app-1", site.Route("/api/v1").App+" "+site.Route("/apis").App)
	})
}

func TestHosts_KeepTheirProtectionAndTheirSecrets(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		locked := model.HostInput{Host: "a.example", Logins: []string{"ann:hunter2"}, AllowFrom: []string{"10.1.2.3/8"}}
		_, err := f.tryHosts("web", locked, model.HostInput{Host: "b.internal", Pinned: new(true)})
		same(t, "the error", nil, err)
		head := f.View().Head().Revision
		again, _ := f.tryHosts("web", locked)
		same(t, "the revision after a repetition", head, again.Revision)

		d, _ := f.tryHosts("web", model.HostInput{Host: "a.example", Port: new(81)})
		same(t, "the change", "a.example (port 81, login for ann, only from 10.0.0.0/8)", d.Changes[0].To)
		same(t, "the release", 1, d.Release.Number)
		same(t, "the hash", true, strings.HasPrefix(f.table.Site("a.example").Routes[0].Users["ann"], "$2a$"))

		whole := webApp(0)
		whole.Replace = true
		f.deployApp(whole)
		f.wait(time.Second)
		same(t, "only the pinned host is left", true, len(f.table.Sites) == 1 && f.table.Site("b.internal") != nil)
		same(t, "outdated records of the directory", 0, f.Traffic().Outdated().Len())

		changes, err := f.store.ChangesAfter(ctx, 0, 1000)
		same(t, "the error", nil, err)
		log := ""
		for _, c := range changes {
			if c.Stored != nil {
				log += c.Stored.Body + string(c.Stored.Sealed)
			}
			log += c.Object + c.Reason
		}
		same(t, "the log has hosts and issuers", true, strings.Contains(log, `"ann"`) && strings.Contains(log, "thumbprint"))
		same(t, "secrets in the log", "", regexp.MustCompile(`PRIVATE|hunter2|\$2a\$`).FindString(log))
	})
}

func (f *ingressFarm) runReplicas() {
	for range 15 {
		f.reportAll()
		f.wait(time.Second)
	}
}

func TestHosts_SharePort80WithNobody(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		proxy := webApp(1)
		proxy.Publish = &model.Published{Port: 80, Protocol: model.TCP}
		proxy.Surge = new(0)
		f.deployApp(proxy)
		f.runReplicas()
		f.giveHost("shop", "shop.example")
		f.wantWhy("https://shop.example", "INGRESS BROKEN no node answers for hosts (n1: web-1 (svc-1) publishes")
		f.deployApp(model.DeployAppInput{Env: model.Map{"A": "next"}})
		f.runReplicas()
		same(t, "the release of the older publisher", 2, f.View().AppAt("web").CurrentRelease)
		same(t, "orders and conditions", []any{0, "NO_INGRESS"}, []any{len(f.orders), f.hostConditions()})

		_, _, err := f.StopApp(ctx, "web")
		same(t, "the error", nil, err)
		f.runReplicas()
		same(t, "orders and conditions", []any{1, ""}, []any{len(f.orders), f.hostConditions()})
		f.deployApp(proxy)
		f.runReplicas()
		if a := f.View().AppAt("web"); !strings.Contains(a.StatusReason, "muster node label n1 ingress=off") {
			t.Errorf("the app is %s: %s", a.Status, a.StatusReason)
		}
		_, _, err = f.LabelNode(ctx, model.LabelInput{ID: "n1", Set: model.Map{"ingress": "off"}})
		same(t, "the error", nil, err)
		f.runReplicas()
		same(t, "the app", model.AppRunning, f.View().AppAt("web").Status)
		same(t, "sites on the node", 0, len(f.table.Sites))
	})
}

func TestHosts_WhyAndRequests(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		const url = "https://shop.example/api/cart"
		f.wantWhy(url, "ROUTE BROKEN no app has the host")
		f.giveHost("web", "shop.example/api")
		f.wantWhy("https://shop.example/apis", "ROUTE BROKEN shop.example has only the paths /api")
		f.wantWhy(url, "REPLICA BROKEN web has 0 replicas")
		f.deployApp(webApp(1))
		f.wantWhy(url, "REPLICA BROKEN no replica runs")
		f.runReplicas()
		f.wantWhy(url, "CHECK OK 1 of 1 healthy")
		f.alter = func(_ *model.Node, m *model.InstanceReportInput) { m.Services[0].Health = model.HealthBad }
		f.reportAll()
		f.wantWhy(url, "CHECK BROKEN web-1 is UNHEALTHY")

		report := model.ReportIngressInput{UID: f.nodes[0].UID, Incarnation: 1, Sequence: 7, Applied: f.table.Revision}
		report.Unreachable = []string{f.View().Instance("i-1").Addr + ":80"}
		report.Requests = []model.RequestCountInput{
			{App: "app-1", Statuses: []int64{0, 90, 0, 7, 3}, Latencies: []int64{3: 50, 9: 50, 14: 0}},
		}
		for range 2 {
			_, err := f.Hosts().Report(ctx, report)
			same(t, "the error", nil, err)
		}
		f.wantWhy(url, "REPLICA BROKEN n1 cannot connect to web-1")
		same(t, "requests", "{100 7 3 10 990}", fmt.Sprint(*f.Hosts().Requests("app-1")))
		f.ahead.Add(int64(5 * time.Minute))
		same(t, "requests later", model.RequestStats{}, *f.Hosts().Requests("app-1"))
		f.ahead.Add(int64(10 * time.Minute))
		for span, want := range map[time.Duration]string{time.Minute: "10s", time.Hour: "1m0s 100/3", 24 * time.Hour: "10m0s 100/3"} {
			history, err := f.Hosts().RequestHistory("app-1", span)
			same(t, "the error", nil, err)
			got := history.Step.String()
			for _, p := range history.Points {
				got += fmt.Sprintf(" %d/%d", p.Count, p.ServerErrors)
			}
			same(t, "the history", want, got)
		}
		_, err := f.Hosts().RequestHistory("app-1", 25*time.Hour)
		wantCode(t, err, model.Invalid)
		report.Requests[0].Statuses = make([]int64, 6)
		_, err = f.Hosts().Report(ctx, report)
		wantCode(t, err, model.Invalid)
	})
}

func TestHosts_OfTheConsole(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		set := func(name string, allowed ...string) error {
			defer f.wait(time.Second)
			_, _, err := f.Hosts().SetConsole(ctx, name, allowed)
			return err
		}
		f.giveHost("web", "shop.internal/app")
		wantCode(t, set("shop.internal"), model.Conflict)
		same(t, "the errors", []error{nil, nil}, []error{set("old.internal", "192.0.2.1"), set("ops.internal")})
		same(t, "allowed", "[192.0.2.1/32]", fmt.Sprint(f.table.Site("ops.internal").Routes[0].AllowFrom))
		_, err := f.tryHosts("web", model.HostInput{Host: "ops.internal/app"})
		wantCode(t, err, model.Conflict)
		secret, accepts := f.table.ConsoleSecret, f.Hosts().IsConsoleRequest
		same(t, "accepted", []bool{true, false, false, false}, []bool{
			accepts("ops.internal", secret), accepts("ops.internal", "x"), accepts("old.internal", secret), accepts("", ""),
		})

		f.keyless = true
		f.restartServer()
		same(t, "served without keys", false,
			f.table.Site("ops.internal") != nil || f.Hosts().IsConsoleRequest("ops.internal", secret))
		wantCode(t, set("new.internal"), model.Conflict)
		same(t, "the error of a removal", nil, set(""))
	})
}
