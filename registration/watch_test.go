package registration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/registration"
)

// A Mirror reads the stream, and tells its Follower of each publication, removal and expiry, with the details of the
// message.
func TestMirror_ReportsEachChange(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, _ := startServerWithStream(t)
		web, db := entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)
		publishEntries(t, registration.NewJetStream(stream, ourOrigin), web, db)
		mirror, follower := startSyncedMirror(t, stream, web, db)

		// Another cluster overwrites web, adds an entry that soon expires, and removes db.
		otherCluster := registration.NewJetStream(stream, otherOrigin)
		publishEntries(t, otherCluster, web, entryWithTTL("short", 5*time.Second))
		removeEntry(t, otherCluster, db)
		time.Sleep(10 * time.Second)

		follower.wantNewCalls(t,
			followerCall{Method: "Put", Service: "web"},
			followerCall{Method: "Put", Service: "short"},
			followerCall{Method: "Gone", Service: "db", Reason: registration.Removed},
			followerCall{Method: "Gone", Service: "short", Reason: registration.Expired})
		message := follower.messageOf(web)
		wantEqual(t, "entry", message.Entry, web)
		wantEqual(t, "origin", message.Origin, otherOrigin)
		wantEqual(t, "TTL", message.TTL, "1h0m0s")
		wantEqual(t, "sequence: the stream's third message", message.Sequence, 3)
		wantEqual(t, "has a time", !message.At.IsZero(), true)
		// Only web is left, and the mirror has read the stream from its beginning only once, at its start.
		wantEqual(t, "counts", mirror.Counts(), registration.MirrorCounts{Entries: 1, Resyncs: 1})
	})
}

// A Mirror reads the stream, and reports its entries to a follower. A purge leaves no message that the Mirror could
// read. The Mirror notices it at its next periodic check, without reading the stream again.
func TestMirror_NoticesAPurge(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, js := startServerWithStream(t)
		publisher := registration.NewJetStream(stream, ourOrigin)
		web, db := entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)
		publishEntries(t, publisher, web, db)
		mirror, follower := startSyncedMirror(t, stream, web, db)

		purgeSubject(t, js, registration.Subject(web))
		time.Sleep(registration.DefaultCheckEvery + 6*time.Second) // until the next check has finished

		follower.wantNewCalls(t, followerCall{Method: "Gone", Service: "web", Reason: registration.Purged})
		wantEqual(t, "readings from the beginning: only that at the start", mirror.Counts().Resyncs, 1)

		// The purged subject can be used again, here by a publisher without an origin.
		publishEntries(t, registration.NewJetStream(stream, ""), web)
		time.Sleep(time.Second)
		follower.wantNewCalls(t, followerCall{Method: "Put", Service: "web"})
	})
}

// A Mirror reads the stream, and reports its entries to a follower. While its stream is missing, the Mirror reports
// Lost, and keeps its entries. It then reads the new stream from the beginning, because the same sequence can now
// belong to another message.
func TestMirror_FollowsARecreatedStream(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, js := startServerWithStream(t)
		publisher := registration.NewJetStream(stream, ourOrigin)
		web, db := entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)
		publishEntries(t, publisher, web, db)
		_, follower := startSyncedMirror(t, stream, web, db)

		noError(t, js.DeleteStream(t.Context(), "REGISTRATION"))
		time.Sleep(time.Minute)
		if attempts := follower.callCount(); attempts < 2 {
			t.Errorf("%d calls without a stream, want one for each of several attempts", attempts)
		}
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Lost"})

		// The stream is created again. web is its first message again, but has changed. cache is new. db is missing
		// without a removal marker, which counts as a purge.
		wantEnsureChanges(t, stream, "created")
		changedWeb := withPriority(web, 7)
		publishEntries(t, publisher, changedWeb, entryWithTTL("cache", time.Hour))
		time.Sleep(time.Minute)

		follower.wantNewCallsIgnoringLost(t,
			followerCall{Method: "Put", Service: "web"},
			followerCall{Method: "Put", Service: "cache"},
			followerCall{Method: "Gone", Service: "db", Reason: registration.Purged},
			followerCall{Method: "Synced"})
		wantEqual(t, "sequence of web", follower.messageOf(web).Sequence, 1)
		wantEqual(t, "entry of web", follower.messageOf(web).Entry, changedWeb)
	})
}

// A Mirror reads the stream, reports its entries to a follower, and checks the stream at an interval. It also notices a
// stream that was replaced between two checks, by one with as many messages.
func TestMirror_FollowsAStreamThatIsReplacedAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, js := startServerWithStream(t)
		publisher := registration.NewJetStream(stream, ourOrigin)
		web, db := entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour)
		publishEntries(t, publisher, web, db)
		_, follower := startSyncedMirror(t, stream, web, db)

		// Ensure creates the new stream. It gets db and cache, in place of web and db.
		noError(t, js.DeleteStream(t.Context(), "REGISTRATION"))
		_, err := stream.Ensure(t.Context())
		noError(t, err)
		publishEntries(t, publisher, db, entryWithTTL("cache", time.Hour))
		time.Sleep(time.Minute)

		// The mirror reads the new stream from the beginning. web is missing without a marker, which counts as a purge.
		follower.wantNewCallsIgnoringLost(t,
			followerCall{Method: "Put", Service: "db"},
			followerCall{Method: "Put", Service: "cache"},
			followerCall{Method: "Gone", Service: "web", Reason: registration.Purged},
			followerCall{Method: "Synced"})
	})
}

// A Mirror reads the stream, and reports its entries to a follower. It skips invalid messages, even if they name our
// own cluster as their origin, and logs one short line for each subject. An entry that such a message replaces is gone.
func TestMirror_SkipsInvalidMessages(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, js := startServerWithStream(t)
		publisher := registration.NewJetStream(stream, ourOrigin)
		publishEntries(t, publisher, entryWithTTL("web", time.Hour), entryWithTTL("db", time.Hour))
		var log logBuffer
		follower := newRecordingFollower()
		mirror := registration.NewMirror(stream, follower, registration.MirrorOptions{Logger: log.logger()})
		runInBackground(t, mirror.Run)
		follower.waitUntilSynced(t)
		follower.takeCalls() // forgets the calls of the first reading
		subjectOf := func(service string) string { return registration.Subject(entryWithoutTTL(service)) }
		fromUs := map[string]string{"Muster-Origin": ourOrigin}
		unknownMarker := map[string]string{"Muster-Origin": ourOrigin, "Nats-Marker-Reason": "NoSuchReason"}
		const brokenJSON, nearlyOneMegabyte = `{"cluster":`, 1<<20 - 200

		// Six invalid messages on five subjects: web gets two, which must cause one line in the log.
		publishMessage(t, js, subjectOf("web"), brokenJSON, fromUs)
		time.Sleep(time.Second)
		publishMessage(t, js, subjectOf("web"), brokenJSON, fromUs)
		publishMessage(t, js, subjectOf("db"), "", unknownMarker)
		publishMessage(t, js, registration.Prefix+".short-subject", "{}", fromUs)
		publishMessage(t, js, subjectOf("forged"), `{"cluster":"another"}`, fromUs)
		publishMessage(t, js, subjectOf("large"), strings.Repeat("x", nearlyOneMegabyte), fromUs)
		publishEntries(t, publisher, entryWithTTL("valid", time.Hour))
		time.Sleep(time.Minute)

		// An entry that garbage has replaced counts as purged, and one with a marker of unknown reason as removed.
		follower.wantNewCalls(t,
			followerCall{Method: "Gone", Service: "web", Reason: registration.Purged},
			followerCall{Method: "Gone", Service: "db", Reason: registration.Removed},
			followerCall{Method: "Put", Service: "valid"})
		// Only valid is left, and the mirror has read the stream from its beginning only once, at its start.
		wantEqual(t, "counts", mirror.Counts(), registration.MirrorCounts{Bad: 6, Entries: 1, Resyncs: 1})
		const maxLineBytes = 500
		lines := log.lines()
		wantInLines := []string{"prod.http.web.", "NoSuchReason", "v1.short-subject", "prod.http.forged.", "prod.http.large."}
		if len(lines) != len(wantInLines) {
			t.Fatalf("log = %q, want %d lines", lines, len(wantInLines))
		}
		for i, want := range wantInLines {
			if !strings.Contains(lines[i], want) || len(lines[i]) > maxLineBytes {
				t.Errorf("log line %q, want a short line with %q", lines[i], want)
			}
		}
	})
}

// A Mirror, which reads the stream and remembers its subjects, follows at most MaxEntries of them. It counts the
// messages that it skips.
func TestMirror_FollowsAtMostMaxEntries(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const published, maxEntries = 20, 15
		stream, _ := startServerWithStream(t)
		for i := range published {
			publishEntries(t, registration.NewJetStream(stream, otherOrigin), entryWithTTL(fmt.Sprint("s", i), time.Hour))
		}
		follower := newRecordingFollower()
		options := registration.MirrorOptions{MaxEntries: maxEntries, Logger: discardLogger()}
		mirror := registration.NewMirror(stream, follower, options)

		runInBackground(t, mirror.Run)
		follower.waitUntilSynced(t)

		wantEqual(t, "followed entries", mirror.Counts().Entries, maxEntries)
		wantEqual(t, "skipped messages", mirror.Counts().Beyond, published-maxEntries)
	})
}

// The server crashes a hundred times, and the desired entries change during each outage. After each restart, a Mirror
// of the stream has reported the right entries to its follower. It does not pile up consumers, through which it reads,
// on the server.
func TestMirror_SurvivesRestarts(t *testing.T) {
	tier.Require(t, tier.Full)
	inVirtualTime(t, func(t *testing.T) {
		const crashes, services = 100, 7
		server := startServer(t, registration.EmbeddedOptions{})
		conn := connect(t, registration.ConnectOptions{Embedded: server})
		stream := registration.NewStream(conn, registration.StreamOptions{Heal: server.Heal, Logger: discardLogger()})
		runInBackground(t, stream.Run) // restarts the server at its next check
		_, follower := startMirror(t, stream)
		keeper, _ := startKeeper(t, registration.NewJetStream(stream, ourOrigin), registration.KeeperOptions{})
		desired := entriesBySubject{}

		for round := range crashes {
			server.Crash()
			// Remove one of the services, or add it if it is missing.
			entry := entryWithTTL(fmt.Sprint("s", round%services), time.Hour)
			if subject := registration.Subject(entry); desired[subject] != nil {
				delete(desired, subject)
				keeper.Set(removalOf(entry))
			} else {
				desired[subject] = entry
				keeper.Set(bySubject(entry))
			}
			time.Sleep(time.Minute) // the server is restarted, and both clients reconnect
			waitUntilWritten(t, keeper)
			synctest.Wait()

			calls := follower.takeCalls()
			if got, want := sortedSubjects(follower.messages()), sortedSubjects(desired); !slices.Equal(got, want) {
				t.Fatalf("round %d: the follower has %q, want %q; its calls: %v", round, got, want, calls)
			}
		}

		if consumers := countConsumers(t, conn.JetStream()); consumers > 1 {
			t.Errorf("%d consumers after the restarts, want at most one", consumers)
		}
	})
}
