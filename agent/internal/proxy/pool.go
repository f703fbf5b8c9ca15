package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
)

const (
	// holdTime limits the wait of a request, and the time for which an outage makes requests wait.
	holdTime      = time.Minute
	maxHeldPerApp = 1000
	maxHeld       = 4000
	holdPoll      = 100 * time.Millisecond
	// maxSends keeps a request that crashes replicas from reaching all of them.
	maxSends = 3
	// streamGrace is the time for which streams to the last replica of an app continue after its withdrawal. Its node
	// waits for them, and so would its replacement and all held requests.
	streamGrace = 5 * time.Second
)

var (
	errNoReplica = errors.New("no replica accepts connections")
	errTooMany   = errors.New("too many requests wait for a replica")
	errStopped   = errors.New("the app is stopped")
)

// upstream is the protocol of a backend.
type upstream struct {
	http2 bool
	tls   *tls.Config // nil: none
}

// endpoint describes a backend.
type endpoint struct {
	name      string
	protocol  routing.Protocol
	serverTLS *tls.Config // only for a server
}

func (e endpoint) upstream() upstream {
	if e.protocol == routing.HTTPS { // no authority vouches for the address of a replica
		return upstream{tls: &tls.Config{InsecureSkipVerify: true}}
	}
	return upstream{http2: e.protocol == routing.H2C, tls: e.serverTLS}
}

// pool balances requests over the backends at one port of an app.
type pool struct {
	allHeld *atomic.Int32
	route   *routing.Route // one of those that lead here; guarded by Proxy.mu

	backends atomic.Pointer[[]*backend]
	stopped  atomic.Bool
	turn     atomic.Uint32
	held     atomic.Int32
	outage   atomic.Pointer[time.Time] // when a request first found no backend; nil: one has answered since
}

func newPool(allHeld *atomic.Int32) *pool {
	p := &pool{allHeld: allHeld}
	p.backends.Store(new([]*backend))
	return p
}

// setBackends replaces the backends, given by address. Requests to withdrawn ones continue.
func (p *pool) setBackends(wanted map[string]endpoint) {
	var next []*backend
	added := maps.Clone(wanted)
	for _, b := range *p.backends.Load() {
		if e := wanted[b.address]; e.name == b.name && e.protocol == b.protocol {
			next = append(next, b)
			delete(added, b.address)
			continue
		}
		b.closeIdleConns()
		if len(wanted) == 0 {
			time.AfterFunc(streamGrace, b.endStreams)
			time.AfterFunc(streamGrace, func() { p.endBlockingRequests(b) })
		}
	}
	for address, e := range added {
		next = append(next, newBackend(address, e))
		p.outage.Store(nil)
	}
	p.backends.Store(&next)
}

// endBlockingRequests closes the connections to the withdrawn last backend once it has stopped listening and requests
// are held. Its program would otherwise wait for a long upload until it is killed, and so delay its replacement.
func (p *pool) endBlockingRequests(b *backend) {
	conns := b.listConns()
	if len(conns) == 0 || len(*p.backends.Load()) > 0 || p.stopped.Load() {
		return
	}
	if p.held.Load() > 0 {
		if probe, err := b.dial(context.Background()); err == nil {
			_ = probe.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			for _, conn := range conns {
				_ = conn.Close()
			}
		}
	}
	time.AfterFunc(probePause, func() { p.endBlockingRequests(b) })
}

// pickBackend returns the backend with the fewest unanswered requests, or nil. Those in tried are the last choice.
func (p *pool) pickBackend(tried []*backend) (best *backend) {
	all := *p.backends.Load()
	first := p.turn.Add(1)
	for i := range uint32(len(all)) {
		switch b := all[(first+i)%uint32(len(all))]; {
		case b.leftOut.Load():
			b.scheduleProbe(probePause)
		case best == nil, slices.Contains(tried, best),
			b.pending.Load() < best.pending.Load() && !slices.Contains(tried, b):
			best = b
		}
	}
	return best
}

// awaitBackend holds a request until there is a backend.
func (p *pool) awaitBackend(ctx context.Context, began time.Time) error {
	own := p.held.Add(1)
	defer p.held.Add(-1)
	all := p.allHeld.Add(1)
	defer p.allHeld.Add(-1)
	if own > maxHeldPerApp || all > maxHeld {
		return errTooMany
	}
	p.outage.CompareAndSwap(nil, new(time.Now()))
	for tick := time.Tick(holdPoll); !p.stopped.Load(); {
		if p.pickBackend(nil) != nil {
			return nil
		}
		// Each request waits for one probe, because the outage may just have ended.
		outage := p.outage.Load()
		isOver := outage != nil && time.Since(*outage) >= holdTime && time.Since(began) > probePause+holdPoll
		if isOver || time.Since(began) >= holdTime {
			return errNoReplica
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick:
		}
	}
	return errStopped
}

// findBackend returns a backend of the request's pool. If there is none, it holds the request. It returns errWaited
// after that, and if the table has changed.
func (x *exchange) findBackend(p *pool) (*backend, error) {
	b := x.stickyBackend(p, x.tried)
	if b == nil {
		b = p.pickBackend(x.tried)
	}
	// The table is compared after the choice, because a restriction arrives before the backend that relies on it.
	if x.isTableOutdated() {
		return nil, errWaited
	}
	if b != nil {
		return b, nil
	}
	err := p.awaitBackend(x.request.Context(), x.began)
	isReplaced := errors.Is(err, errStopped) && x.isTableOutdated() // as for another port, protocol or server
	if err == nil || isReplaced {
		return nil, errWaited
	}
	return nil, err
}

// sendToPool sends the request to a backend of its route. If that fails and another attempt is safe, it returns
// errWaited.
func (x *exchange) sendToPool(r *http.Request) (*http.Response, error) {
	p := x.table.poolOf(x.route)
	b, err := x.findBackend(p)
	x.backend = b
	if err != nil {
		return nil, err
	}
	r.URL.Scheme = b.scheme
	r.URL.Host = b.address
	response, err := x.sendToBackend(r)
	switch {
	case err == nil:
		p.outage.Store(nil)
		return response, nil
	case r.Context().Err() != nil, time.Since(x.began) > holdTime, x.body.touched.Load():
		return nil, err
	case errors.Is(err, errUnreachable):
		return nil, errWaited
	case isRepeatable(r) && len(x.tried)+1 < maxSends:
		x.tried = append(x.tried, b)
		return nil, errWaited
	}
	return nil, err
}

func isRepeatable(r *http.Request) bool {
	return r.Body == nil &&
		(r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions)
}

// buffers is the pool of buffers for copying responses.
type buffers struct{ pool sync.Pool }

type buffer = [32 << 10]byte

func (b *buffers) Get() []byte {
	if found, ok := b.pool.Get().(*buffer); ok {
		return found[:]
	}
	return new(buffer)[:]
}

func (b *buffers) Put(used []byte) { b.pool.Put((*buffer)(used)) }
