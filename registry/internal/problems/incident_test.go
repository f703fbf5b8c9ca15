package problems_test

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/store"
)

func TestAdvice_AnAppFailsWithoutARecentUpdate(t *testing.T) {
	t.Parallel()
	healthtest.WithVisitedShop(t, func(t *testing.T, s *healthtest.VisitedShop) {
		s.Up(visitedFile("web2"))
		s.Acts["web2"] = "sick"
		s.RunFor(time.Minute)
		s.Has(s.Explain("shop/web"), "muster app rollback", "!volume restore")
		delete(s.Acts, "web2")
		s.RunFor(time.Minute)

		s.Setup.Opts.Now = func() time.Time { return time.Now().Add(25 * time.Hour) }
		healthtest.Reopen(s.AlertCluster, s.Setup)
		s.RunFor(time.Minute)
		_, err := s.RestartApp(fixture.Ctx, model.RestartAppInput{ID: "shop/web"}) // which is no update
		fixture.NoError(t, err)
		s.RunFor(time.Minute)
		s.Acts["web2"] = "sick"
		s.RunFor(time.Minute)
		why, _ := s.Why(fixture.Ctx, "shop/web", false)
		fixture.Equal(t, "the first remedy", "muster logs shop/web", why.Remedies[0].Command)
		newest := s.View().VolumeRecord("data").Backups[0]
		s.Has(s.Explain("shop/web"), "!rollback", "only if the log shows damaged data",
			"loses what it wrote after "+newest.At.UTC().Format(time.RFC3339),
			"muster volume restore data --backup "+newest.ID+" --stop-apps")
	})
}

func TestAdvice_TheServerHasAnotherAddress(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(_ *testing.T, p *healthtest.FaultyCluster) {
		listenAt := func(addresses ...string) {
			var parsed []netip.AddrPort
			for _, address := range addresses {
				parsed = append(parsed, netip.MustParseAddrPort(address))
			}
			p.Setup.Opts.ListensAt = func() ([]netip.AddrPort, bool) { return parsed, true }
			healthtest.Reopen(p.AlertCluster, p.Setup)
			p.RunFor(2 * time.Minute)
		}
		p.CommitChange(func(v state.View, w *state.Writes) {
			node := v.LiveNode("n1").Clone()
			node.Addr = "192.0.2.5" // the others are on the server's machine
			w.Node(node, "")
		})
		p.NoteServerAddress(netip.MustParseAddrPort("192.0.2.1:9000"))
		p.RunFor(10 * time.Second)
		p.SilenceNodes(true, 3)
		listenAt("192.0.2.1:9000")
		p.Has(p.Explain("n1"), "systemctl status muster-agent", "!MUSTER_SERVER")

		listenAt("172.17.0.1:9000", "192.0.2.9:9000")
		for _, why := range []*model.Why{p.WhyNode(fixture.Ctx, p.View().LiveNode("n1")), p.WhyCluster(fixture.Ctx).Problems[0]} {
			p.Has(why.Because, "no longer has the address 192.0.2.1:9000")
			p.Has(why.Remedies[0].Command, "://192.0.2.9:9000' >>/etc/default/muster-agent && systemctl restart muster-agent")
		}
		p.Has(p.Explain("n2"), "!MUSTER_SERVER")
		listenAt()
		p.Has(p.Explain("n1"), "listens only on loopback")
	})
}

func TestAdvice_OthersFillTheDisk(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		p.EditRecord("data", func(record *model.VolumeRecord) {
			record.Kept = []model.KeptVolume{{Name: "data.a", Node: "n1"}}
		})
		volumes := p.Disks.Volumes[p.Machines[0].UID]
		volumes["data"], volumes["data.a"] = "rows", ""
		p.Disks.Directories = []model.VolumeDirectory{
			{Name: "data", Size: new(int64(7 << 20))},
			{Name: "data.a", Size: new(int64(0))},
		}
		p.Tick = func() {
			full := model.NodeConditionInput{Code: model.DiskFull, Message: "full"}
			full.ReasonCode, full.ReasonSubject = model.BecauseNoSpace, "/var/lib/muster"
			_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{
				UID:         p.Machines[0].UID,
				Incarnation: 1,
				Conditions:  &[]model.NodeConditionInput{full},
				Usage:       &model.UsageInput{Hardware: &model.Hardware{DiskMB: 1000, DiskUsedMB: 990}},
			})
			fixture.NoError(t, err)
		}
		p.RunFor(15 * time.Second)
		p.Has(p.Explain("n1"), "take at least 7 MiB of the 990 MiB in use", `du -xhd3 "$(stat -Lc %m /var/lib/muster)"`,
			"! 0 MiB", "!data.a")
	})
}

// sharedDisk is the low disk of a real store.
type sharedDisk struct {
	*store.Store
	dir string
}

func (d sharedDisk) CheckDisk(context.Context) (model.Disk, error) {
	return model.Disk{Path: d.dir, Size: 1 << 30}, nil
}

func TestAdvice_OthersFillTheDiskOfTheServer(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		fixture.NoError(t, os.WriteFile(filepath.Join(p.Dir, "image"), make([]byte, 20<<20), 0o600))
		attach(p, func(r *registry.Registry) { r.Store = sharedDisk{r.Store.(*store.Store), p.Dir} })
		problem := awaitProblems(p, "DISK_LOW", 1)[0]
		p.Has(problem.Because, "the server's own files take", "of the 1024 MiB in use", "!less than")
		fixture.Equal(t, "the command", `du -xhd3 "$(stat -Lc %m `+p.Dir+`)" | sort -h`, problem.Remedies[0].Command)
	})
}
