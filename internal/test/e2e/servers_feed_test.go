package e2e_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/rowtest"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// builtInNATS connects to any server. A client that knows only one forgets the others when that one is cut off.
func (c *trio) builtInNATS() jetstream.JetStream {
	all := fmt.Sprintf("%s:4222,%s:4222,%s:4222", addressOf(0), addressOf(1), addressOf(2))
	conn, err := nats.Connect(all, nats.Token(natsToken), nats.SetCustomDialer(c), nats.MaxReconnects(-1),
		nats.ReconnectWait(200*time.Millisecond), nats.ReconnectBufSize(-1), nats.PingInterval(time.Second), nats.Timeout(3*time.Second))
	c.check(err)
	c.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Second))
	c.check(err)
	return js
}

// feedLeader waits until the stream has three current replicas, and returns the server that leads them.
func (c *trio) feedLeader(js jetstream.JetStream) (leader int) {
	c.t.Helper()
	until(c.t, "the feed has three current replicas", func() bool {
		stream, err := js.Stream(context.Background(), registration.DefaultStream)
		if err != nil {
			return false
		}
		group := stream.CachedInfo().Cluster
		if group == nil || group.Leader == "" || len(group.Replicas) != 2 {
			return false
		}
		leader = int(group.Leader[1] - '1')
		return !slices.ContainsFunc(group.Replicas, func(p *jetstream.PeerInfo) bool { return !p.Current || p.Offline || p.Active > 2*time.Second })
	})
	return leader
}

// publish publishes entries as another program would. The map has the acknowledged ones once the load has ended.
func (l *trioLoad) publish(js jetstream.JetStream) map[string]bool {
	acked := map[string]bool{}
	l.running.Go(func() {
		for port := 1; l.ctx.Err() == nil; port++ {
			time.Sleep(100 * time.Millisecond)
			r := &model.Registration{Cluster: "other", Protocol: "tcp", Service: "db", Address: "192.0.2.9", Port: &port, Priority: 1}
			data, _ := registration.Encode(r)
			if _, err := js.Publish(context.Background(), registration.Subject(r), data); err == nil {
				l.mu.Lock()
				acked[registration.Subject(r)], l.acks = true, append(l.acks, time.Now())
				l.mu.Unlock()
			}
		}
	})
	return acked
}

// TestServers_LoseTheFeed loses the server that leads the stream of the built-in NATS cluster again and again, while
// another program publishes and reads.
func TestServers_LoseTheFeed(t *testing.T) {
	const replicas = 3
	c := newTrio(t, "--nats-listen", "0.0.0.0:4222", "--nats-token-file", tokenFile(t))
	// A busy machine may need longer than the shortest time to live.
	c.deploy(replicas, replicas, fmt.Sprint(sized(300, 30), "s"))
	ctx, stop := context.WithCancel(t.Context())
	l, js := &trioLoad{trio: c, ctx: ctx}, c.builtInNATS()
	end := c.net.ending(stop, &l.running)
	var seen sync.Map
	l.readFeed(c.builtInNATS(), &seen, replicas)
	acked := l.publish(js)
	c.join(1)
	c.join(2)

	kinds := []string{"kill -9", "freeze", "cut inwards", "full disk", "cut", "cut outwards", hangingDisk, "kill -9"}
	gaps := map[string][]time.Duration{}
	for round, kind := range slices.Repeat(kinds, 3)[:sized(1, min(24, *lossLimit))] {
		registry := c.settle(3)
		l.longestGap(time.Now())
		lost, began := c.feedLeader(js), time.Now()
		heal := c.losses()[kind](lost)
		time.Sleep(time.Second) // for the acknowledgements that are under way
		l.longestGap(began)
		heal()
		c.feedLeader(js)
		gap := l.longestGap(began)
		gaps[kind], gaps["all"] = append(gaps[kind], gap), append(gaps["all"], gap)
		t.Logf("%d: %s of %s, while %s leads: no entry for %s", round+1, kind, serverName(lost), serverName(registry), gap.Round(time.Millisecond))
	}
	end()
	logGaps(t, gaps)

	var later sync.Map
	l.readFeed(js, &later, replicas+len(acked))
	for name, reader := range map[string]*sync.Map{"the first reader": &seen, "a new reader": &later} {
		until(t, name+" has all acknowledged entries", func() bool {
			for subject := range acked {
				if _, there := reader.Load(subject); !there {
					return false
				}
			}
			return true
		})
	}
	until(t, "the API has them too", func() bool {
		found, err := c.api.Registrations(t.Context(), model.RegistrationFilter{Cluster: "other"}, false)
		return err == nil && found.Complete && len(found.Entries) >= len(acked)
	})
	c.settle(3)
	c.equalRows()
	kept := 0
	rowtest.Each(t, rowtest.Open(t, c.data(0)), `SELECT object_id, status, reason FROM changes WHERE kind = 'REGISTRATION'`, func(row []any) {
		if kept++; !strings.EqualFold(fmt.Sprint(row[1]), string(model.EntryRegistered)) {
			t.Errorf("the log has %v", row)
		}
	})
	if n := l.withdrawals.Load(); n > 0 || kept < len(acked) {
		t.Errorf("%d entries have left the feed, and the log has %d of %d", n, kept, len(acked))
	}
}
