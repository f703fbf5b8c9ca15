package discovery

import (
	"context"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
)

// longestEntryWait is the time after which a mutation succeeds, although lookups do not show it yet.
const longestEntryWait = time.Second

// progress is the revision up to which the entries follow the services. The zero value is ready to use.
type progress struct {
	mu       sync.Mutex
	revision int64
	advanced chan struct{} // nil while nobody waits
}

func (p *progress) advance(revision int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.revision = max(p.revision, revision)
	if p.advanced != nil {
		close(p.advanced)
		p.advanced = nil
	}
}

// pending returns a channel that the next advance closes, or nil if the revision has been reached.
func (p *progress) pending(revision int64) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.revision >= revision {
		return nil
	}
	if p.advanced == nil {
		p.advanced = make(chan struct{})
	}
	return p.advanced
}

// coveredRevision returns the last revision whose services a pass evaluates. The view may be ahead of its changes.
func coveredRevision(v View, work dueServices) (revision int64) {
	if work.All {
		return v.Head().Revision
	}
	for _, change := range work.Changes {
		revision = max(revision, change.Revision)
	}
	return revision
}

// AwaitEntries waits until lookups show what a mutation has done to external services, which may be nil. before is the
// state before that mutation. Services that it has not changed cause no wait.
func (r *Area) AwaitEntries(ctx context.Context, before View, services ...*model.Service) {
	var revision int64
	for _, service := range services {
		isChanged := service != nil && service.External != nil && service.Revision > before.Head().Revision
		if isChanged && (r.View().HasEntries(service.ID) || isDueForEntries(r.View(), service)) {
			revision = max(revision, service.Revision)
		}
	}
	if revision == 0 {
		return
	}
	controller.Wake(r.awaited)
	ctx, cancel := context.WithTimeout(ctx, longestEntryWait)
	defer cancel()
	for advanced := r.covered.pending(revision); advanced != nil; advanced = r.covered.pending(revision) {
		select {
		case <-ctx.Done():
			return
		case <-advanced:
		}
	}
}

// WriteDueEntries publishes a service in the commit that has made it healthy, unless the service must first stay healthy
// for a while. A caller that waits for these entries then waits for one commit instead of two.
//
// The policy of Run belongs to another goroutine, so a new policy decides. It assumes that the service has only just
// become healthy, so it never publishes earlier than Run would. Run publishes whatever is left out here.
func (r *Area) WriteDueEntries(v View, w *Writes, id model.ServiceID) {
	service := v.Service(id)
	if service == nil || v.HasEntries(id) || !isDueForEntries(v, service) {
		return
	}
	policy := newPublishPolicy()
	if len(r.evaluateService(v, policy, service).entries) == 0 {
		return // before outdatedEntries, which may evaluate thousands of silent services with the same name
	}
	r.writeEntries(v, w, r.outdatedEntries(v, policy, dueServices{Keys: map[model.ServiceID]bool{id: true}}))
}

func isDueForEntries(v View, service *model.Service) bool {
	return wantsEntries(service) && WhyUnstable(v, service) == ""
}
