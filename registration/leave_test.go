package registration_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/registration"
)

// A Mirror reads the stream through a consumer on the NATS server. A program that is killed can't delete that consumer.
// The server deletes such consumers within a minute, and keeps that of a running Mirror.
func TestMirror_LeavesNoConsumers(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		server := startServer(t, registration.EmbeddedOptions{})
		stream := connectStream(t, server, registration.StreamOptions{})
		wantEnsureChanges(t, stream, "created")
		js := connect(t, registration.ConnectOptions{Embedded: server}).JetStream()

		// One program after another starts a mirror, and is killed.
		for range 100 {
			conn := connect(t, registration.ConnectOptions{Embedded: server})
			ownStream := registration.NewStream(conn, registration.StreamOptions{Logger: discardLogger()})
			follower := newRecordingFollower()
			mirror := registration.NewMirror(ownStream, follower, registration.MirrorOptions{Logger: discardLogger()})
			stopMirror := runInBackground(t, mirror.Run)
			follower.waitUntilSynced(t)
			conn.Close() // before the mirror can delete its consumer, as in a kill
			stopMirror()
			time.Sleep(time.Second)
		}
		// The server has already deleted the older consumers, but not those of the last seconds.
		if count := countConsumers(t, js); count < 2 {
			t.Errorf("%d consumers, want several that the killed mirrors have left", count)
		}

		_, follower := startMirror(t, stream)
		follower.waitUntilSynced(t)
		time.Sleep(time.Minute)

		wantEqual(t, "consumers: only that of the running mirror", countConsumers(t, js), 1)
	})
}
