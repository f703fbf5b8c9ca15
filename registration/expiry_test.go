package registration_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/registration"
)

// neverExpiringStream is a stream that keeps messages beyond their TTL, as NATS can after a crash.
type neverExpiringStream struct {
	*registration.Stream
	js jetstream.JetStream
}

// createNeverExpiringStream creates a stream without support for TTLs. Such a stream refuses the header Nats-TTL,
// except in messages that it copies from a source.
func createNeverExpiringStream(t *testing.T, server *registration.Embedded) neverExpiringStream {
	t.Helper()
	conn := connect(t, registration.ConnectOptions{Embedded: server})
	js := conn.JetStream()
	createStream(t, js, jetstream.StreamConfig{
		Name:        "SOURCE",
		Subjects:    []string{registration.Prefix + ".>"},
		AllowMsgTTL: true,
	})
	createStream(t, js, jetstream.StreamConfig{
		Name:              "REGISTRATION",
		Sources:           []*jetstream.StreamSource{{Name: "SOURCE"}},
		MaxMsgsPerSubject: 1,
	})
	time.Sleep(time.Second) // the stream connects to its source
	stream := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()})
	return neverExpiringStream{Stream: stream, js: js}
}

// publishWithTTL publishes the entry of a service at 10.0.0.1:80, with a header Nats-TTL.
func (s neverExpiringStream) publishWithTTL(t *testing.T, service, ttl string) {
	t.Helper()
	entry := entryWithoutTTL(service)
	_, err := s.js.PublishMsg(t.Context(), &nats.Msg{
		Subject: registration.Subject(entry),
		Data:    []byte(encode(t, entry)),
		Header:  nats.Header{"Nats-TTL": {ttl}},
	})
	noError(t, err)
}

// A Mirror follows the stream, and reports its entries to a follower. After a crash, NATS can keep a message beyond its
// TTL. The Mirror then reports the entry as expired itself, but only while it can reach the server.
func TestMirror_ExpiresWhatTheStreamKeepsTooLong(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream := createNeverExpiringStream(t, server)
		stream.publishWithTTL(t, "overdue", "10s")
		stream.publishWithTTL(t, "lasting", "never")
		stream.publishWithTTL(t, "web", "60") // a plain number means seconds
		time.Sleep(20 * time.Second)          // the TTL of overdue passes

		// The mirror never reports the entry whose TTL has already passed.
		_, follower := startMirror(t, stream.Stream)
		time.Sleep(39 * time.Second) // until a second before the TTL of web ends
		follower.wantNewCallsIgnoringRepeats(t,
			followerCall{Method: "Put", Service: "lasting"},
			followerCall{Method: "Put", Service: "web"},
			followerCall{Method: "Synced"})

		// web expires, although the stream still holds all three messages.
		time.Sleep(20 * time.Second)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Gone", Service: "web", Reason: registration.Expired})
		held, err := registration.Held(t.Context(), stream.Stream)
		noError(t, err)
		wantEqual(t, "messages in the stream", len(held), 3)

		// web is published again. Its TTL passes while the server is down, but the mirror then reports only that it has
		// lost the stream. web expires when the mirror has read the stream a second time.
		stream.publishWithTTL(t, "web", "30s")
		time.Sleep(time.Second)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Put", Service: "web"})
		server.Crash()
		time.Sleep(2 * time.Minute)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Lost"})
		noError(t, server.Heal(t.Context())) // starts the server again
		follower.waitUntil(t, "the mirror is in sync again", func() bool { return follower.syncCount() >= 2 })
		wantEqual(t, "entries after the outage: only lasting", follower.entryCount(), 1)
	})
}

// A Mirror follows the stream, and reports an entry as Gone when its TTL has passed. A Mirror that is behind must not
// do that for an entry whose refresh it has not read yet.
func TestMirror_KeepsAnEntryWhoseRefreshIsUnread(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream := createNeverExpiringStream(t, startServer(t, registration.EmbeddedOptions{}))
		follower := &blockingFollower{recordingFollower: newRecordingFollower()}
		mirror := registration.NewMirror(stream.Stream, follower, registration.MirrorOptions{Logger: discardLogger()})
		runInBackground(t, mirror.Run)
		time.Sleep(time.Second)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Synced"}) // it has read the empty stream

		// The follower blocks the mirror for longer than the entry's TTL.
		follower.blockNextPutFor(15 * time.Second)
		stream.publishWithTTL(t, "web", "5s")
		time.Sleep(time.Second)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Put", Service: "web"})

		// The entry is refreshed meanwhile, so no Gone comes before the next Put.
		stream.publishWithTTL(t, "web", "1h")
		time.Sleep(time.Minute)
		follower.wantNewCallsIgnoringRepeats(t, followerCall{Method: "Put", Service: "web"})
	})
}

// blockingFollower is a Follower that can take a long time over one entry.
type blockingFollower struct {
	*recordingFollower
	nextDelay atomic.Int64
}

func (f *blockingFollower) blockNextPutFor(delay time.Duration) { f.nextDelay.Store(int64(delay)) }

func (f *blockingFollower) Put(message registration.Message) {
	f.recordingFollower.Put(message)
	time.Sleep(time.Duration(f.nextDelay.Swap(0)))
}
