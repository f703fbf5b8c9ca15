package registration_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// endpoint is an entry as the tests of Lookup and Watch write and compare it.
type endpoint struct {
	Cluster  string // "": prod
	Protocol string // "": http
	Service  string
	Address  string
	Port     int
	Role     string // the annotation "role"
}

// endpointOf leaves the default cluster and protocol empty, as the tests do.
func endpointOf(entry *model.Entry) endpoint {
	e := endpoint{Service: entry.Service, Address: entry.Address, Port: *entry.Port, Role: entry.Annotations["role"]}
	if entry.Cluster != "prod" {
		e.Cluster = entry.Cluster
	}
	if entry.Protocol != "http" {
		e.Protocol = entry.Protocol
	}
	return e
}

func (e endpoint) withRole(role string) endpoint {
	e.Role = role
	return e
}

func (e endpoint) withAddress(address string) endpoint {
	e.Address = address
	return e
}

func (e endpoint) subject() string {
	return fmt.Sprintf("choria.ccm.registration.v1.%s.%s.%s.%s.%d",
		cmp.Or(e.Cluster, "prod"), cmp.Or(e.Protocol, "http"), e.Service, strings.ReplaceAll(e.Address, ".", "_"), e.Port)
}

func (e endpoint) payload() string {
	return fmt.Sprintf(`{"cluster":%q,"protocol":%q,"service":%q,"address":%q,"port":%d,"annotations":{"role":%q}}`,
		cmp.Or(e.Cluster, "prod"), cmp.Or(e.Protocol, "http"), e.Service, e.Address, e.Port, e.Role)
}

// foreignPublisher writes to the feed as a program that knows only the format, and not this package.
type foreignPublisher struct{ js jetstream.JetStream }

func connectForeignPublisher(t *testing.T, opts registration.ConnectOptions) foreignPublisher {
	t.Helper()
	return foreignPublisher{js: connect(t, opts).JetStream()}
}

// connectReaderAndPublisher returns two connections to a server. Neither creates the stream.
func connectReaderAndPublisher(t *testing.T, server *registration.Embedded) (*registration.Stream, foreignPublisher) {
	t.Helper()
	return connectStream(t, server, registration.StreamOptions{}),
		connectForeignPublisher(t, registration.ConnectOptions{Embedded: server})
}

// createStream creates the feed's stream without allow_direct.
func (p foreignPublisher) createStream(t *testing.T) {
	t.Helper()
	createStream(t, p.js, jetstream.StreamConfig{
		Name:                   "REGISTRATION",
		Subjects:               []string{"choria.ccm.registration.v1.>"},
		MaxMsgsPerSubject:      1,
		AllowMsgTTL:            true,
		AllowRollup:            true,
		MaxAge:                 time.Hour,
		SubjectDeleteMarkerTTL: time.Hour,
	})
}

func (p foreignPublisher) deleteStream(t *testing.T) {
	t.Helper()
	noError(t, p.js.DeleteStream(t.Context(), "REGISTRATION"))
}

func (p foreignPublisher) register(t *testing.T, endpoints ...endpoint) {
	t.Helper()
	for _, e := range endpoints {
		publishMessage(t, p.js, e.subject(), e.payload(), nil)
	}
}

func (p foreignPublisher) registerWithTTL(t *testing.T, e endpoint, ttl time.Duration) {
	t.Helper()
	publishMessage(t, p.js, e.subject(), e.payload(), map[string]string{"Nats-TTL": ttl.String()})
}

// remove publishes a removal marker.
func (p foreignPublisher) remove(t *testing.T, e endpoint) {
	t.Helper()
	publishMessage(t, p.js, e.subject(), "", map[string]string{"Nats-Marker-Reason": "Remove", "Nats-TTL": "1h"})
}

func noFilter() model.RegistrationFilter { return model.RegistrationFilter{} }

// wantLookupReturns calls Lookup, and compares its entries in order.
func wantLookupReturns(t *testing.T, stream *registration.Stream, filter model.RegistrationFilter, want ...endpoint) {
	t.Helper()
	listing, err := registration.Lookup(t.Context(), stream, filter)
	noError(t, err)
	var got []endpoint
	for _, entry := range listing.Entries {
		got = append(got, endpointOf(entry))
	}
	wantEqual(t, fmt.Sprintf("lookup of %+v", filter), got, want)
}

func wantLookupReturnsNothing(t *testing.T, stream *registration.Stream, filter model.RegistrationFilter) {
	t.Helper()
	wantLookupReturns(t, stream, filter)
}

// watchEvent is an event of Watch, or the error with which Watch ends.
type watchEvent struct {
	Type     registration.EventType
	Entry    endpoint
	Reason   registration.Reason
	EndsWith error // ErrNoStream or ErrRecreated
}

// runningWatch collects the events of a Watch.
type runningWatch struct{ events chan watchEvent }

// startWatch runs Watch until the test ends. It checks that interruptions, and no other events, have ErrUnavailable.
func startWatch(t *testing.T, stream *registration.Stream, filter model.RegistrationFilter) runningWatch {
	w := runningWatch{events: make(chan watchEvent, 1000)}
	runInBackground(t, func(ctx context.Context) error {
		err := registration.Watch(ctx, stream, filter, func(event registration.Event) error {
			isInterruption := event.Type == registration.EventInterrupted
			if isInterruption != errors.Is(event.Err, registration.ErrUnavailable) {
				t.Errorf("%s has the error %v", event.Type, event.Err)
			}
			recorded := watchEvent{Type: event.Type, Reason: event.Reason}
			if event.Entry != nil {
				recorded.Entry = endpointOf(event.Entry)
			}
			w.events <- recorded
			return nil
		})
		for _, end := range []error{registration.ErrNoStream, registration.ErrRecreated} {
			if errors.Is(err, end) {
				w.events <- watchEvent{EndsWith: end}
				return context.Canceled
			}
		}
		return err
	})
	return w
}

// takeEvents returns the events since its last call. Successive interruptions count as one.
func (w runningWatch) takeEvents() (events []watchEvent) {
	for len(w.events) > 0 {
		events = append(events, <-w.events)
	}
	return slices.CompactFunc(events, func(a, b watchEvent) bool {
		return a == b && a.Type == registration.EventInterrupted
	})
}

// wantNewEvents compares the events since the last comparison.
func (w runningWatch) wantNewEvents(t *testing.T, want ...watchEvent) {
	t.Helper()
	if got := w.takeEvents(); !slices.Equal(got, want) {
		t.Fatalf("events = %+v, want %+v", got, want)
	}
}

func (w runningWatch) wantNoNewEvents(t *testing.T) {
	t.Helper()
	w.wantNewEvents(t)
}

// wantNewEventsAfterAnyInterruptions allows failed attempts before the expected events.
func (w runningWatch) wantNewEventsAfterAnyInterruptions(t *testing.T, want ...watchEvent) {
	t.Helper()
	got := w.takeEvents()
	if len(got) > 0 && got[0].Type == registration.EventInterrupted {
		got = got[1:]
	}
	if !slices.Equal(got, want) {
		t.Fatalf("events = %+v, want %+v", got, want)
	}
}

// waitForEvent waits in real time. It fails the test if the watch takes its stream for a recreated one.
func (w runningWatch) waitForEvent(t *testing.T, want watchEvent) {
	t.Helper()
	waitForCluster(t, fmt.Sprintf("the watch sends %+v", want), func() bool {
		events := w.takeEvents()
		if slices.Contains(events, watchEvent{EndsWith: registration.ErrRecreated}) {
			t.Fatalf("events = %+v, want %+v", events, want)
		}
		return slices.Contains(events, want)
	})
}
