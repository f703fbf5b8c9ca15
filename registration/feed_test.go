package registration_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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
		feed.follower.waitForExactly(t, web, db)
		wantEqual(t, "up", feed.State().Up, true)
		wantEqual(t, "kind", feed.Kind(), registration.JetStream)
		wantEqual(t, "age limit", feed.MaxAge(), 24*time.Hour)
		wantEqual(t, "address", feed.Addr(), "")

		// After a restart, both entries are there until one is no longer desired.
		feed.stop(t)
		feed = startFeed(t, options)
		feed.follower.waitForExactly(t, web, db)
		feed.Replace(bySubject(web))
		feed.follower.waitForExactly(t, web)
		wantStreamAsDesired(t, feed)
	})
}

// A stray is an entry that this cluster published before a restart, and no longer desires. The feed removes strays once
// Replace has named the desired entries. Replace can spare a subject, whose entry is then left to expire.
func TestFeed_RemovesStraysButSparesSome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		options := registration.FeedOptions{Embedded: registration.EmbeddedOptions{Dir: t.TempDir()}}
		kept, stray := entryWithTTL("kept", time.Hour), entryWithTTL("stray", time.Hour)
		spared := entryWithTTL("spared", time.Minute)
		feed := startFeed(t, options)
		feed.Replace(bySubject(kept, spared, stray))
		waitUntilWritten(t, feed.Keeper)
		feed.stop(t)

		// Before the first Replace, nothing is a stray. The pause ends between two checks of the mirror, so that Verify
		// below finds the stray before a check removes it.
		feed = startFeed(t, options)
		time.Sleep(3*registration.DefaultCheckEvery + 3*time.Second)
		feed.follower.waitForExactly(t, kept, spared, stray)
		findings, err := feed.Verify(t.Context(), withRepair)
		noError(t, err)
		wantEqual(t, "findings before Replace", findings, nil)

		sparedSubject := registration.Subject(spared)
		feed.Replace(bySubject(kept), sparedSubject)

		findings, err = feed.Verify(t.Context(), withoutRepair)
		noError(t, err)
		wantEqual(t, "findings after Replace", findings,
			[]registration.Finding{{Subject: registration.Subject(stray), Damage: registration.Stray}})
		time.Sleep(2 * registration.DefaultCheckEvery)
		feed.follower.waitForExactly(t, kept, spared)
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

		// A purge before the feed's mirror has read the entry.
		purgeSubject(t, js, registration.Subject(web))
		time.Sleep(3 * checkEvery)
		wantEqual(t, "all is written after the first purge", hasWrittenAll(t, feed.Keeper), true)
		feed.follower.waitForExactly(t, web)

		// A purge of an entry that the mirror knows.
		feed.follower.takeCalls()
		purgeSubject(t, js, registration.Subject(web))
		time.Sleep(2 * checkEvery)
		wantEqual(t, "all is written after the second purge", hasWrittenAll(t, feed.Keeper), true)
		time.Sleep(time.Second)
		feed.follower.wantNewCalls(t,
			followerCall{Method: "Gone", Service: "web", Reason: registration.Purged},
			followerCall{Method: "Put", Service: "web"})

		// allow_direct is switched off, as by ccm's init.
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

	first.Replace(nil)
	waitUntilWritten(t, first.Keeper)

	second.follower.waitForExactly(t, shared)
	wantEqual(t, "publishes of the second cluster, which has nothing to restore", second.Counts().Publishes, 1)

	second.Replace(nil)

	first.follower.waitUntilEmpty(t)
	wantEqual(t, "takeovers that the first cluster has counted", first.Counts().Disputes, 1)
}

// The kinds Noop and Plain have no stream. Such a feed accepts changes and is up, but Verify has nothing to read.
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

			feed.Replace(nil)
			waitUntilWritten(t, feed.Keeper)
		})
	}
}

// OpenFeed refuses options that are incomplete or contradict each other.
func TestFeedOptions_InvalidOnesAreRefused(t *testing.T) {
	for name, options := range map[string]registration.FeedOptions{
		"an unknown kind": {Kind: "kafka"},
		"no origin":       {},
		"both a URL and a context": {
			Origin:  ourOrigin,
			Connect: registration.ConnectOptions{URL: "nats://x", Context: "y"},
		},
		"both a URL and a server of its own": {
			Origin:   ourOrigin,
			Connect:  registration.ConnectOptions{URL: "nats://x"},
			Embedded: registration.EmbeddedOptions{Listen: "127.0.0.1:1", Token: "x"},
		},
		"a server that listens without a secret": {
			Origin:   ourOrigin,
			Embedded: registration.EmbeddedOptions{Listen: "0.0.0.0:4222"},
		},
		"more replicas than NATS allows": {Origin: ourOrigin, Stream: registration.StreamOptions{Replicas: 7}},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := registration.OpenFeed(t.Context(), options)

			wantErrorCode(t, err, model.Invalid)
		})
	}
}

// After 30 minutes without its NATS server, the stream and its mirror have the entries that are desired by then.
func TestFeed_RecoversFromALongOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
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
