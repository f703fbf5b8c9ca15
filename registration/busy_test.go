package registration_test

import (
	"testing"

	"github.com/muster-cloud/muster/registration"
)

// An entry whose message is replaced while somebody reads the stream never seems to be missing. That holds for Held,
// which reads the stream once, and for a Mirror, which keeps reading it and reports each entry to its follower.
func TestFeed_NothingIsMissedWhileItIsRefreshed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const entryCount, rounds = 200, 20
		stream, js := startServerWithStream(t)
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
		entries := manyEntries(entryCount)
		keeper.Replace(entries)
		waitUntilWritten(t, keeper)
		_, follower := startMirror(t, stream)

		for round := range rounds {
			// Change each entry, and read while the keeper replaces the messages.
			changed := entriesBySubject{}
			for subject, entry := range entries {
				changed[subject] = withPriority(entry, 1+round)
			}
			keeper.Replace(changed)
			held, err := registration.Held(t.Context(), stream)
			noError(t, err)
			wantEqual(t, "messages that Held returns", len(held), entryCount)

			// Make the mirror read during the next round too: once it has finished a reading, delete its NATS consumer.
			// It then reads the stream again from the beginning. syncCount counts the finished readings.
			follower.waitUntil(t, "the mirror is in sync again", func() bool { return follower.syncCount() > round })
			for consumer := range natsStream(t, js).ConsumerNames(t.Context()).Name() {
				_ = natsStream(t, js).DeleteConsumer(t.Context(), consumer)
			}
		}

		follower.waitUntil(t, "the mirror is in sync, with all entries", func() bool {
			return follower.syncCount() > rounds && follower.entryCount() == entryCount
		})
		for _, call := range follower.takeCalls() {
			if call.Method == "Gone" {
				t.Errorf("the mirror reported %s as gone", call.Service)
			}
		}
	})
}
