package registration_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// otherPublisher writes to the feed as a program that knows only the format.
type otherPublisher struct {
	t    *testing.T
	conn *registration.Conn
}

func (p otherPublisher) createStream() {
	p.t.Helper()
	_, err := p.conn.JetStream().CreateStream(p.t.Context(), jetstream.StreamConfig{
		Name: "REGISTRATION", Subjects: []string{"choria.ccm.registration.v1.>"}, MaxMsgsPerSubject: 1,
		AllowMsgTTL: true, AllowRollup: true, MaxAge: time.Hour, SubjectDeleteMarkerTTL: time.Hour,
	})
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p otherPublisher) deleteStream() {
	p.t.Helper()
	if err := p.conn.JetStream().DeleteStream(p.t.Context(), "REGISTRATION"); err != nil {
		p.t.Fatal(err)
	}
}

// send publishes a payload. name is CLUSTER.PROTOCOL.SERVICE, and headers has keys and values in turn.
func (p otherPublisher) send(name, address string, port int, payload string, headers ...string) (subject string) {
	p.t.Helper()
	subject = fmt.Sprintf("choria.ccm.registration.v1.%s.%s.%d", name, strings.ReplaceAll(address, ".", "_"), port)
	msg := &nats.Msg{Subject: subject, Data: []byte(payload), Header: nats.Header{"Nats-Rollup": {"sub"}}}
	for pair := range slices.Chunk(headers, 2) {
		msg.Header.Set(pair[0], pair[1])
	}
	if _, err := p.conn.JetStream().PublishMsg(p.t.Context(), msg); err != nil {
		p.t.Fatal(err)
	}
	return subject
}

func (p otherPublisher) register(name, address string, port int, role string, headers ...string) (subject string) {
	p.t.Helper()
	parts := strings.Split(name, ".")
	payload := fmt.Sprintf(`{"cluster":%q,"protocol":%q,"service":%q,"address":%q,"port":%d,"annotations":{"role":%q}}`,
		parts[0], parts[1], parts[2], address, port, role)
	return p.send(name, address, port, payload, headers...)
}

func (p otherPublisher) remove(name, address string, port int) {
	p.t.Helper()
	p.send(name, address, port, "", "Nats-Marker-Reason", "Remove", "Nats-TTL", "1h")
}

// readerAndPublisher returns two connections to a server that has no stream yet.
func readerAndPublisher(t *testing.T, e *registration.Embedded) (*registration.Stream, otherPublisher) {
	to := registration.ConnectOptions{Embedded: e}
	return registration.NewStream(connect(t, to), registration.StreamOptions{Logger: quiet()}),
		otherPublisher{t, connect(t, to)}
}

func describeEntry(e *model.Entry) string {
	return fmt.Sprintf("%s %s %d", e.Service, e.Address, *e.Port)
}

func wantLookup(t *testing.T, s *registration.Stream, filter model.RegistrationFilter, want ...string) {
	t.Helper()
	found, err := registration.Lookup(t.Context(), s, filter)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range found.Entries {
		got = append(got, describeEntry(e))
	}
	if !slices.Equal(got, want) {
		t.Errorf("lookup of %+v = %q, want %q", filter, got, want)
	}
}

// testWatch is a running Watch in virtual time.
type testWatch struct {
	t      *testing.T
	events chan string // the error with which it ends is the last one
}

func startWatch(t *testing.T, s *registration.Stream, filter model.RegistrationFilter) testWatch {
	w := testWatch{t, make(chan string, 1000)}
	running(t, func(ctx context.Context) error {
		err := registration.Watch(ctx, s, filter, func(event registration.Event) error {
			text := string(event.Type)
			if event.Entry != nil {
				text += " " + describeEntry(event.Entry) + " " + event.Entry.Annotations["role"]
			}
			isInterrupted := event.Type == registration.EventInterrupted
			if isInterrupted != errors.Is(event.Err, registration.ErrUnavailable) {
				t.Errorf("%s has the error %v", event.Type, event.Err)
			}
			w.events <- strings.TrimSpace(text + " " + string(event.Reason))
			return nil
		})
		switch {
		case errors.Is(err, registration.ErrNoStream):
			w.events <- "ErrNoStream"
		case errors.Is(err, registration.ErrRecreated):
			w.events <- "ErrRecreated"
		default:
			return err
		}
		return context.Canceled
	})
	return w
}

// eventsAfter lets time pass, and returns the events since the last call. Successive interruptions count as one.
func (w testWatch) eventsAfter(span time.Duration) (events []string) {
	time.Sleep(span)
	for len(w.events) > 0 {
		events = append(events, <-w.events)
	}
	return slices.CompactFunc(events, func(a, b string) bool { return a == b && a == "INTERRUPTED" })
}

func (w testWatch) wantAfter(span time.Duration, want ...string) {
	w.t.Helper()
	if got := w.eventsAfter(span); !slices.Equal(got, want) {
		w.t.Fatalf("events = %q, want %q", got, want)
	}
}

// wantAfterInterruptions compares the events of the next 20 s. Failed attempts may come before them.
func (w testWatch) wantAfterInterruptions(want ...string) {
	w.t.Helper()
	got := w.eventsAfter(20 * time.Second)
	if !slices.Equal(got, want) && !slices.Equal(got, append([]string{"INTERRUPTED"}, want...)) {
		w.t.Fatalf("events = %q, want %q", got, want)
	}
}

func TestFeed_LookupReturnsLiveEntriesInOrder(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s, other := readerAndPublisher(t, embedded(t, registration.EmbeddedOptions{}))
		other.createStream()
		wantLookup(t, s, model.RegistrationFilter{})
		other.register("prod.http.web", "2001:DB8:0::5", 80, "a")
		other.register("prod.http.web", "2001:db8::5", 80, "a") // the same endpoint on another subject
		other.register("prod.http.web", "10.0.0.10", 80, "a")
		other.register("prod.http.web", "10.0.0.9", 8080, "b")
		other.register("prod.http.web", "10.0.0.9", 443, "a")
		other.register("test.tcp.db", "10.0.0.9", 5432, "a")
		other.register("prod.tcp.dns", "2001:DB8::6", 53, "a")
		other.register("prod.http.web", "10.0.0.1", 80, "expires", "Nats-TTL", "5s")
		other.register("prod.http.web", "10.0.0.2", 80, "removed")
		other.remove("prod.http.web", "10.0.0.2", 80)
		other.send("prod.http.web", "10.0.0.3", 80, "no JSON")
		time.Sleep(6 * time.Second)

		type filter = model.RegistrationFilter
		wantLookup(t, s, filter{Cluster: "*"},
			"web 10.0.0.9 443", "db 10.0.0.9 5432", "web 10.0.0.9 8080", "web 10.0.0.10 80", "web 2001:db8::5 80",
			"dns 2001:db8::6 53")
		wantLookup(t, s, filter{Cluster: "test"}, "db 10.0.0.9 5432")
		wantLookup(t, s, filter{Protocol: "tcp"}, "db 10.0.0.9 5432", "dns 2001:db8::6 53")
		wantLookup(t, s, filter{Service: "web", Address: "10.0.0.9"}, "web 10.0.0.9 443", "web 10.0.0.9 8080")
		wantLookup(t, s, filter{Address: "2001:db8:0::6"}, "dns 2001:db8::6 53")
		wantLookup(t, s, filter{Annotations: &model.Map{"role": "b"}}, "web 10.0.0.9 8080")
		began := time.Now()
		wantLookup(t, s, filter{Service: "absent"})
		if took := time.Since(began); took > time.Second {
			t.Errorf("a lookup without a match took %s", took)
		}
		if _, err := registration.Lookup(t.Context(), s, filter{Service: "a.>"}); model.CodeOf(err) != model.Invalid {
			t.Errorf("a wildcard of NATS as the service gives %v, want INVALID", err)
		}
		left := mustStream(t, other.conn.JetStream()).CachedInfo()
		if left.State.Consumers != 0 || left.Config.AllowDirect {
			t.Errorf("lookups have left consumers or repaired the stream: %+v", left)
		}
	})
}

func TestFeed_LookupLeavesOutWhatTheStreamKeepsTooLong(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s, publish := streamWithoutTimers(t, embedded(t, registration.EmbeddedOptions{}))
		publish("web", "10s")
		time.Sleep(9 * time.Second)
		wantLookup(t, s, model.RegistrationFilter{}, "web 10.0.0.1 80")
		time.Sleep(1500 * time.Millisecond)
		wantLookup(t, s, model.RegistrationFilter{})
	})
}

func TestFeed_LookupFailsWithoutAStream(t *testing.T) {
	virtually(t, func(t *testing.T) {
		e := embedded(t, registration.EmbeddedOptions{})
		s, other := readerAndPublisher(t, e)
		wantError := func(ctx context.Context, want error) {
			t.Helper()
			found, err := registration.Lookup(ctx, s, model.RegistrationFilter{})
			if found != nil || !errors.Is(err, want) {
				t.Errorf("lookup = %v, %v; want %v", found, err, want)
			}
		}
		wantError(t.Context(), registration.ErrNoStream)
		startWatch(t, s, model.RegistrationFilter{}).wantAfter(time.Second, "ErrNoStream")
		wantError(t.Context(), registration.ErrNoStream) // neither has created it
		other.createStream()
		wantError(ended(t), registration.ErrUnavailable)
		e.Stop()
		wantError(t.Context(), registration.ErrUnavailable)
	})
}

func TestFeed_WatchReportsEachChangeOnce(t *testing.T) {
	for name, filter := range map[string]model.RegistrationFilter{
		"filtered by NATS":  {Service: "db", Annotations: &model.Map{"role": "primary"}},
		"filtered by Watch": {Annotations: &model.Map{"role": "primary"}},
	} {
		t.Run(name, func(t *testing.T) {
			virtually(t, func(t *testing.T) {
				s, other := readerAndPublisher(t, embedded(t, registration.EmbeddedOptions{}))
				other.createStream()
				other.register("prod.tcp.db", "10.0.0.1", 1, "primary")
				other.remove("prod.tcp.db", "10.0.0.9", 9)
				w := startWatch(t, s, filter)
				w.wantAfter(time.Second, "REGISTER db 10.0.0.1 1 primary", "SYNCED")

				other.register("prod.tcp.db", "10.0.0.1", 1, "primary") // a refresh
				other.register("prod.tcp.db", "10.0.0.2", 2, "replica")
				w.wantAfter(time.Second)
				other.register("prod.tcp.db", "10.0.0.1", 1, "replica")
				other.register("prod.tcp.db", "10.0.0.2", 2, "primary")
				w.wantAfter(time.Second, "REMOVE db 10.0.0.1 1 primary Unmatched", "REGISTER db 10.0.0.2 2 primary")
				other.remove("prod.tcp.db", "10.0.0.1", 1)
				other.remove("prod.tcp.db", "10.0.0.2", 2)
				w.wantAfter(time.Second, "REMOVE db 10.0.0.2 2 primary Remove")

				other.register("prod.tcp.db", "10.0.0.3", 3, "primary", "Nats-TTL", "5s")
				w.wantAfter(4*time.Second, "REGISTER db 10.0.0.3 3 primary")
				w.wantAfter(2*time.Second, "REMOVE db 10.0.0.3 3 primary MaxAge")

				subject := other.register("prod.tcp.db", "10.0.0.4", 4, "primary")
				other.register("prod.http.web", "10.0.0.5", 5, "other")
				other.register("prod.http.web", "10.0.0.6", 6, "other")
				w.wantAfter(time.Second, "REGISTER db 10.0.0.4 4 primary")
				purge(t, other.conn, subject)
				w.wantAfter(20*time.Second, "REMOVE db 10.0.0.4 4 primary Purge")
			})
		})
	}
}

func TestFeed_WatchOutlastsAReconnect(t *testing.T) {
	virtually(t, func(t *testing.T) {
		e := embedded(t, registration.EmbeddedOptions{})
		s, other := readerAndPublisher(t, e)
		other.createStream()
		other.register("prod.http.web", "10.0.0.1", 80, "stays")
		other.register("prod.http.web", "10.0.0.2", 80, "expires", "Nats-TTL", "30s")
		w := startWatch(t, s, model.RegistrationFilter{Service: "web"})
		w.wantAfter(time.Second, "REGISTER web 10.0.0.1 80 stays", "REGISTER web 10.0.0.2 80 expires", "SYNCED")
		e.Stop()
		w.wantAfter(time.Minute, "INTERRUPTED") // nothing expires meanwhile
		if err := e.Heal(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.wantAfterInterruptions("REMOVE web 10.0.0.2 80 expires MaxAge", "SYNCED")
		other.register("prod.http.web", "10.0.0.3", 80, "new")
		w.wantAfter(time.Second, "REGISTER web 10.0.0.3 80 new")
	})
}

func TestFeed_WatchEndsWithItsStream(t *testing.T) {
	for want, isRecreated := range map[string]bool{"ErrNoStream": false, "ErrRecreated": true} {
		t.Run(want, func(t *testing.T) {
			virtually(t, func(t *testing.T) {
				s, other := readerAndPublisher(t, embedded(t, registration.EmbeddedOptions{}))
				other.createStream()
				other.register("prod.http.web", "10.0.0.1", 80, "old")
				w := startWatch(t, s, model.RegistrationFilter{})
				w.wantAfter(time.Second, "REGISTER web 10.0.0.1 80 old", "SYNCED")
				other.deleteStream()
				if isRecreated {
					time.Sleep(10 * time.Millisecond) // NATS deletes the files
					other.createStream()
					other.register("prod.http.web", "10.0.0.2", 80, "new")
				}
				w.wantAfterInterruptions(want)
			})
		})
	}
}

// The manual lists these permissions for a reader.
func TestFeed_LookupNeedsNoPermissionToWrite(t *testing.T) {
	server := newNATSD(t).start(t, `authorization: {users: [
		{user: writer, password: w},
		{user: refused, password: r, permissions: {subscribe: "_INBOX.>", publish: "other"}},
		{user: reader, password: r, permissions: {subscribe: "_INBOX.>", publish: [
			"$JS.API.STREAM.INFO.REGISTRATION", "$JS.API.STREAM.MSG.GET.REGISTRATION",
			"$JS.API.CONSUMER.CREATE.REGISTRATION.>", "$JS.API.CONSUMER.MSG.NEXT.REGISTRATION.*",
			"$JS.API.CONSUMER.DELETE.REGISTRATION.*"]}}]}`)
	other := otherPublisher{t, connect(t, registration.ConnectOptions{URL: "nats://writer:w@" + server.addr})}
	other.createStream()
	other.register("prod.http.web", "10.0.0.1", 80, "a")
	streamOf := func(user string) *registration.Stream {
		conn := connect(t, registration.ConnectOptions{URL: "nats://" + user + "@" + server.addr})
		return registration.NewStream(conn, registration.StreamOptions{})
	}
	wantLookup(t, streamOf("reader:r"), model.RegistrationFilter{}, "web 10.0.0.1 80")
	_, err := registration.Lookup(t.Context(), streamOf("reader:wrong"), model.RegistrationFilter{})
	if !errors.Is(err, registration.ErrUnavailable) || !contains(err, "it refuses the credentials") {
		t.Errorf("a wrong password gives %v", err)
	}
	const advice = "give it publish on $JS.API.STREAM.INFO.REGISTRATION, $JS.API.STREAM.MSG.GET.REGISTRATION, " +
		"$JS.API.CONSUMER.CREATE.REGISTRATION.>, $JS.API.CONSUMER.MSG.NEXT.REGISTRATION.* and " +
		"$JS.API.CONSUMER.DELETE.REGISTRATION.*, and subscribe on _INBOX.>"
	_, err = registration.Lookup(t.Context(), streamOf("refused:r"), model.RegistrationFilter{})
	if !errors.Is(err, registration.ErrUnavailable) || !contains(err, advice) || contains(err, registration.Prefix) {
		t.Errorf("a missing permission gives %v, want only the advice %q", err, advice)
	}
}
