package registration_test

import (
	"context"
	"fmt"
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

// distantFeed returns a stream that is read over a link with a round trip of 80 ms, and a function that publishes the
// entry with a number from nearby. Entries with even numbers have the service even, and the others odd.
func distantFeed(t *testing.T) (distant *registration.Stream, publish func(number int)) {
	server := embedded(t, registration.EmbeddedOptions{})
	publisher := otherPublisher{t, connect(t, registration.ConnectOptions{Embedded: server})}
	publisher.createStream()
	t.Cleanup(func() { time.Sleep(time.Second) }) // the link delivers its last packets
	conn := connect(t, registration.ConnectOptions{Host: distantHost{server, 80 * time.Millisecond}})
	return registration.NewStream(conn, registration.StreamOptions{Logger: quiet()}), func(number int) {
		service := []string{"even", "odd"}[number%2]
		publisher.register("prod.http."+service, fmt.Sprintf("10.0.%d.%d", number/250, number%250), 80, "")
	}
}

// repeatEvery calls a function at an interval. Call stop before the test returns, which ends the test's context.
func repeatEvery(t *testing.T, interval time.Duration, act func()) (stop func()) {
	return running(t, func(ctx context.Context) error {
		for ; ctx.Err() == nil; time.Sleep(interval) {
			act()
		}
		return ctx.Err()
	})
}

// With 100 refreshes a second, no round trip of a distant reader is quiet. The refreshes come in random order, so many
// entries move to the end of the stream before the reader gets to them. The durations are virtual.
func TestFeed_DistantReaderOfABusyFeedFinishesAndMissesNothing(t *testing.T) {
	countLookup := func(filter model.RegistrationFilter) func(context.Context, *registration.Stream) (int, error) {
		return func(ctx context.Context, stream *registration.Stream) (int, error) {
			listing, err := registration.Lookup(ctx, stream, filter)
			if err != nil {
				return 0, err
			}
			return len(listing.Entries), nil
		}
	}
	readers := []struct {
		name        string
		count       func(context.Context, *registration.Stream) (int, error)
		wantEntries int
	}{
		{name: "Lookup", count: countLookup(model.RegistrationFilter{}), wantEntries: 1000},
		{name: "Lookup of one service", count: countLookup(model.RegistrationFilter{Service: "odd"}), wantEntries: 500},
		{name: "Held", wantEntries: 1000, count: func(ctx context.Context, stream *registration.Stream) (int, error) {
			held, err := registration.Held(ctx, stream)
			return len(held), err
		}},
	}
	virtually(t, func(t *testing.T) {
		stream, publish := distantFeed(t)
		for number := range 1000 {
			publish(number)
		}
		random := rand.New(rand.NewPCG(1, 2))
		for _, reader := range readers {
			timeReading := func() time.Duration {
				began := time.Now()
				if got, err := reader.count(t.Context(), stream); err != nil || got != reader.wantEntries {
					t.Fatalf("%s found %d entries with the error %v, want %d", reader.name, got, err, reader.wantEntries)
				}
				return time.Since(began)
			}

			quiet := timeReading()
			stopRefreshing := repeatEvery(t, 10*time.Millisecond, func() { publish(random.IntN(1000)) })
			defer stopRefreshing()
			busy := timeReading()
			stopRefreshing()

			t.Logf("%s: %s on the quiet feed, %s on the busy one", reader.name, quiet, busy)
			if busy > quiet*3/2 {
				t.Errorf("%s took %s, but only %s on the quiet feed", reader.name, busy, quiet)
			}
		}
	})
}

// The server's mirror is in sync once it has the entries from before its start, even if new entries arrive faster than
// it can read them.
func TestMirror_SyncsWhileNewEntriesOutrunIt(t *testing.T) {
	virtually(t, func(t *testing.T) {
		stream, publish := distantFeed(t)
		published := 0
		for ; published < 100; published++ {
			publish(published)
		}
		stopPublishing := repeatEvery(t, 2*time.Millisecond, func() {
			publish(published)
			published++
		})
		defer stopPublishing()
		follower := newRecorder()

		running(t, registration.NewMirror(stream, follower, registration.MirrorOptions{Logger: quiet()}).Run)

		follower.until(t, "it is in sync", func(r *recorder) bool { return r.synced == 1 && len(r.there) >= 100 })
	})
}
