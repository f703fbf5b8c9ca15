package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/hosts"
)

// failChecks lets each command fail the checks whose names it contains, unless it is cured.
func (s *shop) failChecks() (cured map[string]bool) {
	cured = map[string]bool{}
	alter := s.alter
	s.alter = func(n *model.Node, m *model.InstanceReportInput) {
		alter(n, m)
		for k := range m.Services {
			r := &m.Services[k]
			command := s.View().Service(r.ID).Command[0]
			for i, c := range r.Checks {
				if strings.Contains(command, c.Name) && !cured[command] {
					r.Checks[i].Status = model.CheckCritical
					r.Health, r.HealthReason, r.Forwarded = model.HealthBad, "its check "+c.Name+" is CRITICAL", false
				}
			}
			if r.Status != model.ServiceRunning {
				r.Checks = nil
			}
		}
	}
	return cured
}

func hostedAt(port int, in model.ApplyProjectInput) model.ApplyProjectInput {
	in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.internal", Port: &port}}
	return in
}

func checkedByCurl(in model.ApplyProjectInput) model.ApplyProjectInput {
	in.Apps[0].App.Checks = []model.Check{{Name: "curl", Kind: model.HealthCheck, Command: []string{"curl"}}}
	return in
}

func (s *shop) writesNothing() {
	s.t.Helper()
	s.pass(15 * time.Second)
	head := s.View().Head()
	s.pass(time.Minute)
	same(s.t, "the revision of an idle cluster", head, s.View().Head())
}

func TestServed_AReleaseMustListenAtThePortOfItsHost(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.failChecks()
		s.up(hostedAt(80, shopFile("web")))
		s.apply(hostedAt(81, shopFile("web=no-host-port-81")))
		s.reach(model.ProjectFailed, "host-port-81 is CRITICAL")
		s.started("web no-host-port-81")
		s.running("web n1")
		same(t, "the changes of the former file", 0, len(s.up(hostedAt(80, shopFile("web"))).Apps[0].Plan.Changes))

		s.up(hostedAt(82, shopFile("web=web2")))
		same(t, "changed", false, s.apply(hostedAt(82, shopFile("web=web2"))).Changed)
	})
}

func TestServed_ACorrectedHostEndsItsCheck(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.failChecks()
		s.apply(hostedAt(81, shopFile("web=no-host-port-81")))
		s.reach(model.ProjectDegraded, "host-port-81 is CRITICAL")
		s.up(hostedAt(80, shopFile("web=no-host-port-81")))
		same(t, "the release", 1, s.View().AppAt("shop/web").LatestRelease)
	})
}

func TestServed_ARunningReleaseGetsNoNewCheck(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096, 4096}, func(t *testing.T, s *shop) {
		s.failChecks()
		s.up(shopFile("web=no-host-port-81"))
		s.up(hostedAt(81, shopFile("web=no-host-port-81")))
		s.started("no-host-port-81")
		_, _, err := s.DrainNode(ctx, model.DrainNodeInput{ID: "n1"})
		wantCode(t, err, "")
		s.pass(15 * time.Second)
		s.running("no-host-port-81 n2")
	})
}

func TestServed_ACheckThatHasNeverPassedClosesNoPort(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096, 4096}, func(t *testing.T, s *shop) {
		cured := s.failChecks()
		file := func(command string, more ...string) model.ApplyProjectInput {
			return hostedAt(80, checkedByCurl(shopFile(slices.Insert(more, 0, "web="+command+" 8080")...)))
		}
		serves := func(want string) {
			t.Helper()
			s.running(want)
			web := s.View().AppAt("shop/web")
			same(t, "admitted and ready", "true 0", fmt.Sprint(s.ReplicasOf(web)[0].Replica.Serving, web.ReadyReplicas))
		}
		s.apply(file("no-curl", "proxy web:HEALTHY"))
		s.pass(5 * time.Second)
		serves("no-curl n1")
		s.reach(model.ProjectFailed, "its dependency web has failed")
		serves("no-curl n1")

		update := file("no-curl-2")
		update.Prune = true
		s.apply(update)
		s.reach(model.ProjectDegraded, "release 2 on n1: its check curl is CRITICAL")
		s.restartServer()
		_, _, err := s.DrainNode(ctx, model.DrainNodeInput{ID: "n1"})
		wantCode(t, err, "")
		s.writesNothing()
		serves("no-curl-2 n2")

		s.apply(file("no-curl-or-host-port-80"))
		s.reach(model.ProjectFailed, "release 3")
		serves("no-curl-2 n2")

		cured["no-curl-2"] = true
		s.up(update)
		s.apply(file("no-curl-3"))
		s.reach(model.ProjectFailed, "release 4")
		s.running("no-curl-2 n2")
	})
}

func TestServed_AServerThatEndsIsNotCompleted(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file     model.ApplyProjectInput
		isServer bool
	}{
		"a host":                {hostedAt(80, shopFile("web")), true},
		"a published port":      {shopFile("web 8080"), true},
		"a check that passed":   {checkedByCurl(shopFile("web")), true},
		"a check that failed":   {checkedByCurl(shopFile("web=no-curl")), false},
		"another app awaits it": {checkedByCurl(shopFile("web 8080", "next web:COMPLETED")), false},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, []int{4096}, func(t *testing.T, s *shop) {
				s.failChecks()
				s.apply(c.file)
				s.pass(10 * time.Second)
				s.acts = map[string]string{"web": "exit 0", "no-curl": "exit 0"}
				s.writesNothing()
				same(t, "completed", !c.isServer, s.View().AppAt("shop/web").Status == model.AppCompleted)
				if c.isServer {
					s.reach(model.ProjectDegraded, "muster up starts it again")
					clear(s.acts)
					same(t, "the plan", "web RERUN", actionsOf(s.up(c.file)))
				}
			})
		})
	}
}

func TestServed_ALateReportDoesNotFailARelease(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		in := shopFile("web")
		in.Apps[0].App.StableFor = new(10 * time.Second)
		s.acts["web"] = "sick"
		s.apply(in)
		s.pass(26 * time.Second)
		clear(s.acts)
		s.reach(model.ProjectRunning, "")
	})
}

// runUntil reports for the node until the app web has a status.
func (f *ingressFarm) runUntil(status model.AppStatus) {
	f.t.Helper()
	for range 60 {
		f.reportAll()
		f.wait(time.Second)
		if f.View().AppAt("web").Status == status {
			return
		}
	}
	f.t.Fatalf("the app is %+v", f.View().AppAt("web"))
}

func TestServed_TheTargetOfAHostFollowsItsRelease(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		deploy := func(command string, port int, protocol model.HostProtocol) {
			in := webApp(2)
			in.Command, in.Replace = []string{command}, true
			in.Hosts = []model.HostInput{{Host: "shop.internal", Port: &port, Protocol: &protocol}}
			f.deployApp(in)
			f.wait(time.Second)
		}
		routes := func(when, want string) {
			t.Helper()
			r := f.table.Site("shop.internal").Routes[0]
			same(t, when, want, fmt.Sprintf("%d%s %v", r.Port, r.Protocol, r.Targets))
		}
		f.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			if len(m.Services) > 0 && f.View().ServicesOf(m.ID)[0].Command[0] == "bad" {
				act(&m.Services[0], "fail")
			}
		}
		deploy("first", 80, model.HostHTTP)
		f.runUntil(model.AppRunning)
		deploy("bad", 81, model.HostH2C)
		f.restartServer()
		routes("during a rollout", "80 map[2:{81 h2c}]")
		f.runUntil(model.AppRunning)
		routes("after its failure", "80 map[]")

		deploy("next", 81, model.HostHTTP)
		deploy("next", 82, model.HostH2C)
		routes("after a correction during a rollout", "80 map[3:{82 h2c}]")
		f.runUntil(model.AppRunning)
		routes("after its success", "82h2c map[]")
		deploy("next", 83, model.HostH2C)
		routes("after a change without a release", "83h2c map[]")

		_, err := f.RollbackApp(ctx, model.RollbackAppInput{ID: "web"})
		wantCode(t, err, "")
		f.runUntil(model.AppRunning)
		routes("after a rollback", "80 map[]")
	})
}

func TestServed_AnOutageIsASymptom(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		in := webApp(1)
		in.Hosts = []model.HostInput{{Host: "shop.internal/api"}}
		id := f.deployApp(in).App.ID
		f.runUntil(model.AppRunning)
		report := func(outages ...model.HostOutageInput) (text string) {
			_, err := f.Hosts().Report(ctx, model.ReportIngressInput{UID: f.nodes[0].UID, Incarnation: 1, Outages: outages})
			wantCode(t, err, "")
			for _, s := range hosts.Symptoms(f.Hosts(), f.View()) {
				text += fmt.Sprintf("%s %s %s: %s", s.Kind, s.App, s.Severity, s.Summary)
			}
			return text
		}
		o := model.HostOutageInput{Host: "shop.internal/api", App: id, Cause: "frozen", Replica: "web-1"}
		const cause = ": web-1 answers nothing, so it is frozen or cut off"
		same(t, "an outage", "HOST app-1 CRITICAL: requests to shop.internal/api fail"+cause, report(o))
		o.Partial = true
		same(t, "a partial one", "HOST app-1 WARNING: not all replicas serve shop.internal/api"+cause, report(o))
		same(t, "its end", "", report())
		same(t, "another host or app", "",
			report(model.HostOutageInput{Host: "gone.internal", App: id}, model.HostOutageInput{Host: o.Host, App: "app-9"}))
		_, _, err := f.StopApp(ctx, id)
		wantCode(t, err, "")
		same(t, "a stopped app", "", report(o))
	})
}

func TestServed_TheHostOfACheckNeedsANewAgent(t *testing.T) {
	t.Parallel()
	f := newFarm(t)
	node := nodeInput("n1", 64, 4096)
	node.Features = slices.DeleteFunc(model.Features(), func(name string) bool { return name == model.FeatureCheckHost })
	_, err := f.RegisterNode(ctx, node)
	wantCode(t, err, "")
	in := webApp(1)
	for kind, host := range map[model.CheckKind]string{model.HTTPCheck: "https://shop", model.TCPCheck: "shop"} {
		in.Checks = []model.Check{{Name: "up", Kind: kind, Host: host}}
		_, err = f.DeployApp(ctx, in)
		wantCode(t, err, model.Invalid)
	}
	in.Checks[0] = model.Check{Name: "up", Kind: model.HTTPCheck, Host: "shop.example"}
	f.deployApp(in)
	f.become(model.AppDeploying, "lacks the feature check-host")
}

func TestServed_ABusyServerFailsNoRelease(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.pass(time.Second)
		s.stop()
		s.world = open(t, setup{dir: s.dir, opened: func(r *registry.Registry) {
			r.RolloutStep = func(step, app string) {
				if step == "start" && app == "worker" {
					time.Sleep(40 * time.Second)
				}
			}
		}})
		s.sequence++
		s.reports[0].Sequence = s.sequence
		_, _, err := s.ReportInstances(ctx, s.reports[0])
		wantCode(t, err, "")
		s.acts["web"] = "sick"
		s.apply(shopFile("web", "worker"))
		s.pass(5 * time.Second)
		s.started("web worker")
		s.pass(45 * time.Second)
		same(t, "after 10 s of attention", model.AppDeploying, s.View().AppAt("shop/web").Status)
		s.pass(25 * time.Second)
		same(t, "after 35 s", model.AppFailed, s.View().AppAt("shop/web").Status)
	})
}
