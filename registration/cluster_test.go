package registration_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// patiently is eventually for what waits until a cluster has elected somebody.
func patiently(t testing.TB, what string, is func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !is(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s did not come true", what)
		}
	}
}

func inCluster(t testing.TB, c *natsCluster) (*registration.Feed, *recorder, func()) {
	t.Helper()
	return opened(t, registration.FeedOptions{
		Connect: registration.ConnectOptions{URL: c.url()}, Stream: registration.StreamOptions{Replicas: 3, CheckEvery: time.Second},
	})
}

// info is the state of the feed's stream, once somebody knows it.
func (c *natsCluster) info(t testing.TB, js jetstream.JetStream) (info *jetstream.StreamInfo) {
	t.Helper()
	patiently(t, "the cluster knows the stream", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		found, err := js.Stream(ctx, registration.DefaultStream)
		if err == nil {
			info = found.CachedInfo()
		}
		return err == nil && info.Cluster != nil && info.Cluster.Leader != ""
	})
	return info
}

// inStep tells whether all replicas have all.
func (c *natsCluster) inStep(t testing.TB, js jetstream.JetStream) bool {
	current := 1 // the leader
	for _, replica := range c.info(t, js).Cluster.Replicas {
		if replica.Current {
			current++
		}
	}
	return current == 3
}

// A cluster that loses the server which leads the stream, again and again: what changes meanwhile is published
// and seen, and afterwards nothing is missing.
func TestCluster_GoesOnWithoutItsLeader(t *testing.T) {
	t.Parallel()
	c := newNATSCluster(t, 3)
	c.start(t, 0, 1, 2)
	js := c.admin(t)
	f, r, _ := inCluster(t, c)
	all := manyDesired(50)
	f.Replace(all)
	patiently(t, "all are published", func() bool { return f.Wait(ended(t)) == nil })
	for round := range 2 {
		info := c.info(t, js)
		if info.Config.Replicas != 3 {
			t.Fatalf("the stream has %d replicas", info.Config.Replicas)
		}
		patiently(t, "all replicas are in step", func() bool { return c.inStep(t, js) })
		leader := int(info.Cluster.Leader[1] - '0')
		c.members[leader].kill()
		b := entry(fmt.Sprint("round", round), "10.0.0.1", 80, time.Hour)
		all[registration.Subject(b)] = b
		var gone string
		for subject := range all {
			if subject != registration.Subject(b) {
				gone = subject
				break
			}
		}
		delete(all, gone)
		f.Set(desired{registration.Subject(b): b, gone: nil})
		patiently(t, "what changed without the leader is published", func() bool { return f.Wait(ended(t)) == nil })
		patiently(t, "the mirror follows without the leader", func() bool {
			there := r.all()
			_, still := there[gone]
			_, new := there[registration.Subject(b)]
			return new && !still && len(there) == len(all)
		})
		if findings := verified(t, f); len(findings) != 0 {
			t.Errorf("without the leader: %v", findings)
		}
		c.start(t, leader)
	}
	patiently(t, "all replicas are in step again", func() bool { return c.inStep(t, js) })
	patiently(t, "the feed is up", func() bool { return f.State().Up && f.State().Flaw == "" })
	if findings := verified(t, f); len(findings) != 0 {
		t.Errorf("at the end: %v", findings)
	}
}

// verified returns the findings of the first complete verification. It needs a new consumer, which the cluster cannot
// serve during an election or on a server that has just returned.
func verified(t *testing.T, f *registration.Feed) (findings []registration.Finding) {
	t.Helper()
	patiently(t, "it can be verified", func() bool {
		var err error
		findings, err = f.Verify(t.Context(), false)
		return err == nil
	})
	return findings
}

// A stream that is to be made with more replicas than there are servers is made when there are.
func TestCluster_TooSmallForItsReplicas(t *testing.T) {
	t.Parallel()
	c := newNATSCluster(t, 3)
	c.start(t, 0, 1)
	f, r, _ := inCluster(t, c)
	a := entry("a", "10.0.0.1", 80, time.Hour)
	f.Replace(wanted(a))
	began := time.Now()
	patiently(t, "the feed says that there are too few servers", func() bool {
		return !f.State().Up && strings.Contains(f.State().Reason, "too few servers with JetStream that are up for 3 replicas")
	})
	// The stream is checked five times a second while the servers elect a leader.
	if c := f.Counts(); c.Publishes != 0 || float64(c.Failures) > 30+5*time.Since(began).Seconds() {
		t.Errorf("without a stream: %+v", c)
	}
	c.start(t, 2)
	patiently(t, "the feed is up", func() bool { return f.State().Up && f.State().Flaw == "" })
	patiently(t, "it is published", func() bool { return len(r.all()) == 1 })
}

// A stream that is there with fewer replicas is used as it is, and gets the others when the cluster grows.
func TestCluster_UsesAStreamWithFewerReplicas(t *testing.T) {
	t.Parallel()
	c := newNATSCluster(t, 3)
	c.start(t, 0, 1)
	js := c.admin(t)
	patiently(t, "the stream is made", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := js.CreateOrUpdateStream(ctx, ccmStream())
		return err == nil
	})
	f, r, _ := inCluster(t, c)
	a := entry("a", "10.0.0.1", 80, time.Hour)
	f.Replace(wanted(a))
	patiently(t, "it is published", func() bool { return len(r.all()) == 1 })
	patiently(t, "the feed says what it lacks", func() bool {
		flaw, since := f.Flaw()
		return f.State().Up && strings.Contains(flaw, "1 of 3 replicas") && !since.IsZero()
	})
	if config := c.info(t, js).Config; !config.AllowDirect || config.Replicas != 1 {
		t.Errorf("what can be repaired is not: %+v", config)
	}
	c.start(t, 2)
	patiently(t, "nothing is lacking", func() bool { flaw, _ := f.Flaw(); return flaw == "" && f.State().Up })
	if n := c.info(t, js).Config.Replicas; n != 3 {
		t.Errorf("it has %d replicas", n)
	}
}

// restoreWithReplicas replaces the stream by a copy with three replicas, as a move to other servers does.
func restoreWithReplicas(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	request := func(subject string, body []byte) (answer map[string]any) {
		t.Helper()
		msg, err := js.Conn().Request(subject, body, time.Minute)
		must(err)
		if len(msg.Data) > 0 {
			must(json.Unmarshal(msg.Data, &answer))
		}
		if answer["error"] != nil {
			t.Fatalf("%s: %v", subject, answer["error"])
		}
		return answer
	}
	inbox, err := js.Conn().SubscribeSync("snapshot")
	must(err)
	snapshot := request("$JS.API.STREAM.SNAPSHOT.REGISTRATION", []byte(`{"deliver_subject":"snapshot"}`))
	var chunks [][]byte // the last one is empty
	for len(chunks) == 0 || len(chunks[len(chunks)-1]) > 0 {
		chunk, err := inbox.NextMsg(time.Minute)
		must(err)
		chunks = append(chunks, chunk.Data)
		if chunk.Reply != "" {
			must(chunk.Respond(nil))
		}
	}
	must(js.DeleteStream(t.Context(), registration.DefaultStream))
	time.Sleep(time.Second) // NATS deletes the files
	snapshot["config"].(map[string]any)["num_replicas"] = 3
	restore, err := json.Marshal(map[string]any{"config": snapshot["config"], "state": snapshot["state"]})
	must(err)
	subject := request("$JS.API.STREAM.RESTORE.REGISTRATION", restore)["deliver_subject"].(string)
	for _, chunk := range chunks {
		request(subject, chunk)
	}
}

// The replicas of a restored stream report different creation times.
func TestCluster_ReadersTellANewLeaderFromANewStream(t *testing.T) {
	t.Parallel()
	c := newNATSCluster(t, 3)
	c.start(t, 0, 1, 2)
	js, to := c.admin(t), registration.ConnectOptions{URL: c.url()}
	patiently(t, "the cluster has three members", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "PROBE", Replicas: 3})
		return err == nil
	})
	other := otherPublisher{t, connect(t, to)}
	other.createStream()
	other.register("prod.http.web", "10.0.0.1", 80, "old")
	restoreWithReplicas(t, js)
	patiently(t, "all replicas are in step", func() bool { return c.inStep(t, js) })
	options := registration.StreamOptions{CheckEvery: 50 * time.Millisecond, Logger: quiet()}
	s := registration.NewStream(connect(t, to), options)
	streamID := func() (id string) {
		patiently(t, "a lookup works", func() bool {
			listing, err := registration.Lookup(t.Context(), s, model.RegistrationFilter{})
			if err == nil {
				id = listing.StreamID
			}
			return err == nil
		})
		return id
	}
	first, firstID, w := c.info(t, js), streamID(), startWatch(t, s, model.RegistrationFilter{})
	awaitEvent := func(want string) {
		t.Helper()
		patiently(t, "the watch sends "+want, func() bool {
			events := w.eventsAfter(0)
			if slices.Contains(events, "ErrRecreated") {
				t.Fatalf("events = %q, want %q", events, want)
			}
			return slices.Contains(events, want)
		})
	}
	awaitEvent("SYNCED")

	if _, err := js.Conn().Request("$JS.API.STREAM.LEADER.STEPDOWN.REGISTRATION", nil, time.Minute); err != nil {
		t.Fatal(err)
	}
	patiently(t, "another server leads", func() bool { return c.info(t, js).Cluster.Leader != first.Cluster.Leader })
	t.Logf("the leaders' creation times are %s apart", first.Created.Sub(c.info(t, js).Created))
	if id := streamID(); id != firstID {
		t.Errorf("with another leader, the stream's id = %q, want %q", id, firstID)
	}
	for _, role := range []string{"a", "b", "c"} { // the watch compares its stream in between
		other.register("prod.http.web", "10.0.0.1", 80, role)
		awaitEvent("REGISTER web 10.0.0.1 80 " + role)
	}

	other.deleteStream()
	if _, err := js.CreateStream(t.Context(), first.Config); err != nil {
		t.Fatal(err)
	}
	if id := streamID(); id == firstID {
		t.Errorf("the recreated stream has kept the id %q", id)
	}
	patiently(t, "the watch ends", func() bool {
		events := w.eventsAfter(0)
		return slices.Contains(events, "ErrRecreated") || slices.Contains(events, "ErrNoStream")
	})
}
