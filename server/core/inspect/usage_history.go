package inspect

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/series"
)

// usageHistories has the usage of the last day. It is only in memory, and a restart of the server loses it.
type usageHistories struct {
	mu      sync.Mutex
	of      map[string]*series.Series // by the uid of a node, or the id of an instance or an owner
	sampled chan struct{}             // closed after the next sample
}

// sampleUsage adds what the agents last reported to the histories, at each step until ctx ends.
func (r *Area) sampleUsage(ctx context.Context) error {
	for delay.Sleep(ctx, time.Until(time.Now().Truncate(series.Step).Add(series.Step*11/10))) {
		r.sample()
	}
	return nil
}

func (r *Area) sample() {
	v, now, samples := r.View(), r.Opts.Now(), map[string]model.Usage{}
	for node := range v.LiveNodes() {
		u := r.heartbeats.UsageOf(node.UID)
		if u == nil {
			continue
		}
		samples[string(node.UID)] = u.Node
		if len(u.Machines) == 0 {
			continue
		}
		for instance := range v.InstancesOn(node.UID) {
			used, ok := u.Machines[instance.Machine]
			if !ok || !instance.Reserved {
				continue
			}
			samples[string(instance.ID)] = used
			if service := base.ReplicaIn(v, instance); service != nil {
				sum := samples[string(service.Owner())]
				sum.CPUPercent, sum.MemoryMB = sum.CPUPercent+used.CPUPercent, sum.MemoryMB+used.MemoryMB
				samples[string(service.Owner())] = sum
			}
		}
	}
	histories := &r.histories
	histories.mu.Lock()
	defer histories.mu.Unlock()
	for id := range histories.of {
		if _, sampled := samples[id]; !sampled && !hasUsage(v, id) {
			delete(histories.of, id)
		}
	}
	for id, u := range samples {
		if histories.of[id] == nil {
			histories.of[id] = &series.Series{}
		}
		histories.of[id].Add(now, u.CPUPercent, u.MemoryMB)
	}
	close(histories.sampled)
	histories.sampled = make(chan struct{})
}

// hasUsage reports whether the object of a history still exists.
func hasUsage(v View, id string) bool {
	return v.AnyInstance(model.InstanceID(id)) != nil || v.Owner(model.OwnerID(id)) != nil ||
		v.NodeByUID(model.NodeUID(id)) != nil
}

// UsageHistory returns the usage of a node, an instance or an owner in the span before now. For a service it returns
// that of its instance. NOT_FOUND: there is no such object.
func (r *Area) UsageHistory(ctx context.Context, given string, span time.Duration) (*model.UsageHistory, error) {
	history, _, err := r.usageHistory(ctx, given, span)
	return history, err
}

// FollowUsage calls yield with the result of UsageHistory now and after each sample.
func (r *Area) FollowUsage(
	ctx context.Context, given string, span time.Duration, yield func(*model.UsageHistory) error,
) error {
	for {
		history, sampled, err := r.usageHistory(ctx, given, span)
		if err == nil {
			err = yield(history)
		}
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-sampled:
		}
	}
}

func (r *Area) usageHistory(
	ctx context.Context, given string, span time.Duration,
) (*model.UsageHistory, <-chan struct{}, error) {
	if span <= 0 || span > series.Longest {
		return nil, nil, model.InvalidField("span", "%s is not between 1s and %s", span, series.Longest)
	}
	if err := model.CheckID("id", given); err != nil {
		return nil, nil, err
	}
	v := r.ViewFor(ctx)
	id, err := base.ResolveLoggedID(v, given)
	if err != nil {
		return nil, nil, err
	}
	if service := v.Service(model.ServiceID(id)); service != nil {
		if err := base.RequireInstance(service, "measure its usage"); err != nil {
			return nil, nil, err
		}
		id = string(service.InstanceID)
	}
	if v.Instance(model.InstanceID(id)) == nil && v.Owner(model.OwnerID(id)) == nil && v.LiveNode(id) == nil {
		return nil, nil, model.Errorf(model.NotFound, "there is no node, instance, service or app %q", given)
	}
	until := r.Opts.Now()
	now := until
	if r.past != nil {
		r = r.past.Present
		now = r.Opts.Now()
	}
	r.histories.mu.Lock()
	defer r.histories.mu.Unlock()
	return r.histories.of[id].Read(until.Add(-span), until, now), r.histories.sampled, nil
}
