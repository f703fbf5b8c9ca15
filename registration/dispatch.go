package registration

import (
	"context"
	"errors"
	"sync"
	"time"
)

// launchLocked starts all due jobs and returns the time until the next one. Jobs that only publish an entry share one
// batch, if the Publisher has batches.
func (k *Keeper) launchLocked(ctx context.Context, workers *sync.WaitGroup) time.Duration {
	jobs, next := k.takeDueLocked(time.Now())
	pub, batches := k.pub.(batchPublisher)
	batch := jobs[:0]
	for _, j := range jobs {
		if batches && j.data != nil && !j.probe && !j.onlyChecks() {
			batch = append(batch, j)
		} else {
			workers.Go(func() { k.finish(ctx, j, k.perform(ctx, j)) })
		}
	}
	if len(batch) > 0 {
		workers.Go(func() { k.publishBatch(ctx, pub, batch, workers) })
	}
	return next
}

// takeDueLocked returns the jobs that may start now, and the time until the next one. While the feed is down, only one
// message at a time probes it.
func (k *Keeper) takeDueLocked(now time.Time) (jobs []job, next time.Duration) {
	for {
		s := k.due.first()
		switch {
		case s == nil:
			return jobs, time.Hour
		case k.readingUntil.After(now):
			return jobs, k.readingUntil.Sub(now)
		case s.due.After(now):
			return jobs, s.due.Sub(now)
		case k.running >= k.opts.Parallel || !k.state.Up && k.running > 0:
			return jobs, time.Hour // the end of a job wakes Run
		case !k.state.Up && k.retry.After(now):
			return jobs, k.retry.Sub(now)
		}
		k.due.remove(s)
		j := s.job()
		if s.want != nil {
			j.data, _ = Encode(s.want) // without data, Publish reports the error
			s.digest = k.digest(j.data, ttlHeader(s.want))
		}
		if k.adoptLocked(s, now) {
			continue
		}
		s.busy = true
		k.running++
		j.probe = !k.state.Up
		j.urgent = j.probe && now.Sub(k.state.Since) < urgentFor
		jobs = append(jobs, j)
	}
}

// publishBatch does the jobs of a batch. They end together, so that the next batch can be as large. A job that was
// overtaken continues alone.
func (k *Keeper) publishBatch(ctx context.Context, pub batchPublisher, jobs []job, workers *sync.WaitGroup) {
	receipts := pub.publishAll(ctx, jobs)
	k.mu.Lock()
	defer k.mu.Unlock()
	for number, r := range receipts {
		if j := &jobs[number]; errors.Is(r.err, ErrOvertaken) {
			workers.Go(func() { k.finish(ctx, *j, k.look(ctx, *j, r.err)) })
		} else {
			k.finishLocked(ctx, *j, j.outcomeOfPublish(r.seq, r.err))
		}
	}
	k.poke()
}

func (k *Keeper) finish(ctx context.Context, j job, o outcome) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.finishLocked(ctx, j, o)
	k.poke()
}
