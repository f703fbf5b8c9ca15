package projects_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func TestApplyProject_PlacesGroupsAsAWhole(t *testing.T) {
	t.Parallel()
	InShop(t, []int{1000, 700}, func(t *testing.T, s *Shop) {
		// Only n1 can take the group, which c links, and it has no room for the first app then.
		s.Up(ShopFile("alone 600M", "a @x 300M", "b @y 300M", "c @x @y a:HEALTHY b:HEALTHY 300M"))
		s.Running("a n1, alone n2, b n1, c n1")
		s.Up(ShopFile("alone @z 600M"))
		both := ShopFile("d @x @z 10M")
		both.Prune = true
		refuses(s, both, model.Conflict, "x is on n1, and z on n2")
	})
}

func TestApplyProject_AFixedPortKeepsItsNode(t *testing.T) {
	t.Parallel()
	InShop(t, []int{512}, func(t *testing.T, s *Shop) {
		s.Up(ShopFile("web 8080"))
		s.Add(8192)
		s.Up(ShopFile("web=web2 8080"))
		s.Running("web2 n1")
		refuses(s, ShopFile("web 8080 1000M"), model.NoCapacity, "n1: 512 MiB of memory are free")

		s.Up(ShopFile("proxy 8080", "web"))
		s.Running("proxy n1, web n1")
		renamed := ShopFile("front 8080")
		renamed.Prune = true
		renamed.Apps[0].App.Runtime.Aliases = []string{"proxy", "proxy.example"}
		s.Up(renamed)
		s.Running("front n1")

		down(s, false, model.ProjectRemoved)
		s.Up(renamed)
		s.Running("front n1")
	})
}

func TestApplyProject_AHostPathTiesItsGroup(t *testing.T) {
	t.Parallel()
	InShop(t, nil, func(t *testing.T, s *Shop) {
		for _, name := range []string{"n1", "n2"} {
			in := NodeInput(name, 64, 4096)
			in.Features, in.HostPaths = model.Features(), []string{"/srv"}
			out, err := s.RegisterNode(Ctx, in)
			WantCode(t, err, "")
			s.Machines = append(s.Machines, out.Node)
		}
		s.Up(ShopFile("a /srv/media"))
		down(s, false, model.ProjectRemoved)
		_, _, err := s.DrainNode(Ctx, model.DrainNodeInput{ID: "n1"})
		WantCode(t, err, "")
		s.Pass(2 * time.Second)
		refuses(s, ShopFile("b /srv/media/films", "a /srv/media"), model.NoCapacity, "b: it fits on no node")
	})
}

func TestApplyProject_ReplicasOfALostNodeStartTogetherAndInOrder(t *testing.T) {
	t.Parallel()
	InShop(t, []int{4096, 4096, 4096}, func(t *testing.T, s *Shop) {
		in := ShopFile("migrate", "cache", "web cache:HEALTHY migrate:COMPLETED")
		in.Apps[1].App.StableFor = new(10 * time.Second)
		s.Up(in)
		s.Started("migrate cache web")
		s.Silent[s.Machines[0].UID] = true
		s.Acts["cache"] = "sick"
		s.Pass(70 * time.Second)
		s.Started("cache")
		delete(s.Acts, "cache")
		s.Pass(4 * time.Second) // a release that has run before need not be stable first
		s.Started("web")
		s.Reach(model.ProjectRunning, "")
		s.Running("cache n2, web n2")
		down(s, true, model.ProjectRemoving)
		s.Reach(model.ProjectRemoving, "muster node remove n1")
		_, _, err := s.RetireNode(Ctx, "n1")
		WantCode(t, err, "")
		s.Reach("", "")
	})
}

func TestApplyProject_ARenamedAppWaitsForItsVolume(t *testing.T) {
	t.Parallel()
	InShop(t, []int{4096}, func(t *testing.T, s *Shop) {
		s.Up(ShopFile("db @data"))
		renamed := ShopFile("postgres @data")
		refuses(s, renamed, model.Conflict, "--prune, which removes db first")
		renamed.Prune = true
		Same(t, "the warnings", "", WarningsOfProject(s.Apply(renamed)))
		time.Sleep(3 * time.Second) // the node has not confirmed the end of db
		s.Running("")
		s.Reach(model.ProjectRunning, "")
		s.Running("postgres n1")
	})
}

func TestQueuedInstance_LeavesAReplicaItsRoom(t *testing.T) {
	t.Parallel()
	InShop(t, []int{1024}, func(t *testing.T, s *Shop) {
		s.Up(ShopFile("db @data 600M"))
		in := model.LaunchInstanceInput{Image: "minimal", CPULimit: 10, MemLimitMB: 600, Queue: true}
		queued, _, err := s.LaunchInstance(Ctx, in)
		WantCode(t, err, "")
		s.Up(ShopFile("db=db2 @data 600M"))
		Same(t, "the queued instance", model.Pending, s.View().Instance(queued.ID).Status)
		s.Up(ShopFile("db=db3 @data 100M"))
		s.Pass(time.Minute)
		Same(t, "the queued instance beside a smaller replica", model.Running, s.View().Instance(queued.ID).Status)
	})
}

func TestFirstRelease_NeedsNoRecoveryOnceItsLostNodeIsRemoved(t *testing.T) {
	t.Parallel()
	InShop(t, []int{1024}, func(t *testing.T, s *Shop) {
		s.Pass(time.Second)
		s.Silent[s.Machines[0].UID] = true
		in := ShopFile("db @data")
		in.Apps[0].App.Deadline = new(time.Minute)
		s.Apply(in)
		s.Reach(model.ProjectFailed, "")
		Same(t, "the cause", model.BecauseNodeLost, s.View().AppAt("shop/db").ReasonCode())
		s.Must(s.RemoveNode(Ctx, "n1"))
		s.Pass(time.Minute)
		Same(t, "the cause after the removal", model.BecauseReleaseFailed, s.View().AppAt("shop/db").ReasonCode())
	})
}

func TestLaunch_LeavesACrashedReplicaItsRoom(t *testing.T) {
	t.Parallel()
	InShop(t, []int{1024}, func(t *testing.T, s *Shop) {
		s.Runs(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"serve"}, MemLimitMB: new(600)}})
		s.Alter = func(_ *model.Node, m *model.InstanceReportInput) { m.Status, m.Services = model.Failed, nil }
		for range 120 {
			s.Pass(time.Second)
			_, _, err := s.LaunchInstance(Ctx, model.LaunchInstanceInput{Image: "minimal", CPULimit: 10, MemLimitMB: 600})
			WantCode(t, err, model.NoCapacity)
		}
	})
}
