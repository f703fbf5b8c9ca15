package registration_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// An origin identifies the muster cluster that has published a message.
const (
	ourOrigin   = "uid-1"
	otherOrigin = "uid-2"
)

// The argument "repair" of Verify.
const (
	withRepair    = true
	withoutRepair = false
)

// noPreviousMessage is the sequence that a publisher expects on a subject without a message.
const noPreviousMessage uint64 = 0

// serverToken admits a client to the server of startListeningServer.
const serverToken = "token"

// entriesBySubject is the argument of a Keeper's Replace, Set and Update. A nil entry removes its subject.
type entriesBySubject = map[string]*model.Registration

// entryWithoutTTL returns an entry of a service at 10.0.0.1:80, which lives as long as the stream retains messages.
func entryWithoutTTL(service string) *model.Registration {
	return &model.Registration{
		Cluster:  "prod",
		Protocol: "http",
		Service:  service,
		Address:  "10.0.0.1",
		Port:     new(80),
		Priority: 100,
	}
}

// entryWithTTL returns an entry of a service at 10.0.0.1:80. Its subject depends only on the service.
func entryWithTTL(service string, ttl time.Duration) *model.Registration {
	entry := entryWithoutTTL(service)
	entry.TTL = &ttl
	return entry
}

// withPriority returns a copy of an entry, which has the same subject and another content.
func withPriority(entry *model.Registration, priority int) *model.Registration {
	changed := *entry
	changed.Priority = priority
	return &changed
}

// manyEntries returns entries with different addresses, and a TTL of one minute.
func manyEntries(count int) entriesBySubject {
	entries := entriesBySubject{}
	for i := range count {
		entry := entryWithTTL(fmt.Sprint("s", i%100), time.Minute)
		entry.Address = numberedAddress(i)
		entries[registration.Subject(entry)] = entry
	}
	return entries
}

func numberedAddress(number int) string { return fmt.Sprintf("10.0.%d.%d", number/256, number%256) }

func bySubject(entries ...*model.Registration) entriesBySubject {
	all := entriesBySubject{}
	for _, entry := range entries {
		all[registration.Subject(entry)] = entry
	}
	return all
}

// removalOf returns the change that makes a Keeper remove an entry.
func removalOf(entry *model.Registration) entriesBySubject {
	return entriesBySubject{registration.Subject(entry): nil}
}

// startServer starts a NATS server in this process, which ends with the test.
func startServer(t testing.TB, opts registration.EmbeddedOptions) *registration.Embedded {
	t.Helper()
	if opts.Dir == "" {
		opts.Dir = t.TempDir()
	}
	opts.Logger = discardLogger()
	server, err := registration.NewEmbedded(opts)
	noError(t, err)
	t.Cleanup(func() { _ = server.Close() })
	noError(t, server.Heal(context.Background()))
	return server
}

// startListeningServer starts a NATS server that clients reach on a loopback port, with serverToken.
func startListeningServer(t testing.TB) *registration.Embedded {
	t.Helper()
	return startServer(t, registration.EmbeddedOptions{Listen: "127.0.0.1:0", Token: serverToken})
}

func urlWithToken(address string) string { return "nats://" + serverToken + "@" + address }

// connect returns a connection that lasts until the test ends.
func connect(t testing.TB, opts registration.ConnectOptions) *registration.Conn {
	t.Helper()
	opts.Logger = discardLogger()
	conn, err := registration.Connect(opts)
	noError(t, err)
	t.Cleanup(conn.Close)
	return conn
}

// connectPlainClient connects to the server of startListeningServer with the NATS library alone.
func connectPlainClient(t testing.TB, server *registration.Embedded) jetstream.JetStream {
	t.Helper()
	conn, err := nats.Connect("nats://"+server.Addr(), nats.Token(serverToken))
	noError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	noError(t, err)
	return js
}

// connectStream returns a Stream on a new connection to a server. It does not create the stream in NATS.
func connectStream(t testing.TB, server *registration.Embedded, opts registration.StreamOptions) *registration.Stream {
	t.Helper()
	opts.Logger = discardLogger()
	return registration.NewStream(connect(t, registration.ConnectOptions{Embedded: server}), opts)
}

// startServerWithStream starts a NATS server, and creates the feed's stream in it. js bypasses this package.
func startServerWithStream(t testing.TB) (_ *registration.Stream, js jetstream.JetStream) {
	t.Helper()
	conn := connect(t, registration.ConnectOptions{Embedded: startServer(t, registration.EmbeddedOptions{})})
	stream := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()})
	wantEnsureChanges(t, stream, "created")
	return stream, conn.JetStream()
}

// startStreamToOutlast is startServerWithStream for tests that wait beyond the stream's age limit. Only the full load has
// the default limit, because a day of an idle NATS server takes seconds of real time.
func startStreamToOutlast(t testing.TB) *registration.Stream {
	t.Helper()
	options := registration.StreamOptions{MaxAge: load.Size(time.Hour, 0)}
	stream := connectStream(t, startServer(t, registration.EmbeddedOptions{}), options)
	wantEnsureChanges(t, stream, "created")
	return stream
}

// wantEnsureChanges calls Ensure, and compares the settings that it has changed.
func wantEnsureChanges(t testing.TB, stream *registration.Stream, want ...string) {
	t.Helper()
	changes, err := stream.Ensure(t.Context())
	noError(t, err)
	wantEqual(t, "changes of Ensure", changes, want)
}

func wantEnsureChangesNothing(t testing.TB, stream *registration.Stream) {
	t.Helper()
	wantEnsureChanges(t, stream)
}

// ccmStreamConfig returns the configuration with which choria-io/ccm creates the stream.
func ccmStreamConfig() jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:                   "REGISTRATION",
		Subjects:               []string{registration.Prefix + ".>"},
		MaxMsgsPerSubject:      1,
		AllowMsgTTL:            true,
		AllowRollup:            true,
		MaxAge:                 time.Minute,
		SubjectDeleteMarkerTTL: time.Minute,
		DenyDelete:             true,
		Replicas:               1,
	}
}

func createStream(t testing.TB, js jetstream.JetStream, config jetstream.StreamConfig) {
	t.Helper()
	_, err := js.CreateStream(t.Context(), config)
	noError(t, err)
}

// natsStream returns the feed's stream as the NATS library sees it now.
func natsStream(t testing.TB, js jetstream.JetStream) jetstream.Stream {
	t.Helper()
	stream, err := js.Stream(t.Context(), "REGISTRATION")
	noError(t, err)
	return stream
}

func countConsumers(t testing.TB, js jetstream.JetStream) int {
	t.Helper()
	return natsStream(t, js).CachedInfo().State.Consumers
}

// purgeSubject deletes the message of a subject without leaving a marker, as ccm's rm does.
func purgeSubject(t testing.TB, js jetstream.JetStream, subject string) {
	t.Helper()
	noError(t, natsStream(t, js).Purge(t.Context(), jetstream.WithPurgeSubject(subject)))
}

// publishMessage replaces the message of a subject with any payload and headers.
func publishMessage(t testing.TB, js jetstream.JetStream, subject, payload string, headers map[string]string) {
	t.Helper()
	msg := &nats.Msg{Subject: subject, Data: []byte(payload), Header: nats.Header{"Nats-Rollup": {"sub"}}}
	for name, value := range headers {
		msg.Header.Set(name, value)
	}
	_, err := js.PublishMsg(t.Context(), msg)
	noError(t, err)
}

// publishEntries publishes entries without a Keeper, in place of whatever their subjects hold.
func publishEntries(t testing.TB, publisher registration.Publisher, entries ...*model.Registration) {
	t.Helper()
	for _, entry := range entries {
		last, err := publisher.Last(t.Context(), registration.Subject(entry))
		noError(t, err)
		after := noPreviousMessage
		if last != nil {
			after = last.Sequence
		}
		_, err = publisher.Publish(t.Context(), entry, after)
		noError(t, err)
	}
}

// removeEntry replaces a stored entry with a removal marker, without a Keeper.
func removeEntry(t testing.TB, publisher registration.Publisher, entry *model.Registration) {
	t.Helper()
	last, err := publisher.Last(t.Context(), registration.Subject(entry))
	noError(t, err)
	if last == nil {
		t.Fatalf("the stream has no entry of %s to remove", entry.Service)
	}
	_, err = publisher.Remove(t.Context(), registration.Subject(entry), last.Sequence)
	noError(t, err)
}

// storedMessages returns the messages of a stream by subject, without the markers of removed entries.
func storedMessages(t testing.TB, stream *registration.Stream) map[string]registration.Message {
	t.Helper()
	held, err := registration.Held(t.Context(), stream)
	noError(t, err)
	messages := map[string]registration.Message{}
	for _, message := range held {
		if message.Gone == "" {
			messages[message.Subject] = message
		}
	}
	return messages
}

// wantStreamHolds checks that a stream holds messages on the subjects of some entries, and on no others.
func wantStreamHolds(t testing.TB, stream *registration.Stream, entries ...*model.Registration) {
	t.Helper()
	stored := storedMessages(t, stream)
	wantEqual(t, "subjects in the stream", sortedSubjects(stored), sortedSubjects(bySubject(entries...)))
}

func wantStreamHoldsNoEntry(t testing.TB, stream *registration.Stream) {
	t.Helper()
	wantStreamHolds(t, stream)
}

func sortedSubjects[V any](all map[string]V) []string { return slices.Sorted(maps.Keys(all)) }

// startKeeper runs a Keeper with ourOrigin until the test ends, or until stop is called.
func startKeeper(t testing.TB, publisher registration.Publisher, opts registration.KeeperOptions) (
	_ *registration.Keeper, stop func(),
) {
	t.Helper()
	opts.Origin, opts.Logger = ourOrigin, discardLogger()
	keeper := registration.NewKeeper(publisher, opts)
	return keeper, runInBackground(t, keeper.Run)
}

// startKeeperOnNewStream starts a NATS server with the feed's stream, and a Keeper that publishes to it with ourOrigin.
func startKeeperOnNewStream(t testing.TB) (*registration.Keeper, *registration.Stream) {
	t.Helper()
	stream, _ := startServerWithStream(t)
	publisher := registration.NewJetStream(stream, ourOrigin)
	keeper, _ := startKeeper(t, publisher, registration.KeeperOptions{MaxAge: stream.MaxAge})
	return keeper, stream
}

// waitUntilWritten waits until a Keeper has published each desired entry, and removed the others.
func waitUntilWritten(t testing.TB, keeper *registration.Keeper) {
	t.Helper()
	noError(t, keeper.Wait(t.Context()))
}

// hasWrittenAll reports whether a Keeper has nothing left to publish or remove. It does not wait.
func hasWrittenAll(t testing.TB, keeper *registration.Keeper) bool {
	return keeper.Wait(cancelledContext(t)) == nil
}

// verifyKeeper returns the differences between a Keeper's desired entries and the stream.
func verifyKeeper(t testing.TB, k *registration.Keeper, s *registration.Stream, repair bool) []registration.Finding {
	t.Helper()
	findings, err := k.Verify(t.Context(), s, repair)
	noError(t, err)
	return findings
}

// wantStreamAsDesired checks that Verify finds no difference between a feed's desired entries and its stream.
func wantStreamAsDesired(t testing.TB, feed *testFeed) {
	t.Helper()
	findings, err := feed.Verify(t.Context(), withoutRepair)
	noError(t, err)
	wantEqual(t, "findings of Verify", findings, nil)
}

// testFeed is a running Feed.
type testFeed struct {
	*registration.Feed
	follower *recordingFollower // gets what the feed's Mirror reads from the stream
	stopRun  func()
}

// startFeed opens and runs a feed until the test ends. Without opts.Connect, the feed has a NATS server of its own.
func startFeed(t testing.TB, opts registration.FeedOptions) *testFeed {
	t.Helper()
	follower := newRecordingFollower()
	opts.Follower = follower
	opts.Logger = cmp.Or(opts.Logger, discardLogger())
	opts.Origin = cmp.Or(opts.Origin, ourOrigin)
	if opts.Embedded.Dir == "" {
		opts.Embedded.Dir = t.TempDir()
	}
	feed, err := registration.OpenFeed(t.Context(), opts)
	noError(t, err)
	t.Cleanup(func() { _ = feed.Close() })
	return &testFeed{Feed: feed, follower: follower, stopRun: runInBackground(t, feed.Run)}
}

// stop ends the feed and its own NATS server, if it has one.
func (f *testFeed) stop(t testing.TB) {
	t.Helper()
	f.stopRun()
	noError(t, f.Close())
}

func waitUntilUp(t testing.TB, feed *testFeed) {
	t.Helper()
	waitUntil(t, "the feed is up", func() bool { return feed.State().Up })
}
