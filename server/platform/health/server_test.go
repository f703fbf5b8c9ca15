package health_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// A new leader cannot see at once whether a flaw of the discovery feed still exists. So it keeps the condition that the
// previous leader has stored, and ends it only when it has had the time to check.
func TestProblems_ANewLeaderKeepsAConditionUntilItCanTell(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		const code = "FEED_FLAWED"
		causeProblem(t, cluster, code) // gives the server a feed that reports a flaw
		runUntilProblem(t, cluster, code)
		cluster.RunFor(10 * time.Second)

		cluster.Setup = fixture.Setup{} // without the flawed feed
		cluster.restartServer()         // a restarted server stands for a new leader

		for range 3 { // after 0, 20 and 40 seconds
			fixture.Equal(t, "whether the condition holds", true, hasClusterCondition(cluster, code))
			fixture.Equal(t, "whether the cluster has a problem", true, cluster.CountProblems() > 0)
			cluster.RunFor(20 * time.Second)
		}
		runUntilNoProblem(t, cluster, code)
		fixture.Equal(t, "whether the condition holds in the end", false, hasClusterCondition(cluster, code))
	})
}

// A new leader keeps the problem of a silent server while it knows nothing of that server. It ends the problem as soon
// as the server answers.
func TestProblems_ANewLeaderEndsTheSilenceOfAServerThatAnswers(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		s3IsSilent := &healthtest.ServerGroup{}
		s3IsSilent.LoseServer("s3", "s3.test") // its name and its host

		for _, leader := range []struct {
			name        string
			servers     base.Servers // what it knows of the other servers
			wantProblem bool
		}{
			{name: "the first leader, to which s3 is silent", servers: s3IsSilent, wantProblem: true},
			{name: "the second, which knows nothing yet", servers: &healthtest.ServerGroup{}, wantProblem: true},
			{name: "the third, which s3 answers", servers: &groupInWhichS3Answers{}, wantProblem: false},
		} {
			// Each restart stands for a new leader, which inherits the stored problems.
			cluster.restartServerWith(func(r *registry.Registry) { fixture.SetServers(r, leader.servers) })
			cluster.RunFor(15 * time.Second)

			hasProblem := slices.ContainsFunc(cluster.Insight.WhyCluster(fixture.Ctx).Problems, func(problem *model.Why) bool {
				return problem.Code == string(model.ServersAtRisk)
			})
			fixture.Equal(t, "SERVERS_AT_RISK under "+leader.name, leader.wantProblem, hasProblem)
		}
	})
}

type groupInWhichS3Answers struct{ healthtest.ServerGroup }

func (*groupInWhichS3Answers) List() []*model.Server {
	return []*model.Server{{Name: "s3", Status: model.ServerCurrent}}
}
