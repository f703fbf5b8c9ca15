package server_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
	feedwire "github.com/muster-cloud/muster/registration"
	"github.com/muster-cloud/muster/server"
)

const feedToken = "sesame"

// withNATS gives each server that has data a port for NATS.
func withNATS(t *testing.T) func(*server.Options) {
	token := filepath.Join(t.TempDir(), "token")
	check(t, os.WriteFile(token, []byte(feedToken), 0o600))
	return func(o *server.Options) {
		o.Several.ElectionTimeout = 2 * time.Second // a busy machine must not cause an election
		if port, err := testport.Find(); !o.Several.VoteOnly {
			check(t, err)
			o.Feed = server.FeedOptions{Publish: "jetstream", Listen: "127.0.0.1:" + port, TokenFile: token}
		}
	}
}

// nats connects to one server. Like any client, it learns the others.
func (c *several) nats(name string, more ...nats.Option) jetstream.JetStream {
	c.t.Helper()
	conn, err := nats.Connect(c.all[name].o.Feed.Listen, append(more, nats.Token(feedToken), nats.MaxReconnects(-1), nats.Timeout(20*time.Second),
		nats.RetryOnFailedConnect(true), nats.ReconnectWait(100*time.Millisecond), nats.ReconnectBufSize(-1))...)
	check(c.t, err)
	c.t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Second))
	check(c.t, err)
	return js
}

// replicated waits until the feed has so many replicas, and each is current.
func (c *several) replicated(js jetstream.JetStream, n int) (stream jetstream.Stream) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint("the feed has ", n, " replicas"), func() bool {
		var err error
		if stream, err = js.Stream(context.Background(), feedwire.DefaultStream); err != nil {
			return false
		}
		return stream.CachedInfo().Config.Replicas == n
	})
	return stream
}

// stranger is another program that publishes to the feed.
type stranger struct {
	c  *several
	js jetstream.JetStream

	mu    sync.Mutex
	acked map[string]uint64 // sequences, by subject
}

func (c *several) stranger(name string) *stranger {
	return &stranger{c: c, js: c.nats(name), acked: map[string]uint64{}}
}

var lastPort atomic.Int64

// publish tries to publish a new entry, and reports whether it was acknowledged.
func (s *stranger) publish() bool {
	r := &model.Registration{Cluster: "other", Protocol: "tcp", Service: "db", Address: "192.0.2.9", Port: new(int(lastPort.Add(1))), Priority: 7}
	data, _ := feedwire.Encode(r)
	ack, err := s.js.Publish(context.Background(), feedwire.Subject(r), data)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.acked[feedwire.Subject(r)] = ack.Sequence
	}
	return err == nil
}

// goesOn waits until an entry is acknowledged.
func (s *stranger) goesOn() { s.c.t.Helper(); eventually(s.c.t, "the feed takes an entry", s.publish) }

// keepPublishing publishes until stop is called.
func (s *stranger) keepPublishing() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(40 * time.Millisecond) {
			s.publish()
		}
	})
	stop = func() { cancel(); running.Wait() }
	s.c.t.Cleanup(stop)
	return stop
}

// isListed waits until the API lists all acknowledged entries.
func (s *stranger) isListed() {
	s.c.t.Helper()
	eventually(s.c.t, "the API has the entries of the other publisher", func() bool {
		found, err := s.c.api.Registrations(context.Background(), model.RegistrationFilter{Cluster: "other"}, false)
		if err != nil || !found.Complete {
			return false
		}
		listed := 0
		for _, e := range found.Entries {
			r := &model.Registration{Cluster: e.Cluster, Protocol: e.Protocol, Service: e.Service, Address: e.Address, Port: e.Port}
			if s.acked[feedwire.Subject(r)] > 0 && e.Priority == 7 {
				listed++
			}
		}
		return listed == len(s.acked)
	})
}

// reader follows the feed as ccm does, by an ordered consumer.
type reader struct {
	mu   sync.Mutex
	seen map[string]uint64 // sequences, by subject
	errs []string
}

func (c *several) read(js jetstream.JetStream) *reader {
	r := &reader{seen: map[string]uint64{}}
	var reading jetstream.ConsumeContext
	eventually(c.t, "the feed can be read", func() bool {
		consumer, err := js.OrderedConsumer(context.Background(), feedwire.DefaultStream, jetstream.OrderedConsumerConfig{})
		if err == nil {
			reading, err = consumer.Consume(func(m jetstream.Msg) {
				meta, _ := m.Metadata()
				r.mu.Lock()
				defer r.mu.Unlock()
				r.seen[m.Subject()] = meta.Sequence.Stream
			}, jetstream.PullExpiry(2*time.Second), jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.errs = append(r.errs, time.Now().Format("15:04:05.000 ")+err.Error())
			}))
		}
		return err == nil
	})
	c.t.Cleanup(reading.Stop)
	return r
}

// hasAll waits until the reader has all acknowledged entries. If exact, each must have its first sequence.
func (r *reader) hasAll(s *stranger, exact bool) {
	s.c.t.Helper()
	var lacks []uint64
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(lacks) > 0 {
			slices.Sort(lacks)
			s.c.t.Logf("of %d acknowledged entries, the reader lacks %v; its errors: %q", len(s.acked), lacks, r.errs)
		}
	}()
	eventually(s.c.t, "a reader has all acknowledged entries", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		lacks = nil
		for subject, sequence := range s.acked {
			if r.seen[subject] == 0 || exact && r.seen[subject] != sequence {
				lacks = append(lacks, sequence)
			}
		}
		return len(lacks) == 0
	})
}

// feedDirs returns the directories of NATS in a data directory.
func (c *several) feedDirs(name string) string {
	first, _ := filepath.Glob(filepath.Join(c.dir(name), "nats"))
	later, _ := filepath.Glob(filepath.Join(c.dir(name), "servers", "nats", "*"))
	return strings.Join(append(first, later...), " ")
}
