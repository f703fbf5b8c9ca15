package registry

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Feed publishes the entries of this cluster. Keep must not block.
type Feed interface {
	// Keep replaces the set of published entries. Entries that are no longer in it are deleted from the feed at once.
	Keep(entries []FeedEntry)
	// Verify compares the feed with the entries that should be there. With repair, it corrects the differences.
	Verify(ctx context.Context, repair bool) ([]model.FeedFinding, error)
	// CheckTTL refuses a time to live that is longer than the feed retains messages. The error names the field.
	CheckTTL(field string, ttl *time.Duration) error
	// Flaw returns a problem of a feed that can be reached, and since when it exists. The reason is empty when there is
	// none.
	Flaw() (reason string, since time.Time)
}

// FeedUpdater is a Feed that accepts differences. Any other Feed gets all entries after each change.
type FeedUpdater interface {
	Feed
	// Update changes the set of published entries. It publishes new and changed entries, and deletes the removed ones
	// at once. It is called only after Keep, and must not block.
	Update(changed []FeedEntry, removed []*model.Registration)
}

// FeedEntry is an entry of this cluster that is to be published.
type FeedEntry struct {
	*model.Registration
	// Refresh permits refreshing the entry: its node has sent a heartbeat since the server started, or the brake holds.
	Refresh bool
}

// Foreign is a change of an entry that another publisher wrote into the feed.
type Foreign struct {
	Subject string
	Entry   *model.Registration // nil: the entry is gone
	Origin  string
	Reason  string // why the entry is gone
}

// feedState records whether the feed can be reached. It is not part of the state.
type feedState struct {
	mu       sync.Mutex
	complete bool
	asOf     time.Time
	reason   string
	since    time.Time
}

// FeedSynced records that all entries of other publishers are known up to now.
func (r *Registry) FeedSynced() {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	r.feed.complete, r.feed.asOf, r.feed.reason = true, r.opts.Now(), ""
}

// FeedLost records that the feed cannot be reached, and why.
func (r *Registry) FeedLost(reason string) {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	if r.feed.complete || r.feed.since.IsZero() {
		r.feed.since, r.feed.asOf = r.opts.Now(), r.opts.Now()
	}
	r.feed.complete, r.feed.reason = false, reason
}

func (f *feedState) status(now time.Time) (complete bool, asOf time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.complete {
		return true, now
	}
	return false, f.asOf
}

// feedPatience is the minimum time without the feed that becomes a condition. Short interruptions are normal at a start
// and while a NATS server restarts.
const feedPatience = 5 * time.Second

// lost returns why the feed has been unreachable for at least feedPatience, and since when. The reason is empty
// otherwise.
func (f *feedState) lost(now time.Time) (reason string, since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.since) < feedPatience {
		return "", f.since
	}
	return f.reason, f.since
}

// TakeForeign stores entries of other publishers in one commit. A refresh that changes nothing causes no change.
func (r *Registry) TakeForeign(ctx context.Context, news []Foreign) error {
	return r.system(ctx, func(v View, w *Writes) error {
		for _, n := range news {
			r.takeForeign(v, w, n)
		}
		return nil
	})
}

func (r *Registry) takeForeign(v View, w *Writes, n Foreign) {
	key := model.ForeignEntryKey(n.Subject)
	before := v.Entry(key)
	if n.Entry == nil {
		if before != nil {
			w.ForgetEntry(before.Clone(), n.Reason)
		}
		return
	}
	if before != nil && sameRegistration(&before.Registration, n.Entry) && before.Origin == n.Origin {
		return
	}
	w.Entry(&model.Entry{
		Key: key, Registration: *n.Entry, Origin: n.Origin, Subject: n.Subject, Owners: []string{},
		Status: model.EntryRegistered, RegisteredAt: state.Stamp(r.opts.Now()),
	}, "registered by others")
}

// ForeignSubjects returns the sorted subjects of all entries of other publishers. A resync compares them with the feed.
func (r *Registry) ForeignSubjects() []string {
	var subjects []string
	for e := range r.View().Entries() {
		if !e.Own {
			subjects = append(subjects, e.Subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

func sameRegistration(a, b *model.Registration) bool {
	return a.Cluster == b.Cluster && a.Protocol == b.Protocol && a.Service == b.Service && a.Address == b.Address &&
		equalPointees(a.Port, b.Port) && a.Priority == b.Priority &&
		len(a.Annotations) == len(b.Annotations) && a.Annotations.Matches(b.Annotations) &&
		(a.TTL == b.TTL || a.TTL != nil && b.TTL != nil && *a.TTL == *b.TTL)
}

// VerifyFeed compares the discovery feed with the entries that this cluster should have there. With repair, it corrects
// the differences. CONFLICT: this server publishes nothing.
func (r *Registry) VerifyFeed(ctx context.Context, repair bool) ([]model.FeedFinding, error) {
	if r.Feed == nil {
		return nil, model.Errorf(model.Conflict, "this server publishes nothing")
	}
	return r.Feed.Verify(ctx, repair)
}
