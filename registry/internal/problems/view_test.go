package problems_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// visitedShop is shop/web with a volume on n1, whose host the ingress of n2 serves.
type visitedShop struct {
	*faultyCluster
	report     model.ReportIngressInput
	conditions []model.NodeConditionInput
}

func withVisitedShop(t *testing.T, test func(*testing.T, *visitedShop)) {
	withTrouble(t, func(t *testing.T, p *faultyCluster) {
		s := &visitedShop{faultyCluster: p}
		p.commit(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n2").Clone()
			n.Features = append(slices.Clip(n.Features), model.IngressFeature(80, 443))
			w.Node(n, "")
		})
		s.report = model.ReportIngressInput{UID: p.Machines[1].UID, Incarnation: 1, Applied: 1 << 30}
		p.tick = func() {
			s.report.Sequence++
			_, err := p.Hosts().Report(fixture.Ctx, s.report)
			fixture.WantCode(t, err, "")
			_, err = p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: s.report.UID, Incarnation: 1, Conditions: &s.conditions})
			fixture.WantCode(t, err, "")
		}
		p.Must(p.SetVolumeBackupKey(fixture.Ctx, "", false))
		in := fixture.ShopFile("web @data")
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80), AllowHTTP: new(true)}}
		in.Apps[0].App.BackupEvery = new(24 * time.Hour)
		p.Up(in)
		p.run(2 * time.Minute)
		s.Has(s.describeHost(), "READY READY")
		test(t, s)
	})
}

func (s *visitedShop) describeHost() string {
	h := s.Hosts().OfApp(fixture.Ctx, "app-1")[0]
	return fmt.Sprint(h.Status, " ", h.State, " ", h.StateReason)
}

func (s *visitedShop) trace(scheme string) string {
	reach, err := s.Hosts().Reach(fixture.Ctx, scheme+"://shop.localhost")
	fixture.WantCode(s.T, err, "")
	return fmt.Sprint(reach.Summary, *reach.Links[len(reach.Links)-1])
}

func (s *visitedShop) failRequests(cause string, partial bool) {
	outage := model.HostOutageInput{Host: "shop.localhost", App: "app-1", Replica: "web-1", Cause: cause, Partial: partial}
	s.report.Outages = []model.HostOutageInput{outage}
	s.run(10 * time.Second)
}

func TestProblems_CountFailingPathsOnceARolloutHasEnded(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.Acts["worker"] = "sick"
		in := fixture.ShopFile("worker")
		in.Keep = []string{"web"}
		s.Apply(in)
		outage := model.HostOutageInput{Host: "shop.localhost", App: "app-1", Cause: "pages"}
		outage.Partial, outage.Paths = true, 7
		s.report.Outages = []model.HostOutageInput{outage}
		s.run(10 * time.Second)
		fixture.Equal(t, "during the rollout", 0, len(s.presentProblems(model.HostNotServed)))
		delete(s.Acts, "worker")
		s.run(15 * time.Second)
		s.Has(s.describeHost(), "READY DEGRADED", "7 paths of shop/web")
	})
}

func TestProblems_EachViewHasAnOutage(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		const cause = "shop/web-1 answers with server errors"
		s.failRequests("errors", true)
		s.Has(s.describeHost(), "READY DEGRADED", cause)
		s.Has(s.trace("https"), "some of its requests fail", cause)
		s.failRequests("errors", false)
		s.Has(s.describeHost(), "READY DOWN", cause)
		s.Has(s.trace("https"), "is not served", cause, "muster logs shop/web")
		s.Has(s.AppVerdict(fixture.Ctx, s.View().App("app-1")), "DEGRADED CRITICAL", cause)
		s.Has(s.Explain("shop"), "DEGRADED", cause)

		s.report.Outages = nil
		reopen(s.faultyCluster.AlertCluster, s.setup)
		s.Wait(10 * time.Second)
		fixture.Equal(t, "before the ingress reports to the next server", 1, len(s.presentProblems(model.HostNotServed)))
		s.run(15 * time.Second)
		fixture.Equal(t, "afterwards", 0, len(s.presentProblems(model.HostNotServed)))
	})
}

func TestProblems_TheOnlyIngressLacksPort80(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.conditions = []model.NodeConditionInput{{Code: model.IngressPortInUse, Message: "stop nginx", Notice: true}}
		s.run(10 * time.Second)
		s.WantAlerts(time.Minute, "problem node/n2")
		s.Has(s.trace("http"), "is not served", "stop nginx")
		s.Has(s.trace("https"), "may be served")
		s.Has(s.describeHost(), "READY DEGRADED", "plain HTTP")
		s.conditions = nil
		s.run(10 * time.Second)
		fixture.Equal(t, "the all-clear", "the condition INGRESS_PORT_IN_USE has ended on node n2",
			s.WantAlerts(time.Minute, "resolved node/n2")[0].Summary)
	})
}

func TestProblems_AnAppOutlivesItsAgent(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		s.silence(true, 1)
		s.run(40 * time.Second)
		s.Has(s.Explain("shop/web"), "CRITICAL", "is UNREACHABLE", "muster why n1", "not return: muster project recover")
		s.Has(s.Explain("data"), "is on node n1, which is UNHEALTHY")
		latencies := make([]int64, len(model.LatencyBounds())+1)
		s.report.Requests = []model.RequestCountInput{{App: "app-1", Statuses: []int64{0, 1, 0, 0, 0}, Latencies: latencies}}
		s.run(10 * time.Second)
		for _, id := range []string{"shop", "shop/web"} {
			s.Has(s.Explain(id), "WARNING", "still served", "!DOWN", "!recover")
		}
		s.Has(s.trace("https"), "!not served")
		s.failRequests("no-connection", false)
		s.Has(s.Explain("shop/web"), "is DOWN", "not return: muster project recover")
		s.Has(s.trace("https"), "is not served")
	})
}

func TestProblems_AVolumeWithoutAnyBackup(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.Has(s.Explain("data"), "nothing is wrong")
		clear(s.Disks.Backups)
		s.Must(s.ScanVolumeBackups(fixture.Ctx, "data"))
		s.run(20 * time.Second)
		s.Has(s.Explain("shop"), "DEGRADED", "the volume data has no backup", "muster volume backup data")
		limited := model.WithPrincipal(fixture.Ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n2"}}})
		fixture.Equal(t, "why and the list for a limited key", len(s.Problems(limited, 0)), s.WhyCluster(limited).ProblemCount)
		s.Must(s.BackUpVolume(fixture.Ctx, "data"))
		s.run(20 * time.Second)
		s.Has(s.Explain("shop"), "RUNNING")
	})
}

func TestProblems_AFrozenReplicaIsNoWrongPort(t *testing.T) {
	t.Parallel()
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		in := fixture.WebApp(1)
		in.Hosts = []model.HostInput{{Host: "shop.localhost"}}
		f.MustDeploy(in)
		f.RunUntil(model.AppRunning)
		f.AnswerProbesWith(t, map[model.LinkKind]string{model.LinkRoute: model.ProbeNoAnswer, model.LinkListener: "[::]:80"})
		f.WantWhy("https://shop.localhost", "muster app restart web")
	})
}
