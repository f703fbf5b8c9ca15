package auth

import (
	"cmp"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/muster-cloud/muster/internal/sys/lru"
)

// ThrottleOptions contains the settings of a Throttle. The zero value works.
type ThrottleOptions struct {
	Burst int           // failures of an address before it must wait; default 10
	Every time.Duration // time after which another failure is permitted; default 6 s
	// Addresses is the maximum number of recorded addresses; default 4096. The least recently seen one is evicted.
	Addresses int
	Now       func() time.Time // default time.Now
}

// Throttle counts failed attempts per address: one IPv4 address or one IPv6 /64. It is safe for concurrent use, and its
// memory is bounded.
//
// It limits the failures in logs and in the audit; guessing a secret of 256 bits is hopeless anyway. Don't apply it to
// callers with a valid key, because others behind the same address could lock them out.
type Throttle struct {
	o ThrottleOptions

	mu    sync.Mutex // makes the look-up and the creation of a limiter one step
	known *lru.Cache[netip.Prefix, *rate.Limiter]
}

// NewThrottle returns a throttle without recorded failures.
func NewThrottle(o ThrottleOptions) *Throttle {
	o.Burst = cmp.Or(o.Burst, 10)
	o.Every = cmp.Or(o.Every, 6*time.Second)
	o.Addresses = cmp.Or(o.Addresses, 4096)
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Throttle{o: o, known: lru.New[netip.Prefix, *rate.Limiter](o.Addresses)}
}

// Wait returns how long an address must wait before its next failure is permitted, or 0. All invalid addresses count as
// one.
func (t *Throttle) Wait(address netip.Addr) time.Duration {
	limiter, isKnown := t.known.Get(network(address))
	if !isKnown {
		return 0
	}
	return t.untilAllowed(limiter, t.o.Now())
}

// Fail counts a failure. It returns 0 when the failure was permitted. Otherwise it returns how long the address must
// wait, and the failure should not be logged.
func (t *Throttle) Fail(address netip.Addr) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	limiter, isKnown := t.known.Get(network(address))
	if !isKnown {
		limiter = rate.NewLimiter(rate.Every(t.o.Every), t.o.Burst)
		t.known.Put(network(address), limiter, 1)
	}
	now := t.o.Now()
	if limiter.AllowN(now, 1) {
		return 0
	}
	return t.untilAllowed(limiter, now)
}

func (t *Throttle) untilAllowed(limiter *rate.Limiter, now time.Time) time.Duration {
	missing := 1 - limiter.TokensAt(now)
	if missing <= 0 {
		return 0
	}
	return max(time.Millisecond, time.Duration(missing*float64(t.o.Every)))
}

// network returns the prefix that counts as one address. For IPv6 it is a /64, because a single user has at least that
// many.
func network(address netip.Addr) netip.Prefix {
	address = address.Unmap().WithZone("")
	bits := address.BitLen()
	if address.Is6() {
		bits = 64
	}
	prefix, _ := address.Prefix(bits) // the zero Addr has the zero Prefix
	return prefix
}
