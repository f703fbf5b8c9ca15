package server_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/tier"
	feedwire "github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/server"
)

// One server becomes three, loses one, and gets a new one. Another program publishes and reads all the while.
func TestSeveralFeeds_FollowTheServers(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, withNATS(t)), context.Background()
	other := c.stranger("s1")
	other.goesOn()
	reader, stop := c.read(c.nats("s1")), other.keepPublishing()
	c.write("web", 3)
	var durable jetstream.Consumer
	eventually(t, "a durable consumer is created", func() bool {
		var err error
		durable, err = other.js.CreateConsumer(ctx, feedwire.DefaultStream, jetstream.ConsumerConfig{Durable: "audit"})
		return err == nil
	})
	first, err := durable.Next()
	check(t, err)
	check(t, first.DoubleAck(t.Context()))

	c.join("s2")
	c.settle()
	c.stranger("s2").goesOn() // a copy relays its clients
	c.join("s3")
	c.settle()
	c.replicated(other.js, 3)
	c.risks("")
	eventually(t, "s1 has deleted its first files", func() bool {
		return strings.Count(c.feedDirs("s1"), "nats") == 1 && strings.Contains(c.feedDirs("s1"), "servers")
	})

	// Readers leave consumers with one replica on each server.
	for range 20 {
		eventually(t, "a consumer is created", func() bool {
			_, err := other.js.CreateConsumer(ctx, feedwire.DefaultStream, jetstream.ConsumerConfig{MemoryStorage: true, Replicas: 1, InactiveThreshold: time.Hour})
			return err == nil
		})
	}
	eventually(t, "a consumer asks for three replicas", func() bool {
		_, err := other.js.CreateConsumer(ctx, feedwire.DefaultStream, jetstream.ConsumerConfig{Durable: "thrice", Replicas: 3})
		return err == nil
	})

	c.stop("s1")
	other.goesOn()
	c.settle()
	eventually(t, "s1 is removed", func() bool { return c.api.RemoveServer(t.Context(), "s1") == nil })
	c.replicated(other.js, 1)
	other.goesOn()
	c.join("v4")
	c.settle()
	c.replicated(other.js, 3)
	c.risks("")
	c.stop(c.settle())
	other.goesOn()
	stop()

	reader.hasAll(other, true)
	c.read(other.js).hasAll(other, true)
	other.isListed()
	c.has("web", 3)
	eventually(t, "a durable consumer has kept its place", func() bool {
		info, err := durable.Info(ctx)
		_, errOther := other.js.Consumer(ctx, feedwire.DefaultStream, "thrice")
		return err == nil && errOther == nil && info.AckFloor.Stream == 1
	})
	eventually(t, "the feed has the cluster's own entries", func() bool {
		findings, err := c.api.VerifyFeed(ctx, false)
		return err == nil && len(findings) == 0
	})
}

// The leader of two has the only replica.
func TestSeveralFeeds_LeaveARemovedLeader(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t), "s2")
	other := c.stranger("s2")
	other.goesOn()
	stop := other.keepPublishing()
	check(t, c.api.RemoveServer(t.Context(), "s1"))
	says(t, c.all["s1"].end(t), "was removed")
	other.goesOn()
	stop()
	c.read(other.js).hasAll(other, true)
	other.isListed()
}

// A consumer with one replica may be on the server that is removed.
func TestSeveralFeeds_LeaveAServerBeforeItIsRemoved(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, withNATS(t), "s2", "s3"), context.Background()
	other, follower := c.stranger("s1"), c.follower()
	c.replicated(other.js, 3)
	c.risks("")
	var kept jetstream.Consumer
	eventually(t, "a consumer is on "+follower, func() bool {
		var err error
		kept, err = other.js.CreateConsumer(ctx, feedwire.DefaultStream, jetstream.ConsumerConfig{Replicas: 1, InactiveThreshold: time.Hour})
		return err == nil && kept.CachedInfo().Cluster.Leader == follower
	})
	check(t, c.api.RemoveServer(t.Context(), follower))
	says(t, c.all[follower].end(t), "was removed")
	c.replicated(other.js, 1)
	eventually(t, "the consumer has moved", func() bool { _, err := kept.Info(ctx); return err == nil })
}

// The registry could do without two of four servers, one after the other. The feed has to move in between.
func TestSeveralFeeds_KeepTheirMajority(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t), "s2", "s3", "s4")
	other := c.stranger("s1")
	c.replicated(other.js, 4)
	c.risks("")
	c.stop("s4")
	says(t, c.api.RemoveServer(t.Context(), "s3"), "the discovery feed would have no majority", "first start s4")
	check(t, c.api.RemoveServer(t.Context(), "s4"))
	c.replicated(other.js, 3)
}

func TestSeveralFeeds_AreFilledAgainAfterARecovery(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t), "s2")
	other := c.stranger("s2")
	for range 5 {
		other.goesOn()
	}
	other.isListed()
	c.equalRows("s1", "s2")
	c.stop("s1")
	c.stop("s2")
	_, err := server.Recover(t.Context(), c.dir("s2"), false)
	check(t, err)
	c.restart("s2")
	c.read(c.nats("s2")).hasAll(other, false)
	other.isListed()

	// Only once: an entry that was removed meanwhile must not return.
	c.stop("s2")
	check(t, os.RemoveAll(filepath.Join(c.dir("s2"), "nats")))
	c.restart("s2")
	if n := c.replicated(other.js, 1).CachedInfo().State.Msgs; n != 0 {
		t.Errorf("the new stream has %d messages", n)
	}
}

// A move that fails leaves the feed where it is. If that server is then lost, the database still has the entries.
func TestSeveralFeeds_AreFilledAgainIfTheirOnlyServerIsLost(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t), "s2")
	other := c.stranger("s2")
	obstacle := filepath.Join(c.dir("s2"), "servers", "nats")
	check(t, os.WriteFile(obstacle, nil, 0o600))
	c.join("s3")
	c.settle()
	c.risks("the server s2: the feed's directory")
	c.risks("to s1, s2, s3")
	other.goesOn()
	other.isListed()
	c.stop("s1")
	check(t, os.Remove(obstacle))
	c.settle()
	eventually(t, "s1 is removed", func() bool { return c.api.RemoveServer(t.Context(), "s1") == nil })
	c.read(other.js).hasAll(other, false)
	other.goesOn()
	other.isListed()
}

func TestSeveralFeeds_Refusals(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t))
	o := c.options("s2")
	o.Several.Join, o.Feed.TokenFile = c.invitation(true), filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(o.Feed.TokenFile, []byte("another"), 0o600))
	says(t, c.start(o), "the leader's --nats-token-file")
	o.Feed.Listen, o.Feed.TokenFile = "", ""
	says(t, c.start(o), "the leader's --nats-listen")

	o = c.options("s2")
	o.Several.Join, o.Feed.Listen = c.invitation(true), c.all["s1"].o.Feed.Listen
	says(t, c.start(o), "--nats-listen", "address already in use")

	js, bucket := c.nats("s1"), jetstream.KeyValueConfig{Bucket: "settings"}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := js.CreateKeyValue(ctx, bucket)
	check(t, err)
	o.Feed = c.options("s2").Feed
	says(t, c.start(o), "streams of other programs (KV_settings)", "NATS server of your own")
	check(t, js.DeleteKeyValue(ctx, bucket.Bucket))
	check(t, c.start(o))
	other := c.stranger("s2")
	other.goesOn()
	_, err = other.js.CreateKeyValue(ctx, bucket)
	says(t, err, "maximum number of streams")
	for _, name := range []string{"s1", "s2"} {
		if _, err := nats.Connect(c.all[name].o.Feed.Listen, nats.Token("another"), nats.Timeout(time.Minute)); !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("%s answers another token with %v", name, err)
		}
	}
}

var feedEntries = flag.Int("feed.entries", 300, "number of entries with which the feed moves")

// TestSeveralFeeds_MoveAFullStream logs for how long the feed takes no entry.
func TestSeveralFeeds_MoveAFullStream(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, withNATS(t), "s2")
	other := c.stranger("s1")
	for range *feedEntries {
		other.goesOn()
	}
	other.isListed()
	c.join("s3")
	var longest time.Duration
	for last, deadline, moved := time.Now(), time.Now().Add(5*time.Minute), false; !moved; time.Sleep(20 * time.Millisecond) {
		stream, err := other.js.Stream(context.Background(), feedwire.DefaultStream)
		if err == nil && other.publish() {
			longest, last, moved = max(longest, time.Since(last)), time.Now(), stream.CachedInfo().Config.Replicas == 3
		} else if time.Now().After(deadline) {
			t.Fatal("the feed does not move:", err)
		}
	}
	t.Logf("%d entries: no entry was taken for %.1f s", *feedEntries, longest.Seconds())
	c.read(other.js).hasAll(other, true)
}

// NATS can assign the consumer of a reader that reconnects to the server that has just stopped. The reader then repeats
// its request with the same name.
func TestSeveralFeeds_FreeAConsumerOnAStoppedServer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, withNATS(t), "s2", "s3"), context.Background()
	gone := c.follower()
	js := c.nats(c.settle())
	c.replicated(js, 3)
	c.risks("")
	create := func(config jetstream.ConsumerConfig) (host string) {
		config.Replicas, config.InactiveThreshold = 1, time.Hour
		consumer, err := js.CreateOrUpdateConsumer(ctx, feedwire.DefaultStream, config)
		if err != nil || consumer.CachedInfo().Cluster == nil {
			return ""
		}
		return consumer.CachedInfo().Cluster.Leader
	}
	var reader, durable jetstream.ConsumerConfig
	n := 0
	eventually(t, "a reader's consumer is on "+gone, func() bool {
		n++
		reader = jetstream.ConsumerConfig{Name: fmt.Sprint("reader", n), MemoryStorage: true}
		return create(reader) == gone
	})
	eventually(t, "a durable consumer is on "+gone, func() bool {
		n++
		durable = jetstream.ConsumerConfig{Durable: fmt.Sprint("durable", n)}
		return create(durable) == gone
	})

	c.stop(gone)
	eventually(t, "the reader's consumer is created on another server", func() bool {
		if host := create(durable); host != "" {
			t.Fatalf("the durable consumer was created again on %s", host)
		}
		return create(reader) != ""
	})
	c.restart(gone)
	eventually(t, "the durable consumer is back", func() bool { return create(durable) == gone })
}
