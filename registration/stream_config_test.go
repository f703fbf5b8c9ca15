package registration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/registration"
)

// An account can demand a size limit of each stream, and limit it further.
func TestFeed_InAnAccountThatDemandsASizeLimit(t *testing.T) {
	const account = `accounts: {A: {jetstream: {max_bytes: true, max_file: %s, store_max_stream_bytes: %s}, users: [{user: us, password: pw}]}}`
	for _, c := range []struct{ name, file, most string }{
		{"with room for the default", "200MB", "200MB"},
		{"with less for each stream", "8MB", "4MB"},
		{"with less for the account", "8MB", "-1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			conf := strings.Replace(strings.Replace(account, "%s", c.file, 1), "%s", c.most, 1)
			n := newNATSD(t).start(t, conf)
			to := registration.ConnectOptions{URL: "nats://us:pw@" + n.addr}
			f, r, _ := opened(t, registration.FeedOptions{Connect: to})
			a := entry("a", "10.0.0.1", 80, time.Hour)
			f.Replace(wanted(a))
			r.until(t, "the entry is there", has(a))
			if s := f.State(); !s.Up || s.Flaw != "" {
				t.Errorf("the feed is %+v", s)
			}
		})
	}
}

// All storage of an account can be reserved by other streams.
func TestFeed_InAnAccountWithoutStorage(t *testing.T) {
	n := newNATSD(t).start(t, `accounts: {A: {jetstream: {max_bytes: true, max_file: 8MB}, users: [{user: us, password: pw}]}}`)
	to := registration.ConnectOptions{URL: "nats://us:pw@" + n.addr}
	c := connect(t, to)
	if _, err := c.JetStream().CreateStream(t.Context(), jetstream.StreamConfig{Name: "OTHER", Subjects: []string{"other"}, MaxBytes: 8 << 20}); err != nil {
		t.Fatal(err)
	}
	s := registration.NewStream(c, registration.StreamOptions{Logger: quiet()})
	if _, err := s.Ensure(t.Context()); !contains(err, "no storage left for the stream: raise max_file") {
		t.Errorf("got %v", err)
	}
}

func TestStream_NamesWhatCannotHoldTheFeed(t *testing.T) {
	for _, c := range []struct {
		name string
		make func(*jetstream.StreamConfig)
		want string // "": it can be repaired
	}{
		{"a work queue", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Subjects: c.Subjects, Retention: jetstream.WorkQueuePolicy}
		}, "its retention is WorkQueue"},
		{"sealed", func(c *jetstream.StreamConfig) { c.Sealed = true }, "it is sealed"},
		{"a mirror", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Mirror: &jetstream.StreamSource{Name: "ORIGIN"}}
		}, "it mirrors the stream ORIGIN"},
		{"counters", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Subjects: c.Subjects, AllowMsgCounter: true}
		}, "it holds counters"},
		{"without purges", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Subjects: c.Subjects, DenyPurge: true}
		}, "it forbids purges"},
		{"of another application", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Subjects: []string{"orders.>"}}
		}, "messages of orders.>, which the feed's limits would delete"},
		{"a collection of other streams", func(c *jetstream.StreamConfig) {
			*c = jetstream.StreamConfig{Name: c.Name, Sources: []*jetstream.StreamSource{{Name: "ORDERS"}}}
		}, "messages of the stream ORDERS"},
		{"without acknowledgements", func(c *jetstream.StreamConfig) { c.NoAck = true }, ""},
		{"refusing new messages", func(c *jetstream.StreamConfig) {
			c.Discard, c.DiscardNewPerSubject = jetstream.DiscardNew, true
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := open(t)
			_, js := raw(t, e)
			config := ccmStream()
			c.make(&config)
			sealed := config.Sealed
			config.Sealed = false // a stream can be sealed only once it is there
			if _, err := js.CreateStream(t.Context(), config); err != nil {
				t.Fatal(err)
			}
			if config.Sealed = sealed; sealed {
				if _, err := js.UpdateStream(t.Context(), config); err != nil {
					t.Fatal(err)
				}
			}
			s := registration.NewStream(connect(t, registration.ConnectOptions{Embedded: e}), registration.StreamOptions{Logger: quiet()})
			_, err := s.Ensure(t.Context())
			if c.want != "" && !contains(err, c.want) || c.want == "" && err != nil {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if repairs, again := s.Ensure(t.Context()); c.want == "" && (len(repairs) > 0 || again != nil) {
				t.Errorf("the second time: %q, %v", repairs, again)
			}
		})
	}
}

// A stream with a size limit drops its oldest entries without a word.
func TestStream_ReportsThatItIsNearlyFull(t *testing.T) {
	t.Run("bytes", func(t *testing.T) { fillStream(t, 1000, -1, "raise max_bytes") })
	t.Run("messages", func(t *testing.T) { fillStream(t, -1, 1, "raise max_msgs") })
}

func fillStream(t *testing.T, bytes, messages int64, want string) {
	e := open(t)
	_, js := raw(t, e)
	config := ccmStream()
	config.MaxBytes, config.MaxMsgs = bytes, messages
	if _, err := js.CreateStream(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	s := registration.NewStream(connect(t, registration.ConnectOptions{Embedded: e}), registration.StreamOptions{Logger: quiet()})
	if _, err := s.Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := js.Publish(t.Context(), registration.Prefix+".prod.http.a.10_0_0_1.0", make([]byte, 850)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Ensure(t.Context()); !contains(err, want) {
		t.Errorf("got %v", err)
	}
}
