package registration_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A Keeper that starts leaves the entries that the stream already has, refreshes them in time, and publishes only those
// that differ.
func TestKeeper_ARestartPublishesNothingAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream := startStreamToOutlast(t)
		options := registration.KeeperOptions{MaxAge: stream.MaxAge}
		withoutTTL, changed := entryWithoutTTL("without-ttl"), entryWithoutTTL("changed")
		forever := entryWithTTL("forever", model.RegistrationTTLForever)
		short := entryWithTTL("short", 30*time.Second)
		keeper, stopKeeper := startKeeper(t, registration.NewJetStream(stream, ourOrigin), options)
		keeper.Replace(bySubject(withoutTTL, changed, forever, short))
		waitUntilWritten(t, keeper)
		stopKeeper()
		before := storedMessages(t, stream)
		time.Sleep(15 * time.Second) // over a third of the short entry's TTL, so it is due for a refresh

		keeper, _ = startKeeper(t, registration.NewJetStream(stream, ourOrigin), options)
		keeper.Replace(bySubject(withoutTTL, withPriority(changed, 7), forever, short))
		waitUntilWritten(t, keeper)
		time.Sleep(time.Second)

		// A message that was written again has a new sequence.
		wasRewritten := map[string]bool{}
		for subject, message := range storedMessages(t, stream) {
			wasRewritten[message.Entry.Service] = message.Sequence != before[subject].Sequence
		}
		wantEqual(t, "rewritten entries", wasRewritten,
			map[string]bool{"without-ttl": false, "forever": false, "short": true, "changed": true})
		counts := keeper.Counts()
		wantEqual(t, "publishes: the changed entry", counts.Publishes, 1)
		wantEqual(t, "refreshes: the short entry", counts.Refreshes, 1)
		wantEqual(t, "pending subjects", counts.Pending, 0)

		// The new keeper also refreshes the entries that it did not write, so they outlast the stream's age limit.
		time.Sleep(stream.MaxAge() * 5 / 4)
		wantStreamHolds(t, stream, withoutTTL, changed, forever, short)
	})
}

// A Keeper that starts knows nothing of what was published before. Verify finds and removes an entry that it no longer
// desires, but the Keeper never removes an entry that another cluster has taken over.
func TestKeeper_RemovesOnlyItsOwnLeftoversAfterARestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, _ := startServerWithStream(t)
		publisher := registration.NewJetStream(stream, ourOrigin)
		kept, leftover := entryWithTTL("kept", time.Hour), entryWithTTL("leftover", time.Hour)
		takenOver := entryWithTTL("taken-over", time.Hour)
		keeper, stopKeeper := startKeeper(t, publisher, registration.KeeperOptions{})
		keeper.Replace(bySubject(kept, leftover, takenOver))
		waitUntilWritten(t, keeper)
		stopKeeper()
		publishEntries(t, registration.NewJetStream(stream, otherOrigin), takenOver)

		// The new keeper desires only kept. It is never told of leftover, and is asked to remove takenOver.
		keeper, _ = startKeeper(t, publisher, registration.KeeperOptions{})
		keeper.Replace(bySubject(kept))
		keeper.Set(removalOf(takenOver))
		waitUntilWritten(t, keeper)
		findings := verifyKeeper(t, keeper, stream, withRepair)
		waitUntilWritten(t, keeper)

		// A stray is an entry of this cluster that is not desired.
		wantEqual(t, "findings", findings,
			[]registration.Finding{{Subject: registration.Subject(leftover), Damage: registration.Stray}})
		wantStreamHolds(t, stream, kept, takenOver)
		wantEqual(t, "origin of the other cluster's entry",
			storedMessages(t, stream)[registration.Subject(takenOver)].Origin, otherOrigin)
		wantEqual(t, "findings after the repair", verifyKeeper(t, keeper, stream, withRepair), nil)
	})
}

// Update does for the subjects that it mentions what Replace does for all: it adds, removes and spares them. To spare a
// subject means to leave its entry in the stream until it expires.
func TestKeeper_UpdateIsAPartialReplace(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		keeper, stream := startKeeperOnNewStream(t)
		removed, unmentioned := entryWithTTL("removed", time.Hour), entryWithTTL("unmentioned", time.Hour)
		added := entryWithTTL("added", time.Hour)
		keeper.Replace(bySubject(removed, unmentioned))
		waitUntilWritten(t, keeper)

		// nil removes an entry.
		keeper.Update(entriesBySubject{registration.Subject(removed): nil, registration.Subject(added): added})
		waitUntilWritten(t, keeper)
		wantStreamHolds(t, stream, unmentioned, added)

		// An entry appears that has our origin, but is not from this keeper. Verify reports such an entry as a stray,
		// unless its subject is spared or desired.
		leftover := entryWithTTL("leftover", time.Hour)
		subject := registration.Subject(leftover)
		stray := []registration.Finding{{Subject: subject, Damage: registration.Stray}}
		publishEntries(t, registration.NewJetStream(stream, ourOrigin), leftover)
		wantEqual(t, "findings at first", verifyKeeper(t, keeper, stream, withoutRepair), stray)

		spared := []string{subject}
		keeper.Update(nil, spared...)
		wantEqual(t, "findings while it is spared", verifyKeeper(t, keeper, stream, withoutRepair), nil)

		// Any mention of the subject among the changes ends the sparing. The entry stays in the stream, because this
		// keeper never desired it.
		keeper.Update(removalOf(leftover))
		wantEqual(t, "findings when it is no longer spared", verifyKeeper(t, keeper, stream, withoutRepair), stray)

		keeper.Update(bySubject(leftover))
		waitUntilWritten(t, keeper)
		wantEqual(t, "findings when it is desired", verifyKeeper(t, keeper, stream, withoutRepair), nil)
	})
}

// An entry has expired while its publisher was stopped, and is no longer desired afterwards. So that readers which have
// kept that entry learn of the publisher's return, it refreshes its other entries.
func TestFeed_ARestartRefreshesAllEntriesIfOneHasExpired(t *testing.T) {
	for name, c := range map[string]struct {
		absence       time.Duration
		wantRefreshes int
	}{
		"nothing has expired":  {absence: 10 * time.Second, wantRefreshes: 0},
		"an entry has expired": {absence: time.Minute, wantRefreshes: 1},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
				short, lasting := entryWithTTL("short", 30*time.Second), entryWithoutTTL("lasting")
				feed := startFeed(t, options)
				feed.Replace(bySubject(short, lasting))
				waitUntilWritten(t, feed.Keeper)
				feed.stop(t)
				time.Sleep(c.absence)

				feed = startFeed(t, options)
				feed.Replace(bySubject(lasting))
				time.Sleep(5 * time.Second)

				wantEqual(t, "refreshes", feed.Counts().Refreshes, c.wantRefreshes)
			})
		})
	}
}
