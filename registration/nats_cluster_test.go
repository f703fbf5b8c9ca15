package registration_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/registration"
)

// natsCluster is a cluster of standalone NATS servers, which a test starts and kills by name.
type natsCluster struct {
	names   []string
	members map[string]*standaloneServer
	configs map[string]string
}

// configureCluster prepares the servers of a cluster, but starts none.
func configureCluster(t testing.TB, names ...string) *natsCluster {
	t.Helper()
	c := &natsCluster{names: names, members: map[string]*standaloneServer{}, configs: map[string]string{}}
	routeAddresses := map[string]string{}
	for _, name := range names {
		c.members[name] = newStandaloneServer(t)
		routeAddresses[name] = testport.Address(t)
	}
	for _, name := range names {
		var routes []string
		for _, other := range names {
			if other != name {
				routes = append(routes, fmt.Sprintf("%q", "nats-route://"+routeAddresses[other]))
			}
		}
		c.configs[name] = fmt.Sprintf("server_name: %s\ncluster: {name: test, listen: %q, routes: [%s]}",
			name, routeAddresses[name], strings.Join(routes, ", "))
	}
	return c
}

func (c *natsCluster) start(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		c.members[name].start(t, c.configs[name])
	}
}

func (c *natsCluster) url() string {
	var urls []string
	for _, name := range c.names {
		urls = append(urls, "nats://"+c.members[name].addr)
	}
	return strings.Join(urls, ",")
}

// connectPlainClient connects with the NATS library alone, as the cluster's operator would.
func (c *natsCluster) connectPlainClient(t testing.TB) jetstream.JetStream {
	t.Helper()
	conn, err := nats.Connect(c.url(),
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond))
	noError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	noError(t, err)
	return js
}

func startFeedWithThreeReplicas(t testing.TB, cluster *natsCluster) *testFeed {
	t.Helper()
	return startFeed(t, registration.FeedOptions{
		Connect: registration.ConnectOptions{URL: cluster.url()},
		Stream:  registration.StreamOptions{Replicas: 3, CheckEvery: time.Second},
	})
}

// waitForCluster polls a condition that may need an election first.
func waitForCluster(t testing.TB, what string, isTrue func() bool) {
	t.Helper()
	pollUntil(t, 50*time.Millisecond, what, isTrue)
}

// retryUntilCreated creates a stream as soon as the cluster is able to.
func retryUntilCreated(t testing.TB, js jetstream.JetStream, config jetstream.StreamConfig) {
	t.Helper()
	waitForCluster(t, "the cluster has created "+config.Name, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := js.CreateOrUpdateStream(ctx, config)
		return err == nil
	})
}

// streamInfoFromLeader returns the state of the feed's stream, once the stream has a leader.
func streamInfoFromLeader(t testing.TB, js jetstream.JetStream) (info *jetstream.StreamInfo) {
	t.Helper()
	waitForCluster(t, "the stream has a leader", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		stream, err := js.Stream(ctx, registration.DefaultStream)
		if err != nil {
			return false
		}
		info = stream.CachedInfo()
		return info.Cluster != nil && info.Cluster.Leader != ""
	})
	return info
}

func waitForThreeCurrentReplicas(t testing.TB, js jetstream.JetStream) {
	t.Helper()
	waitForCluster(t, "three replicas are current", func() bool {
		current := 1 // the leader
		for _, replica := range streamInfoFromLeader(t, js).Cluster.Replicas {
			if replica.Current {
				current++
			}
		}
		return current == 3
	})
}

func waitUntilUpWithoutFlaw(t testing.TB, feed *testFeed) {
	t.Helper()
	waitForCluster(t, "the feed is up without a flaw", func() bool { return feed.State().Up && feed.State().Flaw == "" })
}

// verifyWithRetries returns the findings of the first complete verification. Verify needs a new consumer, which the
// cluster cannot serve during an election or on a server that has just returned.
func verifyWithRetries(t testing.TB, feed *testFeed) (findings []registration.Finding) {
	t.Helper()
	waitForCluster(t, "Verify works", func() bool {
		var err error
		findings, err = feed.Verify(t.Context(), withoutRepair)
		return err == nil
	})
	return findings
}

// lookUpStreamID returns the StreamID of the first lookup that works.
func lookUpStreamID(t testing.TB, stream *registration.Stream) (id string) {
	t.Helper()
	waitForCluster(t, "a lookup works", func() bool {
		listing, err := registration.Lookup(t.Context(), stream, noFilter())
		if err == nil {
			id = listing.StreamID
		}
		return err == nil
	})
	return id
}

// restoreStreamWithThreeReplicas replaces the stream by a restored snapshot, as a move to other servers does.
func restoreStreamWithThreeReplicas(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	request := func(subject string, body []byte) (answer map[string]any) {
		t.Helper()
		// The reply that names the subject for the chunks can overtake the news of its subscription, because the servers
		// send them over different routes. Until that news arrives, a request reaches nobody.
		var msg *nats.Msg
		var err error
		waitForCluster(t, "a server listens on "+subject, func() bool {
			msg, err = js.Conn().Request(subject, body, time.Minute)
			return !errors.Is(err, nats.ErrNoResponders)
		})
		noError(t, err)
		if len(msg.Data) > 0 {
			noError(t, json.Unmarshal(msg.Data, &answer))
		}
		if answer["error"] != nil {
			t.Fatalf("%s: %v", subject, answer["error"])
		}
		return answer
	}
	inbox, err := js.Conn().SubscribeSync("snapshot")
	noError(t, err)
	snapshot := request("$JS.API.STREAM.SNAPSHOT.REGISTRATION", []byte(`{"deliver_subject":"snapshot"}`))
	var chunks [][]byte // the last one is empty
	for len(chunks) == 0 || len(chunks[len(chunks)-1]) > 0 {
		chunk, err := inbox.NextMsg(time.Minute)
		noError(t, err)
		chunks = append(chunks, chunk.Data)
		if chunk.Reply != "" {
			noError(t, chunk.Respond(nil))
		}
	}
	noError(t, js.DeleteStream(t.Context(), registration.DefaultStream))
	time.Sleep(time.Second) // NATS deletes the files
	snapshot["config"].(map[string]any)["num_replicas"] = 3
	restore, err := json.Marshal(map[string]any{"config": snapshot["config"], "state": snapshot["state"]})
	noError(t, err)
	subject := request("$JS.API.STREAM.RESTORE.REGISTRATION", restore)["deliver_subject"].(string)
	for _, chunk := range chunks {
		request(subject, chunk)
	}
}
