package healthtest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// VisitedShop is shop/web with a volume on n1, whose host the ingress of n2 serves.
type VisitedShop struct {
	*FaultyCluster
	IngressReport  model.ReportIngressInput
	NodeConditions []model.NodeConditionInput
}

func WithVisitedShop(t *testing.T, test func(*testing.T, *VisitedShop)) {
	WithFaultyCluster(t, func(t *testing.T, p *FaultyCluster) {
		s := &VisitedShop{FaultyCluster: p}
		p.CommitChange(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n2").Clone()
			n.Features = append(slices.Clip(n.Features), model.IngressFeature(80, 443))
			w.Node(n, "")
		})
		s.IngressReport = model.ReportIngressInput{UID: p.Machines[1].UID, Incarnation: 1, Applied: 1 << 30}
		p.Tick = func() {
			s.IngressReport.Sequence++
			_, err := p.Hosts.Report(fixture.Ctx, s.IngressReport)
			fixture.NoError(t, err)
			_, err = p.Heartbeats.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: s.IngressReport.UID, Incarnation: 1, Conditions: &s.NodeConditions})
			fixture.NoError(t, err)
		}
		p.Must(p.Backups.SetVolumeBackupKey(fixture.Ctx, "", false))
		in := fixture.ShopFile("web @data")
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.localhost", Port: new(80), AllowHTTP: new(true)}}
		in.Apps[0].App.BackupEvery = new(24 * time.Hour)
		p.Up(in)
		p.RunFor(2 * time.Minute)
		s.Has(s.DescribeHost(), "READY READY")
		test(t, s)
	})
}

// RunAndWantAlerts is WantAlerts while the ingress keeps reporting.
func (s *VisitedShop) RunAndWantAlerts(within time.Duration, want ...string) {
	s.T.Helper()
	s.RunFor(within)
	s.WantAlerts(0, want...)
}

func (s *VisitedShop) RecoverProject(evenIfServing bool) error {
	return fixture.ErrOf(s.Restores.RecoverProject(fixture.Ctx, model.RecoverProjectInput{Name: "shop", EvenIfServing: evenIfServing}))
}

func (s *VisitedShop) DescribeHost() string {
	h := s.Hosts.OfApp(fixture.Ctx, "app-1")[0]
	return fmt.Sprint(h.Status, " ", h.State, " ", h.StateReason)
}

func (s *VisitedShop) FailRequests(cause string, partial bool) {
	outage := model.HostOutageInput{Host: "shop.localhost", App: "app-1", Replica: "web-1", Cause: cause, Partial: partial}
	s.IngressReport.Outages = []model.HostOutageInput{outage}
	s.RunFor(10 * time.Second)
}
