package registration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/registration"
)

// When the NATS server that leads the stream is killed, the feed still publishes and follows changes, and loses no
// entry.
func TestCluster_GoesOnWithoutItsLeader(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	cluster := configureCluster(t, "n1", "n2", "n3")
	cluster.start(t, "n1", "n2", "n3")
	js := cluster.connectPlainClient(t)
	feed := startFeedWithThreeReplicas(t, cluster)
	desired := manyEntries(50)
	feed.Replace(desired)
	waitForCluster(t, "all entries are published", func() bool { return hasWrittenAll(t, feed.Keeper) })

	// Kill the current leader twice. Each round first waits until all three servers have the whole stream again.
	for round := range 2 {
		info := streamInfoFromLeader(t, js)
		wantEqual(t, "replicas", info.Config.Replicas, 3)
		waitForThreeCurrentReplicas(t, js)
		leader := info.Cluster.Leader
		cluster.members[leader].kill()

		// Add one entry, and remove another.
		added := entryWithTTL(fmt.Sprint("round", round), time.Hour)
		addedSubject, removedSubject := registration.Subject(added), sortedSubjects(desired)[len(desired)-1]
		desired[addedSubject] = added
		delete(desired, removedSubject)
		feed.Set(entriesBySubject{addedSubject: added, removedSubject: nil})

		waitForCluster(t, "the changes are published", func() bool { return hasWrittenAll(t, feed.Keeper) })
		waitForCluster(t, "the follower has the desired entries", func() bool {
			return slices.Equal(sortedSubjects(feed.follower.messages()), sortedSubjects(desired))
		})
		// Verify finds no difference between the desired entries and the stream.
		wantEqual(t, "findings without the leader", verifyWithRetries(t, feed), nil)
		cluster.start(t, leader)
	}

	waitForThreeCurrentReplicas(t, js)
	waitUntilUpWithoutFlaw(t, feed)
	wantEqual(t, "findings at the end", verifyWithRetries(t, feed), nil)
}

// A stream with three replicas can't be created on two servers. The feed says so, and creates the stream when the third
// server starts.
func TestCluster_WaitsForEnoughServersToCreateTheStream(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	cluster := configureCluster(t, "n1", "n2", "n3")
	// n3 stays down for now.
	cluster.start(t, "n1", "n2")
	feed := startFeedWithThreeReplicas(t, cluster)
	feed.Replace(bySubject(entryWithTTL("web", time.Hour)))
	began := time.Now()

	waitForCluster(t, "the feed is down for lack of servers", func() bool {
		state := feed.State()
		return !state.Up && strings.Contains(state.Reason, "too few servers with JetStream that are up for 3 replicas")
	})
	counts := feed.Counts()
	wantEqual(t, "publishes without a stream", counts.Publishes, 0)
	// The feed must not retry in a tight loop. It checks the stream five times a second during an election.
	const firstAttempts, retriesPerSecond = 30, 5
	if limit := firstAttempts + retriesPerSecond*time.Since(began).Seconds(); float64(counts.Failures) > limit {
		t.Errorf("%d failed attempts, want at most %.0f", counts.Failures, limit)
	}

	cluster.start(t, "n3")

	waitUntilUpWithoutFlaw(t, feed)
	waitForCluster(t, "the entry is published", func() bool { return feed.follower.entryCount() == 1 })
}

// The feed uses an existing stream that has too few replicas. It reports that as a flaw: a problem of a feed that still
// works. It adds the missing replicas when the cluster has enough servers.
func TestCluster_UsesAStreamWithFewerReplicas(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	cluster := configureCluster(t, "n1", "n2", "n3")
	cluster.start(t, "n1", "n2")
	js := cluster.connectPlainClient(t)
	// The stream is valid, except for two settings: the feed wants three replicas, and allow_direct.
	existing := ccmStreamConfig()
	existing.Replicas, existing.AllowDirect = 1, false
	retryUntilCreated(t, js, existing)

	feed := startFeedWithThreeReplicas(t, cluster)
	feed.Replace(bySubject(entryWithTTL("web", time.Hour)))

	waitForCluster(t, "the entry is published", func() bool { return feed.follower.entryCount() == 1 })
	waitForCluster(t, "the feed is up, and reports the missing replicas", func() bool {
		flaw, since := feed.Flaw()
		return feed.State().Up && strings.Contains(flaw, "1 of 3 replicas") && !since.IsZero()
	})
	config := streamInfoFromLeader(t, js).Config
	wantEqual(t, "allow_direct, which two servers can repair", config.AllowDirect, true)
	wantEqual(t, "replicas on two servers", config.Replicas, 1)

	cluster.start(t, "n3")

	waitForCluster(t, "the feed is up without a flaw", func() bool {
		flaw, _ := feed.Flaw()
		return flaw == "" && feed.State().Up
	})
	wantEqual(t, "replicas on three servers", streamInfoFromLeader(t, js).Config.Replicas, 3)
}

// The replicas of a restored stream report different creation times. Lookup and Watch must not take a new leader for a
// new stream because of that, but must still notice a stream that was really recreated.
func TestCluster_ReadersTellANewLeaderFromANewStream(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	cluster := configureCluster(t, "n1", "n2", "n3")
	cluster.start(t, "n1", "n2", "n3")
	js := cluster.connectPlainClient(t)
	// A stream with three replicas can be created only once all three servers have joined the cluster.
	retryUntilCreated(t, js, jetstream.StreamConfig{Name: "PROBE", Replicas: 3})
	toCluster := registration.ConnectOptions{URL: cluster.url()}
	publisher := connectForeignPublisher(t, toCluster)
	publisher.createStream(t)
	web := endpoint{Service: "web", Address: "10.0.0.1", Port: 80, Role: "old"}
	publisher.register(t, web)
	restoreStreamWithThreeReplicas(t, js) // from a snapshot of itself
	waitForThreeCurrentReplicas(t, js)
	options := registration.StreamOptions{CheckEvery: 50 * time.Millisecond, Logger: discardLogger()}
	stream := registration.NewStream(connect(t, toCluster), options)
	original, originalID := streamInfoFromLeader(t, js), lookUpStreamID(t, stream)
	watch := startWatch(t, stream, noFilter())
	watch.waitForEvent(t, watchEvent{Type: registration.EventSynced}) // the watch has read the stream

	// The leader steps down. With another leader, the stream keeps its id, and the watch goes on.
	_, err := js.Conn().Request("$JS.API.STREAM.LEADER.STEPDOWN.REGISTRATION", nil, time.Minute)
	noError(t, err)
	waitForCluster(t, "another server leads", func() bool {
		return streamInfoFromLeader(t, js).Cluster.Leader != original.Cluster.Leader
	})
	t.Logf("the leaders' creation times are %s apart", original.Created.Sub(streamInfoFromLeader(t, js).Created))
	wantEqual(t, "the stream's id under another leader", lookUpStreamID(t, stream), originalID)
	// Each new role changes the entry. There are several, so that the watch checks its stream between them.
	for _, role := range []string{"a", "b", "c"} {
		web.Role = role
		publisher.register(t, web)
		watch.waitForEvent(t, watchEvent{Type: registration.EventRegister, Entry: web})
	}

	// A recreated stream has another id, and the watch ends.
	publisher.deleteStream(t)
	createStream(t, js, original.Config)
	if id := lookUpStreamID(t, stream); id == originalID {
		t.Errorf("the recreated stream has kept the id %q", id)
	}
	// The error depends on whether the watch checks before or after the new stream exists.
	waitForCluster(t, "the watch ends", func() bool {
		events := watch.takeEvents()
		return slices.Contains(events, watchEvent{EndsWith: registration.ErrRecreated}) ||
			slices.Contains(events, watchEvent{EndsWith: registration.ErrNoStream})
	})
}
