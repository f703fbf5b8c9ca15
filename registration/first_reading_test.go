package registration_test

import (
	"context"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// distantHost is a NATS server whose messages reach the client only after a round trip time.
type distantHost struct {
	*registration.Embedded
	roundTrip time.Duration
}

func (h distantHost) Token() string { return h.Secret() }
func (h distantHost) Replicas() int { return 1 }

func (h distantHost) InProcessConn() (net.Conn, error) {
	conn, err := h.Embedded.InProcessConn()
	if err != nil {
		return nil, err
	}
	delayed := &delayedConn{Conn: conn, packets: make(chan packet, 1<<14)}
	go func() {
		defer close(delayed.packets)
		for buffer := make([]byte, 64<<10); ; {
			size, err := conn.Read(buffer)
			if err != nil {
				return
			}
			delayed.packets <- packet{append([]byte(nil), buffer[:size]...), time.Now().Add(h.roundTrip)}
		}
	}()
	return delayed, nil
}

type packet struct {
	data    []byte
	arrival time.Time
}

type delayedConn struct {
	net.Conn
	packets chan packet
	unread  []byte
}

func (c *delayedConn) Read(buffer []byte) (int, error) {
	if len(c.unread) == 0 {
		next, ok := <-c.packets
		if !ok {
			return 0, net.ErrClosed
		}
		time.Sleep(time.Until(next.arrival))
		c.unread = next.data
	}
	size := copy(buffer, c.unread)
	c.unread = c.unread[size:]
	return size, nil
}

// startDistantServer starts a server with a stream. The reader has a round trip of 80 ms to it, and the publisher none.
func startDistantServer(t *testing.T) (reader *registration.Stream, publisher foreignPublisher) {
	server := startServer(t, registration.EmbeddedOptions{})
	publisher = connectForeignPublisher(t, registration.ConnectOptions{Embedded: server})
	publisher.createStream(t)
	t.Cleanup(func() { time.Sleep(time.Second) }) // the link delivers its last packets
	conn := connect(t, registration.ConnectOptions{Host: distantHost{Embedded: server, roundTrip: 80 * time.Millisecond}})
	return registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()}), publisher
}

// numberedEndpoint returns another endpoint for each number. Its service is named even or odd, as its number is.
func numberedEndpoint(number int) endpoint {
	service := "even"
	if number%2 == 1 {
		service = "odd"
	}
	return endpoint{Service: service, Address: numberedAddress(number), Port: 80}
}

// repeatEvery calls a function at an interval. Call stop before the test returns, which ends the test's context.
func repeatEvery(t *testing.T, interval time.Duration, act func()) (stop func()) {
	return runInBackground(t, func(ctx context.Context) error {
		for ctx.Err() == nil {
			act()
			time.Sleep(interval)
		}
		return ctx.Err()
	})
}

// A distant reader finds every entry of a busy feed, and takes at most half as long again as on a quiet feed. With 100
// refreshes a second, none of its round trips is quiet, and many entries move to the end of the stream before it gets
// to them.
func TestFeed_DistantReaderOfABusyFeedFinishesAndMissesNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const entryCount = 1000
		stream, publisher := startDistantServer(t) // stream reads with a round trip of 80 ms; publisher has no delay
		for number := range entryCount {
			publisher.register(t, numberedEndpoint(number)) // of the service even or odd, as its number is
		}
		random := rand.New(rand.NewPCG(1, 2))
		refreshRandomEntry := func() { publisher.register(t, numberedEndpoint(random.IntN(entryCount))) }

		for _, reader := range []struct {
			name         string
			countEntries func() int
			wantEntries  int
		}{
			{
				name:         "Lookup",
				countEntries: func() int { return countByLookup(t, stream, noFilter()) },
				wantEntries:  entryCount,
			},
			{
				name:         "Lookup of the service with every second entry",
				countEntries: func() int { return countByLookup(t, stream, model.RegistrationFilter{Service: "odd"}) },
				wantEntries:  entryCount / 2,
			},
			{
				// Held reads all messages of the stream.
				name:         "Held",
				countEntries: func() int { return countByHeld(t, stream) },
				wantEntries:  entryCount,
			},
		} {
			began := time.Now()
			wantEqual(t, reader.name+" on the quiet feed", reader.countEntries(), reader.wantEntries)
			quietDuration := time.Since(began)

			stopRefreshing := repeatEvery(t, 10*time.Millisecond, refreshRandomEntry)
			defer stopRefreshing()
			began = time.Now()
			wantEqual(t, reader.name+" on the busy feed", reader.countEntries(), reader.wantEntries)
			busyDuration := time.Since(began)
			stopRefreshing()

			t.Logf("%s: %s on the quiet feed, %s on the busy one", reader.name, quietDuration, busyDuration)
			if busyDuration > quietDuration*3/2 {
				t.Errorf("%s took %s, but only %s on the quiet feed", reader.name, busyDuration, quietDuration)
			}
		}
	})
}

func countByLookup(t *testing.T, stream *registration.Stream, filter model.RegistrationFilter) int {
	t.Helper()
	listing, err := registration.Lookup(t.Context(), stream, filter)
	noError(t, err)
	return len(listing.Entries)
}

func countByHeld(t *testing.T, stream *registration.Stream) int {
	t.Helper()
	held, err := registration.Held(t.Context(), stream)
	noError(t, err)
	return len(held)
}

// A Mirror reads the stream, and tells its follower when it is in sync. That happens once it has the entries from
// before its start, even if new entries arrive faster than it can read them.
func TestMirror_SyncsWhileNewEntriesOutrunIt(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const entriesBeforeStart = 100
		stream, publisher := startDistantServer(t) // stream reads with a round trip of 80 ms; publisher has no delay
		for number := range entriesBeforeStart {
			publisher.register(t, numberedEndpoint(number))
		}
		next := entriesBeforeStart
		stopPublishing := repeatEvery(t, 2*time.Millisecond, func() {
			publisher.register(t, numberedEndpoint(next))
			next++
		})
		defer stopPublishing()

		_, follower := startMirror(t, stream)

		follower.waitUntil(t, "the mirror is in sync, with the earlier entries", func() bool {
			return follower.syncCount() == 1 && follower.entryCount() >= entriesBeforeStart
		})
	})
}
