package registration_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/registration"
)

// streamWithoutTimers returns a stream that never expires a message, as after a crash, and a function that publishes
// a service with a Nats-TTL. Such a stream refuses that header, except from a source.
func streamWithoutTimers(t *testing.T, e *registration.Embedded) (*registration.Stream, func(service, ttl string)) {
	conn := connect(t, registration.ConnectOptions{Embedded: e})
	for _, config := range []jetstream.StreamConfig{
		{Name: "SOURCE", Subjects: []string{registration.Prefix + ".>"}, AllowMsgTTL: true},
		{Name: "REGISTRATION", Sources: []*jetstream.StreamSource{{Name: "SOURCE"}}, MaxMsgsPerSubject: 1},
	} {
		if _, err := conn.JetStream().CreateStream(t.Context(), config); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
	return registration.NewStream(conn, registration.StreamOptions{Logger: quiet()}), func(service, ttl string) {
		r := entry(service, "10.0.0.1", 80, 0)
		data, err := registration.Encode(r)
		if err != nil {
			t.Fatal(err)
		}
		msg := &nats.Msg{Subject: registration.Subject(r), Data: data, Header: nats.Header{"Nats-TTL": {ttl}}}
		if _, err := conn.JetStream().PublishMsg(t.Context(), msg); err != nil {
			t.Fatal(err)
		}
	}
}

// wantAfter lets time pass, and compares what the recorder was told since the last call, without repetitions.
func (r *recorder) wantAfter(t *testing.T, span time.Duration, want ...string) {
	t.Helper()
	time.Sleep(span)
	if got := slices.Compact(r.since()); !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestMirror_ExpiresWhatTheStreamKeepsTooLong(t *testing.T) {
	virtually(t, func(t *testing.T) {
		e := embedded(t, registration.EmbeddedOptions{})
		s, publish := streamWithoutTimers(t, e)
		publish("retired", "10s")
		publish("lasting", "never")
		publish("web", "60")
		time.Sleep(20 * time.Second)
		r := newRecorder()
		running(t, registration.NewMirror(s, r, registration.MirrorOptions{Logger: quiet()}).Run)
		r.wantAfter(t, 39*time.Second, "put lasting", "put web", "synced")
		r.wantAfter(t, 20*time.Second, "gone web MaxAge")
		if held, err := registration.Held(t.Context(), s); err != nil || len(held) != 3 {
			t.Fatalf("the stream has expired messages itself: %v, %v", held, err)
		}
		publish("web", "30s")
		r.wantAfter(t, time.Second, "put web")

		e.Stop()
		r.wantAfter(t, 2*time.Minute, "lost")
		if err := e.Heal(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.until(t, "synced", inSync(2))
		if left := r.all(); len(left) != 1 {
			t.Errorf("after the outage it has %v", left)
		}
	})
}

// stallingFollower takes long over the next entry.
type stallingFollower struct {
	*recorder
	stall atomic.Int64
}

func (f *stallingFollower) Put(m registration.Message) {
	f.recorder.Put(m)
	time.Sleep(time.Duration(f.stall.Swap(0)))
}

func TestMirror_KeepsAnEntryWhoseRefreshIsUnread(t *testing.T) {
	virtually(t, func(t *testing.T) {
		s, publish := streamWithoutTimers(t, embedded(t, registration.EmbeddedOptions{}))
		r := &stallingFollower{recorder: newRecorder()}
		running(t, registration.NewMirror(s, r, registration.MirrorOptions{Logger: quiet()}).Run)
		r.wantAfter(t, time.Second, "synced")
		r.stall.Store(int64(15 * time.Second))
		publish("web", "5s")
		r.wantAfter(t, time.Second, "put web")
		publish("web", "1h")
		r.wantAfter(t, time.Minute, "put web")
	})
}
