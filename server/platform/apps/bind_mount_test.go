package apps_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// withBindMountNodes has the nodes n1, n2 and n3, which all allow bind mounts of /srv.
func withBindMountNodes(t *testing.T, test func(*testing.T, *fixture.Shop)) {
	t.Parallel()
	fixture.WithShop(t, nil, func(t *testing.T, s *fixture.Shop) {
		for _, name := range []string{"n1", "n2", "n3"} {
			in := fixture.NodeInput(name, 64, 4096)
			in.Features, in.HostPaths = model.Features(), []string{"/srv"}
			registered, err := s.NodeSync.RegisterNode(fixture.Ctx, in)
			fixture.NoError(t, err)
			s.Machines = append(s.Machines, registered.Node)
		}
		test(t, s)
	})
}

// webWritingToSrv returns an app that writes to /srv/db of its node.
func webWritingToSrv(version string) model.DeployAppInput {
	in := fixture.WebApp(1)
	in.Env = model.Map{"VERSION": version}
	in.Volumes = []model.VolumeMount{{HostPath: "/srv/db", Path: "/data"}}
	return in
}

// An app that writes to a bind mount is updated on its node, even if that node is cordoned.
func TestBindMount_AnUpdateStaysOnACordonedNode(t *testing.T) {
	withBindMountNodes(t, func(t *testing.T, s *fixture.Shop) {
		s.Runs(webWritingToSrv("1"))
		s.Must(s.Fleet.CordonNode(fixture.Ctx, "n1", ""))

		s.MustDeploy(webWritingToSrv("2"))
		s.Advance(time.Minute)

		s.Is(model.AppRunning, "")
		fixture.Equal(t, "the release", 2, s.First().Replica.Release)
		fixture.Equal(t, "the places", []string{"web-1 n1"}, s.Places())
	})
}

// A stopped app that has written to a bind mount waits for that node, until a person names another one.
func TestBindMount_AStartWaitsForTheNode(t *testing.T) {
	withBindMountNodes(t, func(t *testing.T, s *fixture.Shop) {
		s.Runs(webWritingToSrv("1"))
		s.Must(s.StopApp(fixture.Ctx, "web"))
		s.Advance(time.Minute)
		s.RestartServer()
		s.Lose(0)

		s.Must(s.Apps.StartApp(fixture.Ctx, "web"))
		s.Advance(time.Minute)
		s.Is(model.AppDegraded, "it has the app's data in /srv/db")

		s.MustDeploy(model.DeployAppInput{Name: "web", NodeID: new("n2")})
		s.Advance(time.Minute)
		fixture.Equal(t, "the places", []string{"web-1 n2"}, s.Places())
	})
}

// A recovery lets an app with a bind mount leave its lost node, and the app then stays on its new node.
func TestBindMount_ARecoveryChoosesAnotherNode(t *testing.T) {
	withBindMountNodes(t, func(t *testing.T, s *fixture.Shop) {
		s.Runs(webWritingToSrv("1"))
		s.Lose(0)

		s.Recover(model.RecoverAppInput{})
		clear(s.Silent)
		s.Advance(time.Minute)
		s.MustDeploy(webWritingToSrv("2"))
		s.Advance(time.Minute)

		fixture.Equal(t, "the places", []string{"web-1 n2"}, s.Places())
	})
}

// A one-off command of a stopped app gets the files that the app has written to its bind mount.
func TestBindMount_ACommandOfAStoppedAppRunsOnItsNode(t *testing.T) {
	withBindMountNodes(t, func(t *testing.T, s *fixture.Shop) {
		s.Runs(webWritingToSrv("1"))
		s.Must(s.StopApp(fixture.Ctx, "web"))
		s.Advance(time.Minute)
		s.Must(s.Fleet.CordonNode(fixture.Ctx, "n1", ""))

		command, _, err := s.Apps.LaunchOneOff(fixture.Ctx, "web")

		fixture.NoError(t, err)
		fixture.Equal(t, "the node", "n1", s.NodeOf(command).ID)
	})
}

// Each run of a job gets the files that the previous run has written to a bind mount.
func TestBindMount_TheRunsOfAJobStayOnOneNode(t *testing.T) {
	withBindMountNodes(t, func(t *testing.T, s *fixture.Shop) {
		s.Acts["tidy"] = "exit 0"
		s.SetJob(model.JobInput{
			Project: "shop",
			Name:    "tidy",
			Image:   "minimal",
			Command: []string{"tidy"},
			Volumes: []model.VolumeMount{{HostPath: "/srv/db", Path: "/data"}},
		})
		run := func() model.NodeID {
			s.Must(s.Jobs.Start(fixture.Ctx, "shop/tidy", ""))
			s.Advance(10 * time.Second)
			return s.JobRuns()[0].NodeID
		}
		s.Advance(2 * time.Second)
		fixture.Equal(t, "the node of the first run", "n1", run())
		s.Must(s.Fleet.CordonNode(fixture.Ctx, "n1", ""))

		fixture.Equal(t, "the node of the second run", "n1", run())
	})
}
