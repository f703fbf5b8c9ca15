package registration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// Lookup returns the present entries that match a filter, ordered by address and port. It only reads: it leaves no
// consumer behind, and does not repair the stream.
func TestFeed_LookupReturnsLiveEntriesInOrder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream, publisher := connectReaderAndPublisher(t, startServer(t, registration.EmbeddedOptions{}))
		publisher.createStream(t) // without allow_direct, which Ensure would switch on
		wantLookupReturnsNothing(t, stream, noFilter())
		// An endpoint has the cluster prod and the protocol http, unless it names others. Role is an annotation.
		var (
			web443  = endpoint{Service: "web", Address: "10.0.0.9", Port: 443}
			db      = endpoint{Cluster: "test", Protocol: "tcp", Service: "db", Address: "10.0.0.9", Port: 5432}
			web8080 = endpoint{Service: "web", Address: "10.0.0.9", Port: 8080, Role: "canary"}
			web80   = endpoint{Service: "web", Address: "10.0.0.10", Port: 80}
			webIPv6 = endpoint{Service: "web", Address: "2001:db8::5", Port: 80}
			dns     = endpoint{Protocol: "tcp", Service: "dns", Address: "2001:db8::6", Port: 53}

			expired = endpoint{Service: "web", Address: "10.0.0.1", Port: 80}
			removed = endpoint{Service: "web", Address: "10.0.0.2", Port: 80}
			invalid = endpoint{Service: "web", Address: "10.0.0.3", Port: 80}
		)
		publisher.register(t, webIPv6.withAddress("2001:DB8:0::5"), webIPv6) // one endpoint in two spellings
		publisher.register(t, web80, web8080, web443, db, dns.withAddress("2001:DB8::6"))
		publisher.registerWithTTL(t, expired, 5*time.Second)
		publisher.register(t, removed)
		publisher.remove(t, removed)
		publishMessage(t, publisher.js, invalid.subject(), "no JSON", nil)
		time.Sleep(6 * time.Second) // the TTL of expired passes

		type filter = model.RegistrationFilter
		wantLookupReturns(t, stream, filter{Cluster: "*"}, web443, db, web8080, web80, webIPv6, dns)
		wantLookupReturns(t, stream, filter{Cluster: "test"}, db)
		wantLookupReturns(t, stream, filter{Protocol: "tcp"}, db, dns)
		wantLookupReturns(t, stream, filter{Service: "web", Address: "10.0.0.9"}, web443, web8080)
		wantLookupReturns(t, stream, filter{Address: "2001:db8:0::6"}, dns)
		wantLookupReturns(t, stream, filter{Annotations: &model.Map{"role": "canary"}}, web8080)

		// A lookup without a match returns at once, instead of waiting for a message.
		began := time.Now()
		wantLookupReturnsNothing(t, stream, filter{Service: "absent"})
		if took := time.Since(began); took > time.Second {
			t.Errorf("a lookup without a match took %s", took)
		}
		_, err := registration.Lookup(t.Context(), stream, filter{Service: "a.>"}) // a wildcard of NATS
		wantErrorCode(t, err, model.Invalid)

		info := natsStream(t, publisher.js).CachedInfo()
		wantEqual(t, "consumers after the lookups", info.State.Consumers, 0)
		wantEqual(t, "allow_direct after the lookups", info.Config.AllowDirect, false)
	})
}

// After a crash, NATS can keep a message beyond its TTL. Lookup leaves such an entry out.
func TestFeed_LookupLeavesOutWhatTheStreamKeepsTooLong(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		stream := createNeverExpiringStream(t, startServer(t, registration.EmbeddedOptions{}))
		stream.publishWithTTL(t, "web", "10s") // at 10.0.0.1:80

		time.Sleep(9 * time.Second)
		wantLookupReturns(t, stream.Stream, noFilter(), endpoint{Service: "web", Address: "10.0.0.1", Port: 80})

		time.Sleep(1500 * time.Millisecond) // now half a second beyond the TTL
		wantLookupReturnsNothing(t, stream.Stream, noFilter())
	})
}

// A reader that can't read the stream gets an error, never an empty list. Readers don't create the stream.
func TestFeed_LookupFailsWithoutAStream(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream, publisher := connectReaderAndPublisher(t, server)

		// The stream does not exist, and neither Lookup nor Watch creates it.
		listing, err := registration.Lookup(t.Context(), stream, noFilter())
		wantErrorIs(t, err, registration.ErrNoStream)
		wantEqual(t, "listing without a stream", listing, nil)
		watch := startWatch(t, stream, noFilter())
		time.Sleep(time.Second)
		watch.wantNewEvents(t, watchEvent{EndsWith: registration.ErrNoStream})
		listing, err = registration.Lookup(t.Context(), stream, noFilter())
		wantErrorIs(t, err, registration.ErrNoStream)
		wantEqual(t, "listing after the watch", listing, nil)

		// The stream exists, but the caller has given up.
		publisher.createStream(t)
		listing, err = registration.Lookup(cancelledContext(t), stream, noFilter())
		wantErrorIs(t, err, registration.ErrUnavailable)
		wantEqual(t, "listing with a cancelled context", listing, nil)

		// The server is down.
		server.Crash()
		listing, err = registration.Lookup(t.Context(), stream, noFilter())
		wantErrorIs(t, err, registration.ErrUnavailable)
		wantEqual(t, "listing without a server", listing, nil)
	})
}

// Watch sends one event when an entry begins to match its filter, and one with the reason when that ends. Refreshes and
// other entries cause no events.
func TestFeed_WatchReportsEachChangeOnce(t *testing.T) {
	// The service is part of the subject, so NATS can filter by it. Only Watch itself can filter by annotations.
	for name, primariesOnly := range map[string]model.RegistrationFilter{
		"NATS filters by service": {Service: "db", Annotations: &model.Map{"role": "primary"}},
		"Watch filters alone":     {Annotations: &model.Map{"role": "primary"}},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				primaryAt := func(address string) endpoint {
					return endpoint{Protocol: "tcp", Service: "db", Address: address, Port: 5432, Role: "primary"}
				}
				first, second := primaryAt("10.0.0.1"), primaryAt("10.0.0.2")
				stream, publisher := connectReaderAndPublisher(t, startServer(t, registration.EmbeddedOptions{}))
				publisher.createStream(t)
				publisher.register(t, first)
				publisher.remove(t, primaryAt("10.0.0.9")) // leaves a removal marker, which must cause no event

				watch := startWatch(t, stream, primariesOnly)
				time.Sleep(time.Second)
				watch.wantNewEvents(t,
					watchEvent{Type: registration.EventRegister, Entry: first},
					watchEvent{Type: registration.EventSynced})

				// A refresh, and an entry that does not match.
				publisher.register(t, first, second.withRole("replica"))
				time.Sleep(time.Second)
				watch.wantNoNewEvents(t)

				// The two swap their roles.
				publisher.register(t, first.withRole("replica"), second)
				time.Sleep(time.Second)
				watch.wantNewEvents(t,
					watchEvent{Type: registration.EventRemove, Entry: first, Reason: registration.Unmatched},
					watchEvent{Type: registration.EventRegister, Entry: second})

				// Both are removed, but only the second matched.
				publisher.remove(t, first)
				publisher.remove(t, second)
				time.Sleep(time.Second)
				watch.wantNewEvents(t, watchEvent{Type: registration.EventRemove, Entry: second, Reason: registration.Removed})

				// An entry expires.
				expiring := primaryAt("10.0.0.3")
				publisher.registerWithTTL(t, expiring, 5*time.Second)
				time.Sleep(4 * time.Second)
				watch.wantNewEvents(t, watchEvent{Type: registration.EventRegister, Entry: expiring})
				time.Sleep(2 * time.Second)
				watch.wantNewEvents(t, watchEvent{Type: registration.EventRemove, Entry: expiring, Reason: registration.Expired})

				// An entry is purged, which leaves no marker, so Watch notices it only at its next check of the stream.
				// The entries of web never match, and must not hide the loss.
				purged, web := primaryAt("10.0.0.4"), endpoint{Service: "web", Port: 80}
				publisher.register(t, purged, web.withAddress("10.0.0.5"), web.withAddress("10.0.0.6"))
				time.Sleep(time.Second)
				watch.wantNewEvents(t, watchEvent{Type: registration.EventRegister, Entry: purged})
				purgeSubject(t, publisher.js, purged.subject())
				time.Sleep(2 * registration.DefaultCheckEvery)
				watch.wantNewEvents(t, watchEvent{Type: registration.EventRemove, Entry: purged, Reason: registration.Purged})
			})
		})
	}
}

// While the server is down, Watch reports an interruption, and removes nothing. After the restart it reports only what
// has changed, and goes on.
func TestFeed_WatchOutlastsAReconnect(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream, publisher := connectReaderAndPublisher(t, server)
		publisher.createStream(t)
		lasting := endpoint{Service: "web", Address: "10.0.0.1", Port: 80}
		expiring := endpoint{Service: "web", Address: "10.0.0.2", Port: 80}
		publisher.register(t, lasting)
		publisher.registerWithTTL(t, expiring, 30*time.Second)
		watch := startWatch(t, stream, model.RegistrationFilter{Service: "web"})
		time.Sleep(time.Second)
		watch.wantNewEvents(t,
			watchEvent{Type: registration.EventRegister, Entry: lasting},
			watchEvent{Type: registration.EventRegister, Entry: expiring},
			watchEvent{Type: registration.EventSynced})

		server.Crash()
		time.Sleep(time.Minute) // the TTL of expiring passes
		watch.wantNewEvents(t, watchEvent{Type: registration.EventInterrupted})

		noError(t, server.Heal(t.Context())) // starts the server again
		time.Sleep(20 * time.Second)
		watch.wantNewEventsAfterAnyInterruptions(t,
			watchEvent{Type: registration.EventRemove, Entry: expiring, Reason: registration.Expired},
			watchEvent{Type: registration.EventSynced})

		added := endpoint{Service: "web", Address: "10.0.0.3", Port: 80}
		publisher.register(t, added)
		time.Sleep(time.Second)
		watch.wantNewEvents(t, watchEvent{Type: registration.EventRegister, Entry: added})
	})
}

// If its stream is deleted, Watch ends with an error, and reports no removals. The error tells whether a new stream has
// taken its place.
func TestFeed_WatchEndsWithItsStream(t *testing.T) {
	for _, test := range []struct {
		name      string
		recreate  bool
		wantError error
	}{
		{name: "deleted", wantError: registration.ErrNoStream},
		{name: "recreated", recreate: true, wantError: registration.ErrRecreated},
	} {
		t.Run(test.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				stream, publisher := connectReaderAndPublisher(t, startServer(t, registration.EmbeddedOptions{}))
				publisher.createStream(t)
				web := endpoint{Service: "web", Address: "10.0.0.1", Port: 80}
				publisher.register(t, web)
				watch := startWatch(t, stream, noFilter())
				time.Sleep(time.Second)
				watch.wantNewEvents(t,
					watchEvent{Type: registration.EventRegister, Entry: web},
					watchEvent{Type: registration.EventSynced})

				publisher.deleteStream(t)
				if test.recreate {
					time.Sleep(10 * time.Millisecond) // NATS deletes the files
					publisher.createStream(t)
					publisher.register(t, web.withAddress("10.0.0.2")) // the watch must not report this entry
				}
				time.Sleep(20 * time.Second)

				watch.wantNewEventsAfterAnyInterruptions(t, watchEvent{EndsWith: test.wantError})
			})
		})
	}
}

// Lookup works with the permissions that the manual lists for a reader. A user without them is told to get exactly
// those, and no permission to publish entries.
func TestFeed_LookupNeedsNoPermissionToWrite(t *testing.T) {
	server := startStandaloneServer(t, `authorization: {users: [
		{user: writer, password: pw},
		{user: unprivileged, password: pw, permissions: {subscribe: "_INBOX.>", publish: "other"}},
		{user: reader, password: pw, permissions: {subscribe: "_INBOX.>", publish: [
			"$JS.API.STREAM.INFO.REGISTRATION", "$JS.API.STREAM.MSG.GET.REGISTRATION",
			"$JS.API.CONSUMER.CREATE.REGISTRATION.>", "$JS.API.CONSUMER.MSG.NEXT.REGISTRATION.*",
			"$JS.API.CONSUMER.DELETE.REGISTRATION.*"]}}]}`)
	publisher := connectForeignPublisher(t, registration.ConnectOptions{URL: "nats://writer:pw@" + server.addr})
	publisher.createStream(t)
	web := endpoint{Service: "web", Address: "10.0.0.1", Port: 80}
	publisher.register(t, web)
	connectAs := func(t *testing.T, user, password string) *registration.Stream {
		conn := connect(t, registration.ConnectOptions{URL: "nats://" + user + ":" + password + "@" + server.addr})
		return registration.NewStream(conn, registration.StreamOptions{})
	}

	t.Run("the reader", func(t *testing.T) {
		wantLookupReturns(t, connectAs(t, "reader", "pw"), noFilter(), web)
	})
	t.Run("the reader with a wrong password", func(t *testing.T) {
		_, err := registration.Lookup(t.Context(), connectAs(t, "reader", "wrong"), noFilter())

		wantErrorIs(t, err, registration.ErrUnavailable)
		wantErrorContains(t, err, "it refuses the credentials")
	})
	t.Run("a user without the permissions", func(t *testing.T) {
		_, err := registration.Lookup(t.Context(), connectAs(t, "unprivileged", "pw"), noFilter())

		wantErrorIs(t, err, registration.ErrUnavailable)
		wantErrorContains(t, err, "give it publish on $JS.API.STREAM.INFO.REGISTRATION, "+
			"$JS.API.STREAM.MSG.GET.REGISTRATION, $JS.API.CONSUMER.CREATE.REGISTRATION.>, "+
			"$JS.API.CONSUMER.MSG.NEXT.REGISTRATION.* and $JS.API.CONSUMER.DELETE.REGISTRATION.*, and subscribe on _INBOX.>")
		if err != nil && strings.Contains(err.Error(), registration.Prefix) {
			t.Errorf("the error asks for a permission to publish entries: %v", err)
		}
	})
}
