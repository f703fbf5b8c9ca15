package problems_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

// wholeRoster is a group in which s3 answers.
type wholeRoster struct{ healthtest.ServerGroup }

func (*wholeRoster) List() []*model.Server {
	return []*model.Server{{Name: "s3", Status: model.ServerCurrent}}
}

func TestProblems_ANewLeaderEndsTheSilenceOfAServerThatAnswers(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		isReportedWith := func(servers registry.Servers) bool {
			healthtest.Reopen(p.AlertCluster, fixture.Setup{Opened: func(r *registry.Registry) { fixture.SetServers(r, servers) }})
			p.RunFor(15 * time.Second)
			var codes []string
			for _, problem := range p.WhyCluster(fixture.Ctx).Problems {
				codes = append(codes, problem.Code)
			}
			return slices.Contains(codes, string(model.ServersAtRisk))
		}
		lacking := &healthtest.ServerGroup{}
		lacking.LoseServer("s3", "s3.test")
		fixture.Equal(t, "while it is silent", true, isReportedWith(lacking))
		fixture.Equal(t, "while the leader knows nothing", true, isReportedWith(&healthtest.ServerGroup{}))
		fixture.Equal(t, "when it answers", false, isReportedWith(&wholeRoster{}))
	})
}
