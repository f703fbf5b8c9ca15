package registration_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/registration"
)

// Each write names the sequence of the message that it replaces. NATS therefore rejects a write that arrives after a
// later one, so a late refresh can't bring back a removed entry, and a late removal can't delete a new one.
func TestPublisher_LateMessagesChangeNothing(t *testing.T) {
	stream, _ := startServerWithStream(t)
	publisher := registration.NewJetStream(stream, ourOrigin)
	web := entryWithTTL("web", time.Hour)
	firstSequence, err := publisher.Publish(t.Context(), web, noPreviousMessage)
	noError(t, err)
	markerSequence, err := publisher.Remove(t.Context(), registration.Subject(web), firstSequence)
	noError(t, err)

	// A refresh, and a retry of the first publication, arrive after the removal.
	_, err = publisher.Publish(t.Context(), web, firstSequence)
	wantErrorIs(t, err, registration.ErrOvertaken)
	_, err = publisher.Publish(t.Context(), web, noPreviousMessage)
	wantErrorIs(t, err, registration.ErrOvertaken)

	// The entry is published again, and then a retry of the removal arrives.
	_, err = publisher.Publish(t.Context(), web, markerSequence)
	noError(t, err)
	_, err = publisher.Remove(t.Context(), registration.Subject(web), firstSequence)
	wantErrorIs(t, err, registration.ErrOvertaken)
}

// The Plain publisher sends ordinary NATS messages: an entry without headers, and a removal as an empty marker. The
// Noop publisher accepts both, and sends nothing.
func TestPublisher_PlainSendsWithoutAStreamAndNoopSendsNothing(t *testing.T) {
	server := startListeningServer(t)
	client := connectPlainClient(t, server).Conn()
	subscription, err := client.SubscribeSync(registration.Prefix + ".>")
	noError(t, err)
	noError(t, client.Flush())
	plain := registration.NewPlain(connect(t, registration.ConnectOptions{Embedded: server}))
	web := entryWithTTL("web", time.Hour)

	for _, publisher := range []registration.Publisher{registration.NewNoop(), plain} {
		if _, err := publisher.Publish(t.Context(), web, noPreviousMessage); err != nil {
			t.Errorf("Publish of %s: %v", publisher.Kind(), err)
		}
		if _, err := publisher.Remove(t.Context(), registration.Subject(web), noPreviousMessage); err != nil {
			t.Errorf("Remove of %s: %v", publisher.Kind(), err)
		}
	}

	// Noop went first, so a message from it would arrive before these two of Plain.
	publication, err := subscription.NextMsg(5 * time.Second)
	noError(t, err)
	wantEqual(t, "subject of the entry", publication.Subject, registration.Subject(web))
	wantEqual(t, "payload of the entry", string(publication.Data), encode(t, web))
	wantEqual(t, "headers of the entry", publication.Header, nil)
	removal, err := subscription.NextMsg(5 * time.Second)
	noError(t, err)
	wantEqual(t, "payload of the removal", string(removal.Data), "")
	wantEqual(t, "reason of the removal", removal.Header.Get("Nats-Marker-Reason"), "Remove")
}

// The JetStream publisher stores entries and removal markers with the headers that other programs expect.
func TestPublisher_WritesTheDocumentedHeaders(t *testing.T) {
	server := startListeningServer(t)
	stream := connectStream(t, server, registration.StreamOptions{})
	wantEnsureChanges(t, stream, "created")
	stored := natsStream(t, connectPlainClient(t, server))
	publisher := registration.NewJetStream(stream, ourOrigin)
	lastSequence := map[string]uint64{} // by subject

	// Each example is an entry with the subject, payload and TTL header that the program choria-io/ccm writes for it.
	for _, example := range ccmExamples() {
		t.Run("entry with "+example.name, func(t *testing.T) {
			sequence, err := publisher.Publish(t.Context(), &example.entry, lastSequence[example.subject])
			noError(t, err)
			lastSequence[example.subject] = sequence

			message, err := stored.GetMsg(t.Context(), sequence)
			noError(t, err)
			wantEqual(t, "subject", message.Subject, example.subject)
			wantEqual(t, "payload", string(message.Data), example.payload)
			wantEqual(t, "Nats-TTL", message.Header.Get("Nats-TTL"), example.ttlHeader)
			// With the rollup "sub", a message replaces all earlier ones on its subject.
			wantEqual(t, "Nats-Rollup", message.Header.Get("Nats-Rollup"), "sub")
			wantEqual(t, "Muster-Origin", message.Header.Get("Muster-Origin"), ourOrigin)
		})
	}
	t.Run("removal marker", func(t *testing.T) {
		subject := ccmExamples()[0].subject // of an entry that was published above
		sequence, err := publisher.Remove(t.Context(), subject, lastSequence[subject])
		noError(t, err)

		marker, err := stored.GetMsg(t.Context(), sequence)
		noError(t, err)
		wantEqual(t, "payload", string(marker.Data), "")
		wantEqual(t, "Nats-Marker-Reason", marker.Header.Get("Nats-Marker-Reason"), "Remove")
		wantEqual(t, "Nats-Rollup", marker.Header.Get("Nats-Rollup"), "sub")
		wantEqual(t, "Nats-TTL", marker.Header.Get("Nats-TTL"), "24h0m0s") // the stream's default age limit
	})
}
