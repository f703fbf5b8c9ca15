package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestApplyProject_PlacesGroupsAsAWhole(t *testing.T) {
	t.Parallel()
	inShop(t, []int{1000, 700}, func(t *testing.T, s *shop) {
		// Only n1 can take the group, which c links, and it has no room for the first app then.
		s.up(shopFile("alone 600M", "a @x 300M", "b @y 300M", "c @x @y a:HEALTHY b:HEALTHY 300M"))
		s.running("a n1, alone n2, b n1, c n1")
		s.up(shopFile("alone @z 600M"))
		both := shopFile("d @x @z 10M")
		both.Prune = true
		s.refuses(both, model.Conflict, "x is on n1, and z on n2")
	})
}

func TestApplyProject_AFixedPortKeepsItsNode(t *testing.T) {
	t.Parallel()
	inShop(t, []int{512}, func(t *testing.T, s *shop) {
		s.up(shopFile("web 8080"))
		s.add(8192)
		s.up(shopFile("web=web2 8080"))
		s.running("web2 n1")
		s.refuses(shopFile("web 8080 1000M"), model.NoCapacity, "n1: 512 MiB of memory are free")

		s.up(shopFile("proxy 8080", "web"))
		s.running("proxy n1, web n1")
		renamed := shopFile("front 8080")
		renamed.Prune = true
		renamed.Apps[0].App.Runtime.Aliases = []string{"proxy", "proxy.example"}
		s.up(renamed)
		s.running("front n1")

		s.down(false, model.ProjectRemoved)
		s.up(renamed)
		s.running("front n1")
	})
}

func TestApplyProject_AHostPathTiesItsGroup(t *testing.T) {
	t.Parallel()
	inShop(t, nil, func(t *testing.T, s *shop) {
		for _, name := range []string{"n1", "n2"} {
			in := nodeInput(name, 64, 4096)
			in.Features, in.HostPaths = model.Features(), []string{"/srv"}
			out, err := s.RegisterNode(ctx, in)
			wantCode(t, err, "")
			s.nodes = append(s.nodes, out.Node)
		}
		s.up(shopFile("a /srv/media"))
		s.down(false, model.ProjectRemoved)
		_, _, err := s.DrainNode(ctx, model.DrainNodeInput{ID: "n1"})
		wantCode(t, err, "")
		s.pass(2 * time.Second)
		s.refuses(shopFile("b /srv/media/films", "a /srv/media"), model.NoCapacity, "b: it fits on no node")
	})
}

func TestApplyProject_ReplicasOfALostNodeStartTogetherAndInOrder(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096, 4096, 4096}, func(t *testing.T, s *shop) {
		in := shopFile("migrate", "cache", "web cache:HEALTHY migrate:COMPLETED")
		in.Apps[1].App.StableFor = new(10 * time.Second)
		s.up(in)
		s.started("migrate cache web")
		s.silent[s.nodes[0].UID] = true
		s.acts["cache"] = "sick"
		s.pass(70 * time.Second)
		s.started("cache")
		delete(s.acts, "cache")
		s.pass(4 * time.Second) // a release that has run before need not be stable first
		s.started("web")
		s.reach(model.ProjectRunning, "")
		s.running("cache n2, web n2")
		s.down(true, model.ProjectRemoving)
		s.reach(model.ProjectRemoving, "muster node remove n1")
		_, _, err := s.RetireNode(ctx, "n1")
		wantCode(t, err, "")
		s.reach("", "")
	})
}

func TestApplyProject_ARenamedAppWaitsForItsVolume(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("db @data"))
		renamed := shopFile("postgres @data")
		s.refuses(renamed, model.Conflict, "--prune, which removes db first")
		renamed.Prune = true
		same(t, "the warnings", "", warningsOfProject(s.apply(renamed)))
		time.Sleep(3 * time.Second) // the node has not confirmed the end of db
		s.running("")
		s.reach(model.ProjectRunning, "")
		s.running("postgres n1")
	})
}
