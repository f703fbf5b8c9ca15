package feedcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"
)

// askAtOnce is the number of consumers that are asked at a time. NATS waits 0.5 s before it says that one is offline.
const askAtOnce = 128

// lasting is the idle time beyond which a consumer on disk counts as durable, though it has no durable name.
const lasting = time.Minute

// stream describes a stream to copy.
type stream struct {
	name      string
	consumers []server.SnapshotConsumerState // the durable ones; clients create the others again
	offline   []string                       // consumers whose servers are all away
	silent    []string                       // consumers that give no answer for another reason
}

// survey returns all streams of a layout, if each answers. It does not ask the consumers that an earlier survey has
// found offline or silent.
func (s *session) survey(ctx context.Context, earlier []stream) (all []stream, err error) {
	listing, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	names, err := collect(s.js.StreamNames(listing))
	for _, name := range names {
		one := stream{name: name}
		if k := slices.IndexFunc(earlier, func(s stream) bool { return s.name == name }); k >= 0 {
			one.offline = slices.Concat(earlier[k].offline, earlier[k].silent)
		}
		if err := s.surveyStream(ctx, &one); err != nil {
			return nil, fmt.Errorf("the stream %s: %w", name, err)
		}
		all = append(all, one)
	}
	return all, err
}

func (s *session) surveyStream(ctx context.Context, one *stream) error {
	listing, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	handle, err := s.js.Stream(listing, one.name)
	if err != nil {
		return err
	}
	if group := handle.CachedInfo().Cluster; group != nil && group.Leader == "" {
		return errors.New("it has no leader")
	}
	names, err := collect(handle.ConsumerNames(listing))
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(one.offline, name) })
	var mu sync.Mutex
	var asking errgroup.Group
	asking.SetLimit(askAtOnce)
	for _, name := range names {
		asking.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, askTimeout)
			defer cancel()
			var found server.JSApiConsumerInfoResponse
			err := s.call(ctx, fmt.Sprintf(server.JSApiConsumerInfoT, one.name, name), nil, &found)
			mu.Lock()
			defer mu.Unlock()
			one.note(name, found.ConsumerInfo, err)
			return nil
		})
	}
	return errors.Join(err, asking.Wait(), context.Cause(ctx))
}

// note records the answer of a consumer.
func (s *stream) note(name string, info *server.ConsumerInfo, err error) {
	switch {
	case server.IsNatsErr(err, server.JSConsumerNotFoundErr):
	case server.IsNatsErr(err, server.JSConsumerOfflineErr):
		s.offline = append(s.offline, name)
	case err != nil || info.Cluster != nil && info.Cluster.Leader == "":
		s.silent = append(s.silent, name)
	case info.Config.Durable != "" || !info.Config.MemoryStorage && info.Config.InactiveThreshold > lasting:
		s.consumers = append(s.consumers, movedConsumer(info))
	}
}

// movedConsumer returns a consumer that has the replicas of its stream. NATS does not say which messages are
// unacknowledged, so it gets all from the first of them again.
func movedConsumer(info *server.ConsumerInfo) server.SnapshotConsumerState {
	info.Config.Name, info.Config.Replicas = info.Name, 0
	pair := func(at server.SequenceInfo) server.SequencePair {
		return server.SequencePair{Consumer: at.Consumer, Stream: at.Stream}
	}
	state := &server.ConsumerState{Delivered: pair(info.Delivered), AckFloor: pair(info.AckFloor)}
	if info.NumAckPending > 0 {
		state.Delivered = state.AckFloor
	}
	return server.SnapshotConsumerState{ConsumerConfig: info.Config, ConsumerState: state}
}

// unanswered returns an error if a consumer is silent. It also does if one is offline, unless hosts were removed.
func unanswered(all []stream, removed bool) error {
	for _, s := range all {
		names := s.silent
		if !removed {
			names = slices.Concat(names, s.offline)
		}
		if len(names) > 0 {
			return fmt.Errorf("the consumer %s of the stream %s does not answer", names[0], s.name)
		}
	}
	return nil
}

func collect(list jetstream.StreamNameLister) (names []string, err error) {
	for name := range list.Name() {
		names = append(names, name)
	}
	return names, list.Err()
}

// Streams returns the names of the streams of a single server that has a port for clients.
func (h *Host) Streams() (names []string) {
	if single, _ := h.state(); single != nil {
		for name := range lastSequences(single.Running()) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
