package problems_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func TestProblems_TheSummaryOfAWithheldServiceNamesTheFeed(t *testing.T) {
	t.Parallel()
	healthtest.WithFaultyCluster(t, func(t *testing.T, p *healthtest.FaultyCluster) {
		cautious := healthtest.Database(1)
		cautious.StableFor = time.Hour
		p.ReachOutside(&outside.Hosts{}, cautious)
		p.RunFor(time.Minute)
		found := presentProblems(p, "SERVICE_UNHEALTHY")
		fixture.Equal(t, "the problems", 1, len(found))
		p.Has(found[0].Summary, "is HEALTHY", "but is not in the discovery feed")
	})
}
