package registry_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

// wholeRoster is a group in which s3 answers.
type wholeRoster struct{ roster }

func (*wholeRoster) List() []*model.Server {
	return []*model.Server{{Name: "s3", Status: model.ServerCurrent}}
}

func TestProblems_ANewLeaderEndsTheSilenceOfAServerThatAnswers(t *testing.T) {
	t.Parallel()
	withTrouble(t, func(t *testing.T, p *troubled) {
		isReportedWith := func(servers registry.Servers) bool {
			p.reopen(setup{opened: func(r *registry.Registry) { registry.SetServers(r, servers) }})
			p.run(15 * time.Second)
			var codes []string
			for _, problem := range p.WhyCluster(ctx).Problems {
				codes = append(codes, problem.Code)
			}
			return slices.Contains(codes, string(model.ServersAtRisk))
		}
		lacking := &roster{}
		lacking.loseServer("s3", "s3.test")
		same(t, "while it is silent", true, isReportedWith(lacking))
		same(t, "while the leader knows nothing", true, isReportedWith(&roster{}))
		same(t, "when it answers", false, isReportedWith(&wholeRoster{}))
	})
}
