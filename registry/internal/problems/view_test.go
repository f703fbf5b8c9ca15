package problems_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func trace(s *healthtest.VisitedShop, scheme string) string {
	reach, err := s.Hosts().Reach(fixture.Ctx, scheme+"://shop.localhost")
	fixture.NoError(s.T, err)
	return fmt.Sprint(reach.Summary, *reach.Links[len(reach.Links)-1])
}

func TestProblems_CountFailingPathsOnceARolloutHasEnded(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		s.Acts["worker"] = "sick"
		in := fixture.ShopFile("worker")
		in.Keep = []string{"web"}
		s.Apply(in)
		outage := model.HostOutageInput{Host: "shop.localhost", App: "app-1", Cause: "pages"}
		outage.Partial, outage.Paths = true, 7
		s.IngressReport.Outages = []model.HostOutageInput{outage}
		s.RunFor(10 * time.Second)
		fixture.Equal(t, "during the rollout", 0, len(presentProblems(s.FaultyCluster, model.HostNotServed)))
		delete(s.Acts, "worker")
		s.RunFor(15 * time.Second)
		s.Has(s.DescribeHost(), "READY DEGRADED", "7 paths of shop/web")
	})
}

func TestProblems_EachViewHasAnOutage(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(_ *testing.T, s *healthtest.VisitedShop) {
		const cause = "shop/web-1 answers with server errors"
		s.FailRequests("errors", true)
		s.Has(s.DescribeHost(), "READY DEGRADED", cause)
		s.Has(trace(s, "https"), "some of its requests fail", cause)
		s.FailRequests("errors", false)
		s.Has(s.DescribeHost(), "READY DOWN", cause)
		s.Has(trace(s, "https"), "is not served", cause, "muster logs shop/web")
		s.Has(s.AppVerdict(fixture.Ctx, s.View().App("app-1")), "DEGRADED CRITICAL", cause)
		s.Has(s.Explain("shop"), "DEGRADED", cause)

		s.IngressReport.Outages = nil
		healthtest.Reopen(s.FaultyCluster.AlertCluster, s.Setup)
		s.Wait(10 * time.Second)
		fixture.Equal(t, "before the ingress reports to the next server", 1, len(presentProblems(s.FaultyCluster, model.HostNotServed)))
		s.RunFor(15 * time.Second)
		fixture.Equal(t, "afterwards", 0, len(presentProblems(s.FaultyCluster, model.HostNotServed)))
	})
}

func TestProblems_TheOnlyIngressLacksPort80(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		s.NodeConditions = []model.NodeConditionInput{{Code: model.IngressPortInUse, Message: "stop nginx", Notice: true}}
		s.RunFor(10 * time.Second)
		s.WantAlerts(time.Minute, "problem node/n2")
		s.Has(trace(s, "http"), "is not served", "stop nginx")
		s.Has(trace(s, "https"), "may be served")
		s.Has(s.DescribeHost(), "READY DEGRADED", "plain HTTP")
		s.NodeConditions = nil
		s.RunFor(10 * time.Second)
		fixture.Equal(t, "the all-clear", "the condition INGRESS_PORT_IN_USE has ended on node n2",
			s.WantAlerts(time.Minute, "resolved node/n2")[0].Summary)
	})
}

func TestProblems_AnAppOutlivesItsAgent(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(_ *testing.T, s *healthtest.VisitedShop) {
		s.SilenceNodes(true, 1)
		s.RunFor(40 * time.Second)
		s.Has(s.Explain("shop/web"), "CRITICAL", "is UNREACHABLE", "muster why n1", "not return: muster project recover")
		s.Has(s.Explain("data"), "is on node n1, which is UNHEALTHY")
		latencies := make([]int64, len(model.LatencyBounds())+1)
		s.IngressReport.Requests = []model.RequestCountInput{{App: "app-1", Statuses: []int64{0, 1, 0, 0, 0}, Latencies: latencies}}
		s.RunFor(10 * time.Second)
		for _, id := range []string{"shop", "shop/web"} {
			s.Has(s.Explain(id), "WARNING", "still served", "!DOWN", "!recover")
		}
		s.Has(trace(s, "https"), "!not served")
		s.FailRequests("no-connection", false)
		s.Has(s.Explain("shop/web"), "is DOWN", "not return: muster project recover")
		s.Has(trace(s, "https"), "is not served")
	})
}

func TestProblems_AVolumeWithoutAnyBackup(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		s.Has(s.Explain("data"), "nothing is wrong")
		clear(s.Disks.Backups)
		s.Must(s.ScanVolumeBackups(fixture.Ctx, "data"))
		s.RunFor(20 * time.Second)
		s.Has(s.Explain("shop"), "DEGRADED", "the volume data has no backup", "muster volume backup data")
		limited := model.WithPrincipal(fixture.Ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n2"}}})
		fixture.Equal(t, "why and the list for a limited key", len(s.Problems(limited, 0)), s.WhyCluster(limited).ProblemCount)
		s.Must(s.BackUpVolume(fixture.Ctx, "data"))
		s.RunFor(20 * time.Second)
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
