package nodesync_test

import (
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/store"
)

const foundAddr = "10.213.9.9"

// reportUnassigned registers a node with a machine and services that the server has never assigned.
func reportUnassigned(w *fixture.Server, t *testing.T, name, addr string, services ...model.ServiceID) *model.Instance {
	t.Helper()
	m := model.InstanceReportInput{Machine: "unit-1", ID: "unit", Name: name, Addr: addr, Status: model.Running}
	for _, id := range services {
		m.Services = append(m.Services, fixture.ServiceReport(&model.Service{ID: id}, model.ServiceRunning, model.HealthOK))
	}
	in := fixture.NodeInput("own", 1, 512)
	in.Instances = []model.InstanceReportInput{m}
	out, err := w.RegisterNode(fixture.Ctx, in)
	fixture.NoError(t, err)
	fixture.SettleDirectory(t, w)
	for i := range w.View().InstancesOn(out.Node.UID) {
		return i
	}
	t.Fatal("the machine was not found")
	return nil
}

func wantAddresses(c *fixture.NodeCopy, t *testing.T, name string, want ...string) {
	t.Helper()
	fixture.Equal(t, name, fmt.Sprint(want), fmt.Sprint(c.Lookup(c.Member("i-1"), name).Addresses))
}

func TestFound_GetsOnlyFreeNames(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		known := h.Deploy(t, nil)
		d := fixture.FollowAsNode(t, h.Server, h.TheNode, "")
		found := reportUnassigned(h.Server, t, "i-1", foundAddr, "web", "cache", "pay.example")
		wantAddresses(d, t, "i-1", h.TheInstance.Addr)
		wantAddresses(d, t, "web", h.TheInstance.Addr)
		wantAddresses(d, t, "cache", foundAddr)
		wantAddresses(d, t, "pay.example")

		fixture.NoError(t, fixture.ErrOf3(h.RemoveService(fixture.Ctx, known.ID)))
		h.ReportStatus(t, model.Running)
		h.Deploy(t, func(in *model.DeployServiceInput) { in.Name = "cache" })
		fixture.SettleDirectory(t, h.Server)
		wantAddresses(d, t, "web", foundAddr)
		wantAddresses(d, t, "cache", h.TheInstance.Addr)

		fixture.NoError(t, fixture.ErrOf3(h.AdoptInstance(fixture.Ctx, found.ID)))
		fixture.SettleDirectory(t, h.Server)
		wantAddresses(d, t, "pay.example", foundAddr)
	})
}

func TestFound_DoesNotTakeAnAddress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := fixture.NewHost(t, fixture.Setup{})
		d := fixture.FollowAsNode(t, h.Server, h.TheNode, "")
		reportUnassigned(h.Server, t, "other", h.TheInstance.Addr)
		fixture.Equal(t, "whose filter applies", string(h.TheInstance.ID), d.MemberAt(netip.MustParseAddr(h.TheInstance.Addr)).ID)
	})
}

func TestFound_ReplacesWhatHasEndedSinceABackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fixture.Setup{Dir: t.TempDir()}
		h := fixture.NewHost(t, s)
		known := h.Deploy(t, nil)
		h.Stop()
		fixture.NoError(t, store.BeginEpoch(fixture.Ctx, s.Dir, "restored"))
		h.Server = fixture.Open(t, s)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(known, model.ServiceRunning, model.HealthBad))
		d := fixture.FollowAsNode(t, h.Server, h.TheNode, "")
		reportUnassigned(h.Server, t, "newer", foundAddr, "web")
		wantAddresses(d, t, "web", h.TheInstance.Addr)
		h.ReportStatus(t, model.Running, fixture.ServiceReport(known, model.ServiceFailed, model.HealthBad))
		fixture.SettleDirectory(t, h.Server)
		wantAddresses(d, t, "web", foundAddr)
	})
}
