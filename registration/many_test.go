package registration_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/registration"
)

// A feed publishes thousands of entries without a goroutine for each, and refreshes all of them in time. It also reads
// all of them back from the stream, and reports them to its follower.
func TestFeed_KeepsThousandsOfEntriesAlive(t *testing.T) {
	tier.Require(t, tier.Full)
	inVirtualTime(t, func(t *testing.T) {
		const maxGoroutines = 200
		entryCount := load.Size(2000, 10_000) // the larger number under the full load
		feed := startFeed(t, registration.FeedOptions{})

		feed.Replace(manyEntries(entryCount))

		mostGoroutines := 0
		for !hasWrittenAll(t, feed.Keeper) {
			mostGoroutines = max(mostGoroutines, runtime.NumGoroutine())
			time.Sleep(time.Millisecond)
		}
		if mostGoroutines > maxGoroutines {
			t.Errorf("up to %d goroutines, want at most %d", mostGoroutines, maxGoroutines)
		}
		feed.follower.waitUntil(t, "the follower has all", func() bool { return feed.follower.entryCount() == entryCount })

		// The entries have a TTL of a minute, and are refreshed after a third of it, or a little earlier.
		time.Sleep(time.Minute)
		counts := feed.Counts()
		if counts.Refreshes < 3*entryCount || counts.Refreshes > 4*entryCount {
			t.Errorf("%d refreshes, want three or four for each of %d entries", counts.Refreshes, entryCount)
		}
		// Each entry was published once. The feed never took one of its own messages for that of another publisher.
		wantEqual(t, "publishes", counts.Publishes, entryCount)
		wantEqual(t, "overtaken messages", counts.Overtaken, 0)
		wantEqual(t, "disputes", counts.Disputes, 0)
		wantEqual(t, "entries of the follower", feed.follower.entryCount(), entryCount)
	})
}

// Measures the start of a feed with its own server, and the publication of 1,000 entries.
func BenchmarkFeed_Publish1000(b *testing.B) {
	entries := manyEntries(1000)
	for b.Loop() {
		feed := startFeed(b, registration.FeedOptions{})
		feed.Replace(entries)
		waitUntilWritten(b, feed.Keeper)
		feed.stop(b)
	}
}
