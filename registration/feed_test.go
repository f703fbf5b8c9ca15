package registration_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// By default, a feed runs its own NATS server, which opens no port and keeps the entries across a restart.
func TestFeed_RunsItsOwnServerByDefault(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
		web, db := entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)

		feed := startFeed(t, options)
		feed.Replace(bySubject(web, db))

		waitUntilWritten(t, feed.Keeper)
		feed.follower.waitForExactly(t, web, db) // the follower has what the feed reads back from its stream
		wantEqual(t, "up", feed.State().Up, true)
		wantEqual(t, "kind", feed.Kind(), registration.JetStream)
		wantEqual(t, "age limit", feed.MaxAge(), 24*time.Hour)
		wantEqual(t, "address", feed.Addr(), "") // it listens nowhere

		// After a restart, both entries are there until one is no longer desired.
		feed.stop(t)
		feed = startFeed(t, options)
		feed.follower.waitForExactly(t, web, db)
		feed.Replace(bySubject(web))
		feed.follower.waitForExactly(t, web)
		wantStreamAsDesired(t, feed)
	})
}

// Replace gives a feed all entries that it should publish. A stray is any other entry that this cluster has left in the
// stream before a restart. The feed removes strays, but only after the first Replace. Replace can also name subjects to
// spare: their entries are neither removed nor refreshed, and so expire.
func TestFeed_RemovesStraysButSparesSome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		// A feed publishes three entries and stops. Its directory keeps the stream.
		options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
		kept, stray := entryWithTTL("kept", time.Hour), entryWithTTL("stray", time.Hour)
		spared := entryWithTTL("spared", time.Minute)
		feed := startFeed(t, options)
		feed.Replace(bySubject(kept, spared, stray))
		waitUntilWritten(t, feed.Keeper)
		feed.stop(t)

		// The feed restarts. It checks its stream at an interval, and each check removes strays. But before the first
		// Replace nothing is a stray, so all three entries outlast three checks, and Verify, which compares the stream
		// with the desired entries, finds nothing to repair.
		feed = startFeed(t, options)
		const offsetFromCheck = 3 * time.Second // so that no check runs between the coming Replace and its Verify
		time.Sleep(3*registration.DefaultCheckEvery + offsetFromCheck)
		feed.follower.waitForExactly(t, kept, spared, stray) // the follower has the entries that are in the stream
		findings, err := feed.Verify(t.Context(), withRepair)
		noError(t, err)
		wantEqual(t, "findings before Replace", findings, nil)

		// Replace desires one entry and spares another. That makes only the third one a stray.
		sparedSubject := registration.Subject(spared)
		feed.Replace(bySubject(kept), sparedSubject)

		findings, err = feed.Verify(t.Context(), withoutRepair)
		noError(t, err)
		wantEqual(t, "findings after Replace", findings,
			[]registration.Finding{{Subject: registration.Subject(stray), Damage: registration.Stray}})

		// The next check removes the stray.
		time.Sleep(2 * registration.DefaultCheckEvery)
		feed.follower.waitForExactly(t, kept, spared)

		// The spared entry expires. The feed writes a marker for each entry that it removes, but none for this one.
		time.Sleep(*spared.TTL)
		feed.follower.waitForExactly(t, kept)
		wantEqual(t, "removal markers: only for the stray", feed.Counts().Markers, 1)
	})
}

// Other programs can purge an entry, change the stream's settings, or delete the stream. The feed repairs each of these
// within a few checks. The entry here never expires, so no refresh would bring it back.
func TestFeed_RepairsWhatOtherProgramsDamage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const checkEvery = registration.DefaultCheckEvery
		web := entryWithTTL("web", model.RegistrationTTLForever)
		feed := startFeed(t, registration.FeedOptions{})
		feed.Replace(bySubject(web))
		waitUntilWritten(t, feed.Keeper)
		js := feed.Conn().JetStream()
		waitUntil(t, "NATS lists the stream", func() bool { // it accepts messages for a new stream before that
			_, err := js.Stream(t.Context(), "REGISTRATION")
			return err == nil
		})

		// The feed reads its own stream back, and reports the entries to feed.follower. The first purge comes before
		// the feed has read the entry back.
		purgeSubject(t, js, registration.Subject(web))
		time.Sleep(3 * checkEvery)
		wantEqual(t, "all is written after the first purge", hasWrittenAll(t, feed.Keeper), true)
		feed.follower.waitForExactly(t, web)

		// The second purge hits an entry that the feed has read back, so the follower sees it go and return.
		feed.follower.takeCalls() // forgets the calls so far
		purgeSubject(t, js, registration.Subject(web))
		time.Sleep(2 * checkEvery)
		wantEqual(t, "all is written after the second purge", hasWrittenAll(t, feed.Keeper), true)
		time.Sleep(time.Second)
		feed.follower.wantNewCalls(t,
			followerCall{Method: "Gone", Service: "web", Reason: registration.Purged},
			followerCall{Method: "Put", Service: "web"})

		// Another program switches allow_direct off, and leaves the other settings as the feed has made them.
		config := ccmStreamConfig()
		config.AllowDirect = false
		config.MaxAge, config.SubjectDeleteMarkerTTL = registration.DefaultMaxAge, registration.DefaultMaxAge
		_, err := js.UpdateStream(t.Context(), config)
		noError(t, err)
		time.Sleep(2 * checkEvery)
		wantEqual(t, "allow_direct", natsStream(t, js).CachedInfo().Config.AllowDirect, true)

		// The whole stream is deleted.
		noError(t, js.DeleteStream(t.Context(), "REGISTRATION"))
		time.Sleep(3 * checkEvery)
		wantEqual(t, "all is written after the deletion", hasWrittenAll(t, feed.Keeper), true)
		wantStreamAsDesired(t, feed)
	})
}

// A feed starts even if its NATS server is down. It says so, and publishes its entries when the server appears.
func TestFeed_StartsWithoutItsServer(t *testing.T) {
	// A server runs for a moment, only to find an address at which it can start again later.
	dir := t.TempDir()
	server := startServer(t, registration.EmbeddedOptions{Dir: dir, Listen: "127.0.0.1:0", Token: serverToken})
	address := server.Addr()
	noError(t, server.Close())
	web := entryWithTTL("web", time.Hour)

	feed := startFeed(t, registration.FeedOptions{Connect: registration.ConnectOptions{URL: urlWithToken(address)}})
	feed.Replace(bySubject(web))

	waitUntil(t, "the feed says why it is down", func() bool {
		return strings.Contains(feed.State().Reason, "no connection to the NATS server")
	})
	// Wait does not return while the entry is unpublished.
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	wantErrorIs(t, feed.Wait(ctx), context.DeadlineExceeded)

	startServer(t, registration.EmbeddedOptions{Dir: dir, Listen: address, Token: serverToken})

	feed.follower.waitForExactly(t, web)
	waitUntilUp(t, feed)
}

// Two clusters can publish the same entry to one NATS server. The message belongs to the cluster that wrote it last,
// and the other cluster does not remove it.
func TestFeed_LeavesAnEntryThatAnotherClusterHasTakenOver(t *testing.T) {
	toServer := registration.ConnectOptions{URL: urlWithToken(startListeningServer(t).Addr())}
	first := startFeed(t, registration.FeedOptions{Origin: "first", Connect: toServer})
	second := startFeed(t, registration.FeedOptions{Origin: "second", Connect: toServer})
	shared, onlyOfFirst := entryWithTTL("shared", time.Hour), entryWithTTL("only-of-first", time.Hour)
	first.Replace(bySubject(shared, onlyOfFirst))
	waitUntilWritten(t, first.Keeper)
	second.Replace(bySubject(shared))
	waitUntilWritten(t, second.Keeper)
	first.follower.waitUntil(t, "the first cluster sees the takeover", func() bool {
		return first.follower.messageOf(shared).Origin == "second"
	})

	// The first cluster withdraws all its entries. Only the one that it still owns leaves the stream.
	first.Replace(nil)
	waitUntilWritten(t, first.Keeper)

	second.follower.waitForExactly(t, shared)
	wantEqual(t, "publishes of the second cluster, which has nothing to restore", second.Counts().Publishes, 1)

	// The new owner can remove the shared entry.
	second.Replace(nil)

	first.follower.waitUntilEmpty(t)
	wantEqual(t, "takeovers that the first cluster has counted", first.Counts().Disputes, 1)
}

// A feed of the kind Noop sends nothing, and one of the kind Plain sends NATS messages that no stream stores. Such a
// feed accepts changes and is up. But Verify, which compares the stream with the desired entries, has nothing to read.
func TestFeed_WithoutAStreamWorksButCannotBeVerified(t *testing.T) {
	server := startListeningServer(t)
	for _, options := range []registration.FeedOptions{
		{Kind: registration.Noop},
		{Kind: registration.Plain, Connect: registration.ConnectOptions{URL: urlWithToken(server.Addr())}},
	} {
		t.Run(string(options.Kind), func(t *testing.T) {
			feed := startFeed(t, options)

			feed.Replace(bySubject(entryWithTTL("web", time.Hour)))
			waitUntilWritten(t, feed.Keeper)
			waitUntilUp(t, feed)
			_, err := feed.Verify(t.Context(), withoutRepair)
			wantErrorIs(t, err, registration.ErrUnavailable)

			// A removal completes too.
			feed.Replace(nil)
			waitUntilWritten(t, feed.Keeper)
		})
	}
}

// OpenFeed refuses options that are incomplete or contradict each other. The origin identifies the muster cluster that
// publishes, and is required.
func TestFeedOptions_InvalidOnesAreRefused(t *testing.T) {
	url := "nats://" + testport.Address(t)
	for name, options := range map[string]registration.FeedOptions{
		"an unknown kind": {Kind: "kafka"},
		"no origin":       {},
		"both a URL and a context": {
			Origin:  ourOrigin,
			Connect: registration.ConnectOptions{URL: url, Context: "y"},
		},
		"both a URL and a server of its own": {
			Origin:   ourOrigin,
			Connect:  registration.ConnectOptions{URL: url},
			Embedded: registration.EmbeddedOptions{Listen: "127.0.0.1:0", Token: "x"},
		},
		"a server that listens without a secret": {
			Origin:   ourOrigin,
			Embedded: registration.EmbeddedOptions{Listen: "127.0.0.1:0"},
		},
		"more replicas than NATS allows": {Origin: ourOrigin, Stream: registration.StreamOptions{Replicas: 7}},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := registration.OpenFeed(t.Context(), options)

			wantErrorCode(t, err, model.Invalid)
		})
	}
}

// The desired entries change while the NATS server is down for 30 minutes. Afterwards the stream has the new entries,
// and a Mirror, which follows the stream, has reported them to its follower.
func TestFeed_RecoversFromALongOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		// stream.Run calls Heal at each check, which would restart the crashed server at once. The test delays that.
		var mayRestart atomic.Bool
		stream := connectStream(t, server, registration.StreamOptions{Heal: func(ctx context.Context) error {
			if mayRestart.Load() {
				return server.Heal(ctx)
			}
			return nil
		}})
		runInBackground(t, stream.Run)
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
		_, follower := startMirror(t, stream)
		// The TTL of unchanged ends during the outage, so it must be published again. removed would never expire.
		unchanged, removed := entryWithTTL("unchanged", time.Minute), entryWithTTL("removed", model.RegistrationTTLForever)
		keeper.Replace(bySubject(unchanged, removed, entryWithTTL("changed", time.Hour)))
		waitUntilWritten(t, keeper)

		server.Crash()
		changed, added := entryWithTTL("changed", time.Hour), entryWithoutTTL("added")
		changed.Annotations = model.Map{"version": "2"}
		keeper.Replace(bySubject(unchanged, changed, added))
		time.Sleep(30 * time.Minute)
		if state := stream.State(); state.Up || state.Reason == "" {
			t.Errorf("state during the outage = %+v, want down with a reason", state)
		}
		mayRestart.Store(true)
		time.Sleep(time.Minute)

		waitUntilWritten(t, keeper)
		wantEqual(t, "up", stream.State().Up, true)
		wantEqual(t, "findings of Verify", verifyKeeper(t, keeper, stream, withoutRepair), nil)
		followed := entriesBySubject{}
		for subject, message := range follower.messages() {
			followed[subject] = message.Entry
		}
		wantEqual(t, "entries of the mirror", followed, bySubject(unchanged, changed, added))
	})
}
