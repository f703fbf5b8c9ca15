package discovery_test

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// If the commit that withdraws an entry fails, the server tries again, although nothing else changes.
func TestPublish_RepeatsAFailedCommit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var failNextCommit atomic.Bool
		injectFault := func(at store.Point) error {
			if at == store.BeforeWrite && failNextCommit.Swap(false) {
				return model.Errorf(model.Unavailable, "the disk is full")
			}
			return nil
		}
		feed := &fixture.Feed{}
		cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed, Fault: injectFault})
		web := deployService(t, cluster, serviceWithEntry("web"))
		reportServices(t, cluster, healthy(web))
		wantOneEntry(t, cluster.Server, "web")

		reportServices(t, cluster, unhealthy(web))
		failNextCommit.Store(true) // the report is stored, and the withdrawal comes next

		wantNoEntry(t, cluster.Server, "web") // waits long enough for a second attempt
		if failNextCommit.Load() {
			t.Error("no commit has failed, so the test proves nothing")
		}
		fixture.Equal(t, "entries in the feed", 0, len(feed.Entries()))
	})
}

// A feed that accepts differences gets all entries at the start, and after that only the changes. Any other feed gets
// all entries after each change. Both get all of them again from time to time, in case a change was lost.
func TestPublish_SendsOnlyDifferencesToAFeedThatAcceptsThem(t *testing.T) {
	t.Parallel()
	const flaps = 3
	const changes = 2 * flaps // in each flap, the entry comes and goes
	for _, test := range []struct {
		name                         string
		acceptsDifferences           bool
		wantDifferences              int64
		minWholeLists, maxWholeLists int64
	}{
		{
			name:               "a feed that accepts differences",
			acceptsDifferences: true,
			wantDifferences:    changes,
			minWholeLists:      1,
			maxWholeLists:      1,
		},
		{
			name:               "a feed that accepts only whole lists",
			acceptsDifferences: false,
			wantDifferences:    0,
			minWholeLists:      changes,
			maxWholeLists:      math.MaxInt64,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed := &fixture.Feed{}
				wholeLists, differences := &feed.Keeps, &feed.Updates // count the calls
				setup := fixture.Setup{Feed: feed, WholeFeed: !test.acceptsDifferences}
				setup.Opts.SweepInterval = time.Minute // makes the long wait at the end cheap
				cluster := startClusterWithOneInstance(t, setup)
				web := deployService(t, cluster, serviceWithEntry("web"))
				wantNoEntry(t, cluster.Server, "web") // the first whole list is empty

				for range flaps {
					reportServices(t, cluster, healthy(web))
					wantOneEntry(t, cluster.Server, "web")
					fixture.Equal(t, "entries in the feed while web is healthy", 1, len(feed.Entries()))
					reportServices(t, cluster, unhealthy(web))
					wantNoEntry(t, cluster.Server, "web")
					fixture.Equal(t, "entries in the feed while web is unhealthy", 0, len(feed.Entries()))
				}

				fixture.Equal(t, "differences sent", test.wantDifferences, differences.Load())
				sentSoFar := wholeLists.Load()
				if sentSoFar < test.minWholeLists || sentSoFar > test.maxWholeLists {
					t.Errorf("%d whole lists, want %d to %d", sentSoFar, test.minWholeLists, test.maxWholeLists)
				}

				time.Sleep(21 * time.Minute) // a whole list is due at least every 20 minutes
				if wholeLists.Load() == sentSoFar {
					t.Error("no further whole list was sent")
				}
			})
		})
	}
}

// A node may have died while the server was down. So after a restart, the feed keeps the entry of a service, but may
// refresh its TTL only once the node has sent a heartbeat.
func TestPublish_RefreshesAnEntryAfterARestartOnlyOnceItsNodeIsHeard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		setup := fixture.Setup{Dir: t.TempDir(), Feed: feed}
		cluster := startClusterWithOneInstance(t, setup)
		web := deployService(t, cluster, serviceWithEntry("web"))
		reportServices(t, cluster, healthy(web))
		wantOneEntry(t, cluster.Server, "web")

		cluster.Stop()
		restarted := fixture.Open(t, setup)
		wantOneEntry(t, restarted, "web")
		if inFeed := feed.Entries(); len(inFeed) != 1 || inFeed[0].Refresh {
			t.Fatalf("before a heartbeat, the feed has %+v, want one entry that it may not refresh", inFeed)
		}

		restarted.Beat(t, cluster.TheNode) // the first heartbeat since the restart
		wantOneEntry(t, restarted, "web")
		if inFeed := feed.Entries(); len(inFeed) != 1 || !inFeed[0].Refresh {
			t.Errorf("after a heartbeat, the feed has %+v, want one entry that it may refresh", inFeed)
		}
	})
}
