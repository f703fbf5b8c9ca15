package feedcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// stepTimeout limits each wait of a move. Copying takes as long as it makes progress.
const stepTimeout = 30 * time.Second

// consumerPatience is the time after which a move continues without the consumers that do not answer. It outlasts
// an election.
const consumerPatience = 15 * time.Second

var errTooSlow = fmt.Errorf("it took more than %s", stepTimeout)

// move copies the streams to a new layout, and makes that the current one. The caller holds m.moving.
func (m *Mover) move(ctx context.Context, to []quorum.Peer) (err error) {
	current, next, began := m.currentPlan().Current, newLayout(to), time.Now()
	log := m.host.o.Logger
	m.note(progress{to: to, running: true, failure: m.progressTo(to).failure})
	defer func() { m.note(progress{to: to, failure: err}) }()
	if err := m.fill(ctx, current, next); err != nil {
		if m.setPlan(current, layout{}, false); ctx.Err() == nil {
			log.Warn("the discovery feed could not move", "to", names(to), "err", err)
		}
		return err
	}
	// After an error the database may have either layout. Clients wait until this leader or the next one knows.
	for err := save(m.life, m.store, next); err != nil; err = save(m.life, m.store, next) {
		if !delay.Sleep(m.life, broadcastEvery) {
			return err
		}
	}
	m.setPlan(next, layout{}, false)
	log.Info("the discovery feed has moved", "to", names(to), "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// fill starts the next layout, and gives it all that the current one has. It leaves the clients disconnected.
func (m *Mover) fill(ctx context.Context, current, next layout) error {
	m.setPlan(current, next, false)
	var to *session
	err := m.retry(ctx, next.Hosts, func(ctx context.Context) (err error) {
		to, err = open(ctx, Target{m.host, next}, (*session).probe)
		return err
	})
	if err != nil {
		return fmt.Errorf("start its NATS servers: %w", err)
	}
	defer to.close()
	hosts := among(current.Hosts, m.group.Peers())
	if current.survives(hosts) {
		return m.copyStreams(ctx, current, next, to)
	}
	if current.ID != "" {
		m.host.o.Logger.Warn("a majority of the servers that stored the discovery feed was removed, so its entries "+
			"are published again from the database", "left", names(hosts))
	}
	return m.refill(ctx, to.Target)
}

// copyStreams disconnects the clients, and returns once all replicas in the next layout have all messages.
func (m *Mover) copyStreams(ctx context.Context, current, next layout, to *session) error {
	hosts, began := among(current.Hosts, m.group.Peers()), time.Now()
	var from *session
	var streams []stream
	// Clients stay connected until the streams are known to answer.
	err := m.retry(ctx, hosts, func(ctx context.Context) (err error) {
		from, err = open(ctx, Target{m.host, current}, func(s *session, ctx context.Context) (err error) {
			if streams, err = s.survey(ctx, nil); err != nil || time.Since(began) > consumerPatience {
				return err
			}
			return unanswered(streams, len(hosts) < len(current.Hosts))
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("read it on %s: %w", names(hosts), err)
	}
	defer from.close()
	m.setPlan(current, next, true)
	if err := m.awaitStep(ctx, hosts, nil); err != nil {
		return fmt.Errorf("disconnect its clients: %w", err)
	}
	if streams, err = from.survey(ctx, streams); err == nil {
		err = unanswered(streams, true)
	}
	if err != nil {
		return fmt.Errorf("read it on %s: %w", names(hosts), err)
	}
	for _, one := range streams {
		if err := m.copyStream(ctx, one, from, to); err != nil {
			return fmt.Errorf("copy the stream %s: %w", one.name, err)
		}
		if len(one.offline) > 0 {
			m.host.o.Logger.Info("consumers that do not answer are left behind, because their server was lost",
				"stream", one.name, "consumers", one.offline)
		}
	}
	return nil
}

func (m *Mover) copyStream(ctx context.Context, one stream, from, to *session) error {
	if err := os.MkdirAll(m.host.o.Dir, 0o700); err != nil {
		return err
	}
	spool, err := os.CreateTemp(m.host.o.Dir, "snapshot-")
	if err != nil {
		return err
	}
	defer spool.Close()
	if err := os.Remove(spool.Name()); err != nil {
		return err
	}
	request, err := from.snapshot(ctx, one.name, spool)
	if err != nil {
		return err
	}
	if _, err := spool.Seek(0, io.SeekStart); err != nil {
		return err
	}
	last, err := to.restore(ctx, request, spool, one.consumers)
	if err != nil {
		return err
	}
	for before := uint64(0); ; { // as long as the replicas catch up
		var sum uint64
		err := m.awaitStep(ctx, to.layout.Hosts, func(all []report) bool {
			complete := 0
			sum = 0
			for _, r := range all {
				has, there := r.Copied[one.name]
				if sum += has; there && has >= last {
					complete++
				}
			}
			return complete >= to.Replicas()
		})
		if !errors.Is(err, errTooSlow) || sum <= before {
			return err
		}
		before = sum
	}
}

func (m *Mover) awaitStep(ctx context.Context, hosts []quorum.Peer, holds func([]report) bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, errTooSlow)
	defer cancel()
	return m.await(ctx, hosts, holds)
}

// retry calls try until it succeeds, for as long as some servers answer, and at most for stepTimeout.
func (m *Mover) retry(ctx context.Context, hosts []quorum.Peer, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, errTooSlow)
	defer cancel()
	for {
		if err := m.await(ctx, hosts, nil); err != nil {
			return err
		}
		err := try(ctx)
		if err == nil {
			return nil
		}
		if !delay.Sleep(ctx, 4*retryPause) {
			return errors.Join(err, m.problems(hosts))
		}
	}
}
