package registration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/registration"
)

// The NATS server is killed five times while the feed writes. Afterwards the stream has exactly the desired entries,
// and so has the feed's follower, which gets the entries that the feed reads back from the stream.
func TestFeed_SurvivesKills(t *testing.T) {
	t.Parallel()
	const kills, services = 5, 200
	dir := t.TempDir()
	server := startEmbeddedServerProcess(t, dir, "127.0.0.1:0")
	feed := startFeed(t, registration.FeedOptions{Connect: registration.ConnectOptions{URL: urlWithToken(server.addr)}})
	acknowledgedWrites := func() int {
		counts := feed.Counts()
		return counts.Publishes + counts.Markers // a marker is the message that removes an entry
	}

	var desired entriesBySubject
	for round := range kills {
		// Each round drops another third of the services, and gives the rest other priorities.
		desired = entriesBySubject{}
		for i := range services {
			if isDropped := (i+round)%3 == 0; !isDropped {
				entry := withPriority(entryWithTTL(fmt.Sprint("s", i), time.Hour), 1+(i*round)%services)
				desired[registration.Subject(entry)] = entry
			}
		}
		feed.Replace(desired)
		before := acknowledgedWrites()
		waitUntil(t, "the feed has begun to write", func() bool { return acknowledgedWrites() > before })

		server.kill()
		server = startEmbeddedServerProcess(t, dir, server.addr)
	}

	waitUntilWritten(t, feed.Keeper)
	waitUntilUp(t, feed)
	wantStreamAsDesired(t, feed)
	feed.follower.waitUntil(t, "the follower has the desired entries with their last priorities", func() bool {
		followed := feed.follower.messages()
		for subject, entry := range desired {
			if message, ok := followed[subject]; !ok || message.Entry.Priority != entry.Priority {
				return false
			}
		}
		return len(followed) == len(desired)
	})
}
