package sim

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// again is the pause before a failed call is retried.
	again = time.Second
	// cleanTimeout is the timeout for the clean-up.
	cleanTimeout = 5 * time.Minute
)

// load launches and replaces instances until ctx ends.
func (s *simulation) load(ctx context.Context) error {
	if !s.awaitNodes(ctx) {
		return nil
	}
	var next atomic.Int64 // number of the next request id
	total := int64(s.o.Nodes * s.o.Instances)
	began := time.Now()
	group, failed := errgroup.WithContext(ctx)
	for range s.o.Parallel {
		group.Go(func() error {
			for failed.Err() == nil {
				k := next.Add(1)
				if k > total || !s.awaitTurn(failed, began, k) {
					return nil
				}
				if err := s.launch(failed, k); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil || s.o.Churn == 0 {
		return err
	}
	next.Store(total)
	return s.churn(ctx, &next)
}

// awaitTurn waits until launch number k is due at the configured rate. It returns false if ctx ends first.
func (s *simulation) awaitTurn(ctx context.Context, began time.Time, k int64) bool {
	if s.o.Rate == 0 {
		return true
	}
	due := time.Duration(float64(k-1) / s.o.Rate * float64(time.Second))
	return delay.Sleep(ctx, due-time.Since(began))
}

// awaitNodes waits until all agents have registered. It returns false if ctx ends first.
func (s *simulation) awaitNodes(ctx context.Context) bool {
	for s.meter.registrations.Load() < int64(s.o.Nodes) {
		if !delay.Sleep(ctx, 50*time.Millisecond) {
			return false
		}
	}
	return true
}

// launch launches one instance on a simulated node. It retries until the request succeeds or fails permanently.
func (s *simulation) launch(ctx context.Context, k int64) error {
	input := model.LaunchInstanceInput{
		Type: model.Nano, Image: "minimal", Name: fmt.Sprintf("%s-%d", s.o.Prefix, k),
		RequestID: fmt.Sprintf("%s-%d", s.o.Prefix, k),
		Labels:    s.labels, NodeSelector: s.labels,
	}
	for {
		began := time.Now()
		_, err := s.api.LaunchInstance(ctx, input)
		s.meter.failed(ctx, err)
		switch {
		case err == nil:
			s.meter.launches.add(time.Since(began))
			return nil
		case ctx.Err() != nil:
			return nil
		case !passes(err):
			return err
		}
		if !delay.Sleep(ctx, again) {
			return nil
		}
	}
}

// passes reports whether a retry of the call can succeed.
func passes(err error) bool {
	switch model.CodeOf(err) {
	case model.Unavailable, model.NoCapacity, model.Limit:
		return true
	}
	return false
}

// churn replaces instances at the configured rate, or as fast as the server accepts it.
func (s *simulation) churn(ctx context.Context, next *atomic.Int64) error {
	ids := make(chan model.InstanceID)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		defer close(ids)
		ticker := time.NewTicker(time.Duration(float64(time.Second) / s.o.Churn))
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-ticker.C:
			}
			id := s.mirror.take()
			if id == "" {
				continue
			}
			select {
			case <-ctx.Done():
				return nil
			case ids <- id:
			}
		}
	})
	for range s.o.Parallel {
		group.Go(func() error {
			for id := range ids {
				s.terminate(ctx, id)
				if err := s.launch(ctx, next.Add(1)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}

// terminate terminates an instance, which may no longer exist.
func (s *simulation) terminate(ctx context.Context, id model.InstanceID) {
	for {
		_, err := s.api.TerminateInstance(ctx, id)
		switch {
		case err == nil:
			s.meter.terminations.Add(1)
			return
		case model.CodeOf(err) == model.NotFound:
			return
		}
		s.meter.failed(ctx, err)
		if !passes(err) || !delay.Sleep(ctx, again) {
			return
		}
	}
}

// empty terminates all instances of the simulation and waits until their nodes have confirmed it.
func (s *simulation) empty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cleanTimeout)
	defer cancel()
	group := new(errgroup.Group)
	group.SetLimit(s.o.Parallel)
	for i, err := range s.api.AllInstances(ctx, &model.InstanceFilter{Labels: s.labels}) {
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		if i.Status != model.Terminated {
			group.Go(func() error { s.terminate(ctx, i.ID); return nil })
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for {
		_, instances := s.mirror.counts()
		delete(instances, model.Lost) // its node was removed and cannot confirm
		if len(instances) == 0 {
			return nil
		}
		if !delay.Sleep(ctx, 100*time.Millisecond) {
			return model.Errorf(model.Unavailable,
				"instances are left after %s of cleaning up: %v; terminate them with muster instance terminate",
				cleanTimeout, instances)
		}
	}
}

// takeOut removes and forgets the simulated nodes after their agents have stopped.
func (s *simulation) takeOut(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cleanTimeout)
	defer cancel()
	group := new(errgroup.Group)
	group.SetLimit(s.o.Parallel)
	for n, err := range s.api.AllNodes(ctx, &model.NodeFilter{Labels: s.labels}) {
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		group.Go(func() error {
			if n.Status != model.Pruned {
				if _, err := s.api.RemoveNode(ctx, string(n.UID), model.WarnNodeInUse); err != nil {
					return err
				}
			}
			_, err := s.api.ForgetNode(ctx, string(n.UID))
			return err
		})
	}
	return group.Wait()
}
