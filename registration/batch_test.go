package registration_test

import (
	"context"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// The feed sends many entries in one batch. Each message still has its own headers and its own result. The feed's
// follower, which is told of each entry in the stream, gets the same as if it had decoded the stored message.
func TestFeed_PublishesInBatches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var batches atomic.Int64 // the feed asks for a permit once for each batch
		feed := startFeed(t, registration.FeedOptions{Permit: func(context.Context) error {
			batches.Add(1)
			return nil
		}})
		time.Sleep(5 * time.Second)                          // the feed creates its stream
		invalid := entryWithTTL("invalid", time.Millisecond) // NATS refuses a TTL under a second
		// Another cluster publishes this entry first, so the feed's first write of it is rejected.
		contested := entryWithoutTTL("contested")
		publishEntries(t, registration.NewJetStream(feed.Stream(), otherOrigin), contested)
		time.Sleep(time.Second)
		// Two entries with unusual fields, which could differ after encoding and decoding.
		annotated := entryWithTTL("annotated", model.RegistrationTTLForever)
		annotated.Address, annotated.Annotations = "::1", model.Map{"a": "<b>"}
		bare := entryWithoutTTL("bare")
		bare.Port, bare.Annotations = nil, model.Map{}
		desired := manyEntries(100)
		maps.Copy(desired, bySubject(invalid, contested, annotated, bare))

		feed.Replace(desired)
		time.Sleep(100 * time.Millisecond)

		wantEqual(t, "batches: one for all, one to retry the contested entry", batches.Load(), 2)
		wantEqual(t, "publishes: all but the invalid entry", feed.Counts().Publishes, len(desired)-1)
		wantEqual(t, "rejected messages: the first write of the contested entry", feed.Counts().Overtaken, 1)
		wantErrorIs(t, feed.Refused()[registration.Subject(invalid)], registration.ErrRefused)
		wantStreamAsDesired(t, feed)
		followed := feed.follower.messages()
		for subject, stored := range storedMessages(t, feed.Stream()) {
			if diff := cmp.Diff(stored, followed[subject]); diff != "" {
				t.Errorf("%s (-stored +followed):\n%s", subject, diff)
			}
		}
	})
}

// After a restart, the feed sends nothing for the entries that its stream already has. It publishes only those that
// have changed or were removed, and keeps all of them alive.
func TestFeed_AdoptsItsEntriesAfterARestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const ttl = 4 * time.Minute
		options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
		early, late := entryWithTTL("early", ttl), entryWithTTL("late", ttl)
		changed, removed := entryWithTTL("changed", ttl), entryWithTTL("removed", ttl)
		feed := startFeed(t, options)
		feed.Replace(bySubject(early, late, changed, removed))
		waitUntilWritten(t, feed.Keeper)
		feed.stop(t)

		var batches atomic.Int64 // the feed asks for a permit once for each batch
		options.Permit = func(context.Context) error {
			batches.Add(1)
			return nil
		}
		// The feed restarts in the same directory, and is given two unchanged entries.
		feed = startFeed(t, options)
		feed.Set(bySubject(early)) // while the feed still reads its stream
		waitUntilWritten(t, feed.Keeper)
		feed.Set(bySubject(late)) // after the feed has read its stream
		waitUntilWritten(t, feed.Keeper)
		wantEqual(t, "batches for entries that the stream has", batches.Load(), 0)

		// Another cluster removes one entry. The feed is then given that entry again, and another with a new priority.
		removeEntry(t, registration.NewJetStream(feed.Stream(), otherOrigin), removed)
		time.Sleep(time.Second)
		feed.Set(bySubject(withPriority(changed, 7), removed))
		time.Sleep(time.Second)
		wantStreamAsDesired(t, feed)
		wantEqual(t, "publishes of the changed and the removed entry", feed.Counts().Publishes, 2)

		// All four outlive their TTL. The feed refreshes them, which it does not count as publishes.
		time.Sleep(ttl + time.Minute)
		wantStreamAsDesired(t, feed)
		wantEqual(t, "publishes after the TTL: no further one", feed.Counts().Publishes, 2)
	})
}
