package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// explain returns the answer of why as one text.
func (f *farm) explain(id string) string {
	f.t.Helper()
	why, err := f.Why(ctx, id, false)
	if err != nil || why == nil {
		f.t.Fatalf("why %q: %v", id, err)
	}
	text := fmt.Sprint(why.Severity, " ", why.Summary, why.Because)
	for _, r := range why.Remedies {
		text += " do: " + r.Text
	}
	return text
}

// has checks that a text contains each part, or lacks it if it begins with "!".
func (f *farm) has(text any, parts ...string) {
	f.t.Helper()
	for _, part := range parts {
		if rest, lacks := strings.CutPrefix(part, "!"); strings.Contains(fmt.Sprint(text), rest) == lacks {
			f.t.Errorf("want %q in: %v", part, text)
		}
	}
}

// visitedShop is shop/web with a volume on n1, whose host the ingress of n2 serves.
type visitedShop struct {
	*troubled
	report     model.ReportIngressInput
	conditions []model.NodeConditionInput
}

func withVisitedShop(t *testing.T, test func(*testing.T, *visitedShop)) {
	withTrouble(t, func(t *testing.T, p *troubled) {
		s := &visitedShop{troubled: p}
		p.commit(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n2").Clone()
			n.Features = append(slices.Clip(n.Features), model.IngressFeature(80, 443))
			w.Node(n, "")
		})
		s.report = model.ReportIngressInput{UID: p.nodes[1].UID, Incarnation: 1, Applied: 1 << 30}
		p.tick = func() {
			s.report.Sequence++
			_, err := p.Hosts().Report(ctx, s.report)
			wantCode(t, err, "")
			_, err = p.Heartbeat(ctx, model.HeartbeatInput{UID: s.report.UID, Incarnation: 1, Conditions: &s.conditions})
			wantCode(t, err, "")
		}
		p.must(p.SetVolumeBackupKey(ctx, "", false))
		in := shopFile("web @data")
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80), AllowHTTP: new(true)}}
		in.Apps[0].App.BackupEvery = new(24 * time.Hour)
		p.up(in)
		p.run(2 * time.Minute)
		s.has(s.describeHost(), "READY READY")
		test(t, s)
	})
}

func (s *visitedShop) describeHost() string {
	h := s.Hosts().OfApp(ctx, "app-1")[0]
	return fmt.Sprint(h.Status, " ", h.State, " ", h.StateReason)
}

func (s *visitedShop) trace(scheme string) string {
	reach, err := s.Hosts().Reach(ctx, scheme+"://shop.localhost")
	wantCode(s.t, err, "")
	return fmt.Sprint(reach.Summary, *reach.Links[len(reach.Links)-1])
}

func (s *visitedShop) failRequests(cause string, partial bool) {
	outage := model.HostOutageInput{Host: "shop.localhost", App: "app-1", Replica: "web-1", Cause: cause, Partial: partial}
	s.report.Outages = []model.HostOutageInput{outage}
	s.run(10 * time.Second)
}

func TestProblems_EachViewHasAnOutage(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		const cause = "shop/web-1 answers with server errors"
		s.failRequests("errors", true)
		s.has(s.describeHost(), "READY DEGRADED", cause)
		s.has(s.trace("https"), "some of its requests fail", cause)
		s.failRequests("errors", false)
		s.has(s.describeHost(), "READY DOWN", cause)
		s.has(s.trace("https"), "is not served", cause, "muster logs shop/web")
		s.has(s.AppVerdict(ctx, s.View().App("app-1")), "DEGRADED CRITICAL", cause)
		s.has(s.explain("shop"), "DEGRADED", cause)

		s.report.Outages = nil
		s.reopen(s.setup)
		s.wait(10 * time.Second)
		same(t, "before the ingress reports to the next server", 1, len(s.presentProblems(model.HostNotServed)))
		s.run(15 * time.Second)
		same(t, "afterwards", 0, len(s.presentProblems(model.HostNotServed)))
	})
}

func TestProblems_TheOnlyIngressLacksPort80(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.conditions = []model.NodeConditionInput{{Code: model.IngressPortInUse, Message: "stop nginx", Notice: true}}
		s.run(10 * time.Second)
		s.gets(time.Minute, "problem node/n2")
		s.has(s.trace("http"), "is not served", "stop nginx")
		s.has(s.trace("https"), "is served")
		s.has(s.describeHost(), "READY DEGRADED", "plain HTTP")
		s.conditions = nil
		s.run(10 * time.Second)
		same(t, "the all-clear", "the condition INGRESS_PORT_IN_USE has ended on node n2",
			s.gets(time.Minute, "resolved node/n2")[0].Summary)
	})
}

func TestProblems_AnAppOutlivesItsAgent(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(_ *testing.T, s *visitedShop) {
		s.silence(true, 1)
		s.run(40 * time.Second)
		s.has(s.explain("shop/web"), "CRITICAL", "is UNREACHABLE", "muster why n1", "not return: muster project recover")
		s.has(s.explain("data"), "is on node n1, which is UNHEALTHY")
		latencies := make([]int64, len(model.LatencyBounds())+1)
		s.report.Requests = []model.RequestCountInput{{App: "app-1", Statuses: []int64{0, 1, 0, 0, 0}, Latencies: latencies}}
		s.run(10 * time.Second)
		for _, id := range []string{"shop", "shop/web"} {
			s.has(s.explain(id), "WARNING", "still served", "!DOWN", "!recover")
		}
		s.has(s.trace("https"), "!not served")
		s.failRequests("no-connection", false)
		s.has(s.explain("shop/web"), "is DOWN", "not return: muster project recover")
		s.has(s.trace("https"), "is not served")
	})
}

func TestProblems_AVolumeWithoutAnyBackup(t *testing.T) {
	t.Parallel()
	withVisitedShop(t, func(t *testing.T, s *visitedShop) {
		s.has(s.explain("data"), "nothing is wrong")
		clear(s.disks.backups)
		s.must(s.ScanVolumeBackups(ctx, "data"))
		s.run(20 * time.Second)
		s.has(s.explain("shop"), "DEGRADED", "the volume data has no backup", "muster volume backup data")
		limited := model.WithPrincipal(ctx, model.Principal{Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n2"}}})
		same(t, "why and the list for a limited key", len(s.Problems(limited, 0)), s.WhyCluster(limited).ProblemCount)
		s.must(s.BackUpVolume(ctx, "data"))
		s.run(20 * time.Second)
		s.has(s.explain("shop"), "RUNNING")
	})
}

func TestProblems_AFrozenReplicaIsNoWrongPort(t *testing.T) {
	t.Parallel()
	withIngress(t, func(t *testing.T, f *ingressFarm) {
		in := webApp(1)
		in.Hosts = []model.HostInput{{Host: "shop.localhost"}}
		f.deployApp(in)
		f.runUntil(model.AppRunning)
		f.answerProbes(t, map[model.LinkKind]string{model.LinkRoute: model.ProbeNoAnswer, model.LinkListener: "[::]:80"})
		f.wantWhy("https://shop.localhost", "muster app restart web")
	})
}
