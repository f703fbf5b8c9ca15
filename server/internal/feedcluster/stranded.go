package feedcluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/sys/delay"
)

// createRequests matches the requests of clients for consumers that have a name.
const createRequests = "$JS.API.CONSUMER.CREATE.*.>"

// freeStranded deletes stranded consumers whenever a host is away, until the Mover ends.
//
// NATS can assign a new consumer to a host that has just stopped. The client gets no answer and retries with the same
// name, which stays assigned to that host. Once the consumer is deleted, the next attempt gets another host.
func (m *Mover) freeStranded() {
	for delay.Sleep(m.life, broadcastEvery) {
		if current := m.currentPlan().Current; m.lacksHost(current) {
			if err := m.watchCreations(current); err != nil {
				m.host.o.Logger.Debug("stranded consumers cannot be found", "err", err)
			}
		}
	}
}

// lacksHost reports whether a layout is the current one, and some but not all of its hosts are away.
func (m *Mover) lacksHost(l layout) bool {
	away := len(m.away(l.Hosts))
	return l.ID == m.currentPlan().Current.ID && away > 0 && away < len(l.Hosts)
}

// watchCreations checks each consumer that a client requests, for as long as a layout lacks a host. It leaves out
// consumers that are durable or on disk, because they resume when their host returns.
func (m *Mover) watchCreations(l layout) error {
	requests := make(chan *nats.Msg, askAtOnce) // a request that is dropped here is repeated by its client
	s, err := open(m.life, Target{m.host, l}, func(s *session, _ context.Context) error {
		s.conn.SetErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
		_, err := s.conn.ChanSubscribe(createRequests, requests)
		return err
	})
	if err != nil {
		return err
	}
	defer s.close()
	ctx, cancel := context.WithCancel(m.life)
	var checks errgroup.Group
	checks.SetLimit(askAtOnce)
	for delay.Sleep(ctx, broadcastEvery) && m.lacksHost(l) && !s.conn.IsClosed() {
		for range len(requests) {
			var r server.CreateConsumerRequest
			err := json.Unmarshal((<-requests).Data, &r)
			if err != nil || r.Config.Name == "" || r.Config.Durable != "" || !r.Config.MemoryStorage {
				continue
			}
			checks.TryGo(func() error {
				m.free(ctx, s, r.Stream, r.Config.Name)
				return nil
			})
		}
	}
	cancel()
	return checks.Wait()
}

// free deletes a consumer if it does not answer although its stream does.
func (m *Mover) free(ctx context.Context, s *session, stream, name string) {
	ask := func(subject string) error {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		return s.call(ctx, subject, nil, nil)
	}
	if !delay.Sleep(ctx, askTimeout) { // time to create it
		return
	}
	if ask(fmt.Sprintf(server.JSApiStreamInfoT, stream)) != nil {
		return
	}
	err := ask(fmt.Sprintf(server.JSApiConsumerInfoT, stream, name))
	if !server.IsNatsErr(err, server.JSConsumerOfflineErr) && !errors.Is(err, context.DeadlineExceeded) {
		return
	}
	m.host.o.Logger.Info("deleting a consumer whose server is away, so that its client can create it again",
		"stream", stream, "consumer", name)
	_ = ask(fmt.Sprintf(server.JSApiConsumerDeleteT, stream, name)) // only its host would answer
}
