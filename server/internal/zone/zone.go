// Package zone answers clients outside of the cluster for the names of the directory and of the discovery feed. It
// forwards nothing, and does not know who asks.
package zone

import (
	"context"
	"sync"

	"github.com/miekg/dns"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/nameserver"
	"github.com/muster-cloud/muster/model"
)

// Zone has the names. Its methods are safe for concurrent use.
type Zone struct {
	feed       feedNames
	needed     chan struct{} // closed by the first Await
	markNeeded func()
	ready      chan struct{} // closed by the first update

	mu        sync.RWMutex
	directory directory.Directory
	loaded    bool
}

// New returns a zone, which refuses queries until its first update. entries returns those of the discovery feed.
func New(entries func() []*model.Entry) *Zone {
	z := &Zone{feed: feedNames{entries: entries}, needed: make(chan struct{}), ready: make(chan struct{})}
	z.markNeeded = sync.OnceFunc(func() { close(z.needed) })
	return z
}

// Needed returns a channel that the first call of Await closes.
func (z *Zone) Needed() <-chan struct{} { return z.needed }

// Await waits until the zone has had an update, or ctx ends.
func (z *Zone) Await(ctx context.Context) {
	z.markNeeded()
	select {
	case <-z.ready:
	case <-ctx.Done():
	}
}

// Apply updates the directory.
func (z *Zone) Apply(u *directory.Update) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.directory.Apply(u)
	if !z.loaded {
		z.loaded = true
		close(z.ready)
	}
}

// Answer returns the reply to a query with one question, or nil if the query is to be refused.
func (z *Zone) Answer(query *dns.Msg) *dns.Msg {
	z.mu.RLock()
	defer z.mu.RUnlock()
	q := query.Question[0]
	if !z.loaded || q.Qclass != dns.ClassINET {
		return nil
	}
	reply := nameserver.Answer(&z.directory, nil, query)
	switch name := dns.CanonicalName(q.Name); {
	case reply != nil && reply.Rcode == dns.RcodeSuccess:
		return reply
	case dns.IsSubDomain(feedDomain, name):
		return z.feed.answer(query, name)
	case dns.IsSubDomain(domain, name):
		return nameserver.Reply(query, name == domain, nil)
	}
	return reply
}
