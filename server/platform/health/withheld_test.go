package health_test

import (
	"testing"
	"time"
)

// A service enters the discovery feed only after it has been healthy for its stableFor. Until then clients cannot find
// it, which is a problem. The summary says that the feed is the reason, because the service itself is healthy.
func TestProblems_TheSummaryOfAWithheldServiceNamesTheFeed(t *testing.T) {
	t.Parallel()
	withThreeNodes(t, func(t *testing.T, cluster *testCluster) {
		db := serviceWithTCPCheck("db", "198.51.100.1")
		db.StableFor = time.Hour
		registerExternalService(t, cluster, db) // its check passes

		cluster.RunFor(time.Minute)

		problems := openProblems(t, cluster, "SERVICE_UNHEALTHY")
		if len(problems) != 1 {
			t.Fatalf("problems = %+v, want one", problems)
		}
		wantContains(t, problems[0].Summary, "is HEALTHY", "but is not in the discovery feed")
	})
}
