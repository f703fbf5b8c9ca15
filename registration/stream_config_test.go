package registration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/registration"
)

// A NATS account can demand a size limit of each stream. The feed then chooses a limit that the account allows.
func TestFeed_FitsIntoAnAccountThatDemandsASizeLimit(t *testing.T) {
	const unlimited = "-1"
	for _, test := range []struct{ name, accountLimit, streamLimit string }{
		{name: "the default size fits", accountLimit: "200MB", streamLimit: "200MB"},
		{name: "each stream must be smaller", accountLimit: "8MB", streamLimit: "4MB"},
		{name: "the whole account is smaller", accountLimit: "8MB", streamLimit: unlimited},
	} {
		t.Run(test.name, func(t *testing.T) {
			// max_bytes: true is the demand for a size limit.
			server := startStandaloneServer(t, fmt.Sprintf(`accounts: {A: {
				jetstream: {max_bytes: true, max_file: %s, store_max_stream_bytes: %s},
				users: [{user: us, password: pw}]}}`, test.accountLimit, test.streamLimit))
			web := entryWithTTL("web", time.Hour)

			feed := startFeed(t, registration.FeedOptions{
				Connect: registration.ConnectOptions{URL: "nats://us:pw@" + server.addr},
			})
			feed.Replace(bySubject(web))

			// The feed has created its stream, reads the entry back from it, and reports no problem.
			feed.follower.waitForExactly(t, web)
			wantEqual(t, "up", feed.State().Up, true)
			wantEqual(t, "flaw", feed.State().Flaw, "")
		})
	}
}

// If another stream has reserved all storage of the account, Ensure names the limit to raise.
func TestFeed_NamesTheLimitOfAnAccountWithoutStorage(t *testing.T) {
	const megabyte = 1 << 20
	server := startStandaloneServer(t, `accounts: {A: {
		jetstream: {max_bytes: true, max_file: 8MB},
		users: [{user: us, password: pw}]}}`)
	conn := connect(t, registration.ConnectOptions{URL: "nats://us:pw@" + server.addr})
	other := jetstream.StreamConfig{Name: "OTHER", Subjects: []string{"other"}, MaxBytes: 8 * megabyte}
	createStream(t, conn.JetStream(), other)

	_, err := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()}).Ensure(t.Context())

	wantErrorContains(t, err, "no storage left for the stream: raise max_file")
}

// A stream with the feed's name can exist for another purpose. Ensure then refuses it, and says why.
func TestStream_NamesWhatCannotHoldTheFeed(t *testing.T) {
	feedSubjects := []string{registration.Prefix + ".>"}
	for _, test := range []struct {
		name      string
		existing  jetstream.StreamConfig
		wantError string
	}{
		{
			name:      "a work queue",
			existing:  jetstream.StreamConfig{Subjects: feedSubjects, Retention: jetstream.WorkQueuePolicy},
			wantError: "its retention is WorkQueue",
		},
		{
			name:      "a NATS mirror of another stream",
			existing:  jetstream.StreamConfig{Mirror: &jetstream.StreamSource{Name: "ORIGIN"}},
			wantError: "it mirrors the stream ORIGIN",
		},
		{
			name:      "counters",
			existing:  jetstream.StreamConfig{Subjects: feedSubjects, AllowMsgCounter: true},
			wantError: "it holds counters",
		},
		{
			name:      "without purges",
			existing:  jetstream.StreamConfig{Subjects: feedSubjects, DenyPurge: true},
			wantError: "it forbids purges",
		},
		{
			name:      "of another application",
			existing:  jetstream.StreamConfig{Subjects: []string{"orders.>"}},
			wantError: "messages of orders.>, which the feed's limits would delete",
		},
		{
			name:      "a collection of other streams",
			existing:  jetstream.StreamConfig{Sources: []*jetstream.StreamSource{{Name: "ORDERS"}}},
			wantError: "messages of the stream ORDERS",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := startListeningServer(t)
			test.existing.Name = "REGISTRATION" // the name of the feed's stream
			createStream(t, connectPlainClient(t, server), test.existing)

			_, err := connectStream(t, server, registration.StreamOptions{}).Ensure(t.Context())

			wantErrorContains(t, err, test.wantError)
		})
	}
}

// A sealed stream accepts no messages and no other settings, so Ensure refuses it.
func TestStream_RefusesASealedStream(t *testing.T) {
	server := startListeningServer(t)
	js := connectPlainClient(t, server)
	config := ccmStreamConfig() // a stream that the feed could use
	createStream(t, js, config)
	config.Sealed = true // only an existing stream can be sealed
	_, err := js.UpdateStream(t.Context(), config)
	noError(t, err)

	_, err = connectStream(t, server, registration.StreamOptions{}).Ensure(t.Context())

	wantErrorContains(t, err, "it is sealed")
}

// Ensure corrects the settings that would keep a publisher from writing, so that its second call has nothing to do.
func TestStream_RepairsSettingsThatBlockPublishers(t *testing.T) {
	for name, misconfigure := range map[string]func(*jetstream.StreamConfig){
		"no acknowledgements": func(c *jetstream.StreamConfig) { c.NoAck = true },
		"new messages are discarded": func(c *jetstream.StreamConfig) {
			c.Discard, c.DiscardNewPerSubject = jetstream.DiscardNew, true
		},
	} {
		t.Run(name, func(t *testing.T) {
			server := startListeningServer(t)
			config := ccmStreamConfig() // a stream that the feed could use
			misconfigure(&config)
			createStream(t, connectPlainClient(t, server), config)
			stream := connectStream(t, server, registration.StreamOptions{})

			_, err := stream.Ensure(t.Context())

			noError(t, err)
			wantEnsureChangesNothing(t, stream)
		})
	}
}

// A full stream silently drops its oldest entries. So Ensure names the limit to raise when the stream is nearly full.
func TestStream_ReportsThatItIsNearlyFull(t *testing.T) {
	const unlimited = -1
	const messageBytes = 850 // one message nearly fills the 1000 bytes of the first case
	for _, test := range []struct {
		name        string
		maxBytes    int64
		maxMessages int64
		wantError   string
	}{
		{name: "bytes", maxBytes: 1000, maxMessages: unlimited, wantError: "raise max_bytes"},
		{name: "messages", maxBytes: unlimited, maxMessages: 1, wantError: "raise max_msgs"},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := startListeningServer(t)
			js := connectPlainClient(t, server)
			config := ccmStreamConfig() // a stream that the feed could use
			config.MaxBytes, config.MaxMsgs = test.maxBytes, test.maxMessages
			createStream(t, js, config)
			stream := connectStream(t, server, registration.StreamOptions{})
			// The empty stream is fine.
			_, err := stream.Ensure(t.Context())
			noError(t, err)

			_, err = js.Publish(t.Context(), registration.Prefix+".prod.http.a.10_0_0_1.0", make([]byte, messageBytes))
			noError(t, err)
			_, err = stream.Ensure(t.Context())

			wantErrorContains(t, err, test.wantError)
		})
	}
}
