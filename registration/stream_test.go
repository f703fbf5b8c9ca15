package registration_test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/registration"
)

// Ensure creates a missing stream with the settings on which readers and other publishers rely.
func TestStream_IsCreatedWithTheDocumentedSettings(t *testing.T) {
	server := startListeningServer(t)
	stream := connectStream(t, server, registration.StreamOptions{})

	wantEnsureChanges(t, stream, "created")
	wantEnsureChangesNothing(t, stream)

	config := natsStream(t, connectPlainClient(t, server)).CachedInfo().Config
	wantEqual(t, "subjects", config.Subjects, []string{"choria.ccm.registration.v1.>"})
	wantEqual(t, "retention", config.Retention, jetstream.LimitsPolicy)
	wantEqual(t, "storage", config.Storage, jetstream.FileStorage)
	wantEqual(t, "discard", config.Discard, jetstream.DiscardOld)
	wantEqual(t, "replicas", config.Replicas, 1)
	wantEqual(t, "max_msgs_per_subject", config.MaxMsgsPerSubject, 1)
	wantEqual(t, "max_age", config.MaxAge, 24*time.Hour)
	wantEqual(t, "subject_delete_marker_ttl", config.SubjectDeleteMarkerTTL, 24*time.Hour)
	wantEqual(t, "allow_msg_ttl", config.AllowMsgTTL, true)
	wantEqual(t, "allow_rollup_hdrs", config.AllowRollup, true)
	wantEqual(t, "allow_direct", config.AllowDirect, true)
	wantEqual(t, "deny_delete", config.DenyDelete, true)
	wantEqual(t, "deny_purge", config.DenyPurge, false)
}

// If another program has created the stream, Ensure corrects its settings, and returns their names. Each case begins
// with the configuration of choria-io/ccm, which lacks only allow_direct.
func TestStream_RepairsTheSettingsOfAnExistingStream(t *testing.T) {
	for _, test := range []struct {
		name         string
		misconfigure func(*jetstream.StreamConfig)
		options      registration.StreamOptions
		wantChanges  []string
	}{
		{
			name:        "as ccm creates it",
			wantChanges: []string{"allow_direct"},
		},
		{
			name:         "no TTLs",
			misconfigure: func(c *jetstream.StreamConfig) { c.AllowMsgTTL, c.SubjectDeleteMarkerTTL = false, 0 },
			wantChanges:  []string{"allow_msg_ttl", "allow_direct", "subject_delete_marker_ttl"},
		},
		{
			name: "no rollups",
			misconfigure: func(c *jetstream.StreamConfig) {
				c.AllowRollup = false
				c.DenyDelete = false
				c.SubjectDeleteMarkerTTL = 0
			},
			wantChanges: []string{"allow_rollup_hdrs", "allow_direct", "deny_delete", "subject_delete_marker_ttl"},
		},
		{
			name:         "several messages for each subject",
			misconfigure: func(c *jetstream.StreamConfig) { c.MaxMsgsPerSubject = 5 },
			wantChanges:  []string{"max_msgs_per_subject", "allow_direct"},
		},
		{
			name:         "the subjects of only one cluster",
			misconfigure: func(c *jetstream.StreamConfig) { c.Subjects = []string{registration.Prefix + ".prod.>", "other"} },
			wantChanges:  []string{"subjects", "allow_direct"},
		},
		{
			name:         "no age limit",
			misconfigure: func(c *jetstream.StreamConfig) { c.MaxAge = 0 },
			wantChanges:  []string{"allow_direct", "max_age", "subject_delete_marker_ttl"},
		},
		{
			name:        "another age limit than the options ask for",
			options:     registration.StreamOptions{MaxAge: time.Hour},
			wantChanges: []string{"allow_direct", "max_age", "subject_delete_marker_ttl"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			server := startListeningServer(t)
			config := ccmStreamConfig()
			if test.misconfigure != nil {
				test.misconfigure(&config)
			}
			createStream(t, connectPlainClient(t, server), config)
			stream := connectStream(t, server, test.options)

			wantEnsureChanges(t, stream, test.wantChanges...)
			wantEnsureChangesNothing(t, stream)
		})
	}
}

// If Ensure can't give the stream the settings that it needs, its error names the obstacle.
func TestStream_NamesWhatItCannotRepair(t *testing.T) {
	server := startListeningServer(t)
	// The stream OTHER has the feed's subjects and one replica. Of the settings that the feed needs, it lacks only
	// allow_direct.
	config := ccmStreamConfig()
	config.Name = "OTHER"
	createStream(t, connectPlainClient(t, server), config)

	t.Run("a stream of another name has the feed's subjects", func(t *testing.T) {
		_, err := connectStream(t, server, registration.StreamOptions{}).Ensure(t.Context())

		wantErrorContains(t, err, "OTHER")
	})
	t.Run("one server can't hold three replicas", func(t *testing.T) {
		// This time the feed is told to use OTHER as its own stream.
		stream := connectStream(t, server, registration.StreamOptions{Name: "OTHER", Replicas: 3})

		changes, err := stream.Ensure(t.Context())
		wantEqual(t, "what Ensure repairs nevertheless", changes, []string{"allow_direct"})
		wantErrorContains(t, err, "1 of 3 replicas")
		wantErrorContains(t, err, "lower registration-replicas to 1")

		changes, err = stream.Ensure(t.Context())
		wantEqual(t, "what a second Ensure repairs", changes, nil)
		wantErrorContains(t, err, "1 of 3 replicas")
		wantErrorContains(t, err, "lower registration-replicas to 1")
	})
}

// Validate accepts only options with which NATS can create a stream.
func TestStreamOptions_MustBeWithinTheLimitsOfNATS(t *testing.T) {
	valid := registration.StreamOptions{Replicas: 5, MaxAge: time.Hour, Name: "X"}
	noError(t, valid.Validate())

	for name, invalid := range map[string]registration.StreamOptions{
		"more than five replicas":     {Replicas: 6},
		"negative replicas":           {Replicas: -1},
		"an age limit under a second": {MaxAge: time.Millisecond},
		"a dot in the name":           {Name: "a.b"},
		"a space in the name":         {Name: "a b"},
	} {
		if invalid.Validate() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// Once Ensure has repaired a stream without support for TTLs, an entry expires there, and leaves a marker.
func TestStream_ExpiresAfterItsRepair(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		config := ccmStreamConfig()
		config.AllowMsgTTL, config.SubjectDeleteMarkerTTL = false, 0
		createStream(t, connect(t, registration.ConnectOptions{Embedded: server}).JetStream(), config)
		stream := connectStream(t, server, registration.StreamOptions{MaxAge: time.Hour})

		_, err := stream.Ensure(t.Context())
		noError(t, err)
		publishEntries(t, registration.NewJetStream(stream, ourOrigin), entryWithTTL("web", 5*time.Second))
		time.Sleep(7 * time.Second)

		// Held returns all messages of the stream, including the markers that stand for entries that are gone.
		held, err := registration.Held(t.Context(), stream)
		noError(t, err)
		if len(held) != 1 || held[0].Gone != registration.Expired {
			t.Errorf("messages = %+v, want one marker of an expired entry", held)
		}
	})
}

// Run calls OnState whenever the stream becomes usable or unusable. Kick makes it check at once.
func TestStream_RunReportsEachChangeOfState(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		conn := connect(t, registration.ConnectOptions{Embedded: startServer(t, registration.EmbeddedOptions{})})
		js := conn.JetStream()
		states := make(chan registration.State, 10)
		stream := registration.NewStream(conn, registration.StreamOptions{
			CheckEvery: time.Hour, // so only Kick causes further checks
			Logger:     discardLogger(),
			OnState:    func(state registration.State) { states <- state },
		})

		runInBackground(t, stream.Run)
		first := <-states
		wantEqual(t, "up at first", first.Up, true)
		wantEqual(t, "result of State", stream.State(), first)

		// The feed's stream is deleted, and a stream of another name takes its subjects, so Run can't create it again.
		noError(t, js.DeleteStream(t.Context(), "REGISTRATION"))
		config := ccmStreamConfig() // has the feed's subjects
		config.Name = "OTHER"
		createStream(t, js, config)
		stream.Kick()
		if state := <-states; state.Up || state.Reason == "" {
			t.Errorf("state = %+v, want down with a reason", state)
		}

		noError(t, js.DeleteStream(t.Context(), "OTHER"))
		stream.Kick()
		wantEqual(t, "up without the other stream", (<-states).Up, true)
	})
}
