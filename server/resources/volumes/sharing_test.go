package volumes_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// withProjects runs a test on a node that allows bind mounts below /srv. The test deploys a project with up, from a
// line of fixture.ShopFile, and removes it with down.
func withProjects(
	t *testing.T, test func(up func(project, line string, acknowledge ...string) error, down func(project string)),
) {
	fixture.WithCluster(t, nil, func(t *testing.T, f *fixture.Cluster) {
		node := fixture.NodeInput("n1", 64, 8192)
		node.Features, node.HostPaths = model.Features(), []string{"/srv"}
		registered, err := f.NodeSync.RegisterNode(fixture.Ctx, node)
		fixture.NoError(t, err)
		f.Machines = append(f.Machines, registered.Node)
		up := func(project, line string, acknowledge ...string) error {
			in := fixture.ShopFile(line)
			in.Name, in.Source, in.Acknowledge = project, "/src/"+project, acknowledge
			defer f.Advance(30 * time.Second)
			return fixture.ErrOf3(f.Versions.Apply(fixture.Ctx, in))
		}
		down := func(project string) {
			fixture.NoError(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: project})))
			f.Advance(30 * time.Second)
		}
		test(up, down)
	})
}

// Two projects that have shared a directory come up again after muster down, one at a time or both together.
func TestJudge_ProjectsReturnToTheDirectoryThatTheyShared(t *testing.T) {
	t.Parallel()
	withProjects(t, func(up func(string, string, ...string) error, down func(string)) {
		fixture.NoError(t, up("player", "web /srv/media"))
		fixture.NoError(t, up("recorder", "web /srv/media/tv", model.WarnVolumeShared))

		down("player")
		fixture.Equal(t, "the risks of one project", "", riskNames(up("player", "web /srv/media")))

		down("player")
		down("recorder")
		fixture.Equal(t, "the risks of the first project", "", riskNames(up("player", "web /srv/media")))
		fixture.Equal(t, "the risks of the second project", "", riskNames(up("recorder", "web /srv/media/tv")))
	})
}

// Two projects that have shared a volume come up again in either order, although only one of them owns its data.
func TestJudge_ProjectsReturnToTheVolumeThatTheyShared(t *testing.T) {
	t.Parallel()
	withProjects(t, func(up func(string, string, ...string) error, down func(string)) {
		fixture.NoError(t, up("player", "web @media"))
		fixture.NoError(t, up("recorder", "web @media", model.WarnVolumeShared))

		for _, order := range [][]string{{"recorder", "player"}, {"player", "recorder"}} {
			down("player")
			down("recorder")
			for _, project := range order {
				fixture.Equal(t, "the risks of "+project, "", riskNames(up(project, "web @media")))
			}
		}
	})
}

// Nobody has been asked about a writer that came while a project was down, so the return of the project is a risk.
func TestJudge_AWriterThatCameAfterDownIsARisk(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, project, line string }{
		{name: "another project writes to the shared files", project: "repair", line: "web /srv/media/films"},
		{name: "the known writer gets more files", project: "recorder", line: "web /srv/media/tv /srv/media/films"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withProjects(t, func(up func(string, string, ...string) error, down func(string)) {
				fixture.NoError(t, up("player", "web /srv/media"))
				fixture.NoError(t, up("recorder", "web /srv/media/tv", model.WarnVolumeShared))
				down("player")
				fixture.NoError(t, up(c.project, c.line))

				err := up("player", "web /srv/media")

				fixture.Equal(t, "the risks", "VOLUME_SHARED:/srv/media", riskNames(err))
			})
		})
	}
}

// A service returns after muster down with the replicas that shared its volume, unless it last had only one.
func TestJudge_AServiceReturnsWithItsReplicas(t *testing.T) {
	t.Parallel()
	withReplicas := func(n int) model.ApplyProjectInput {
		in := fixture.ShopFile("web @uploads")
		in.Apps[0].App.Replicas = &n
		return in
	}
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Up(withReplicas(2), model.WarnVolumeShared)
		s.Down(false, model.ProjectRemoved)

		s.Up(withReplicas(2))

		s.Up(withReplicas(1))
		wantRisk(t, fixture.ErrOf3(s.Versions.Apply(fixture.Ctx, withReplicas(2))), "VOLUME_SHARED:uploads")
		s.Down(false, model.ProjectRemoved)
		wantRisk(t, fixture.ErrOf3(s.Versions.Apply(fixture.Ctx, withReplicas(2))), "VOLUME_SHARED:uploads")
	})
}
