package proxy

import (
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
)

// maxRateClients bounds the memory of a limiter. Further clients share one allowance.
const maxRateClients = 50_000

// limiter applies the rate limit of one route.
type limiter struct {
	mu     sync.Mutex
	rested map[netip.Addr]time.Time // when each client has its whole burst again
	swept  time.Time
}

type limiterKey struct {
	site, path string
	rate       routing.Rate
}

// takeTurn counts a request and returns 0, or returns how long the client has to wait.
func (l *limiter) takeTurn(client netip.Addr, rate routing.Rate) time.Duration {
	if client.Is6() { // one subscriber has a whole network
		client = netip.PrefixFrom(client, 64).Masked().Addr()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.swept) >= time.Second {
		maps.DeleteFunc(l.rested, func(_ netip.Addr, at time.Time) bool { return !at.After(now) })
		l.swept = now
	}
	if _, known := l.rested[client]; !known && len(l.rested) >= maxRateClients {
		client = netip.Addr{}
	}
	debt := max(l.rested[client].Sub(now), 0) + rate.Interval
	if wait := debt - time.Duration(rate.Burst)*rate.Interval; wait > 0 {
		return wait
	}
	l.rested[client] = now.Add(debt)
	return 0
}

func (x *exchange) checkRate(guard *routing.Route) bool {
	rate := guard.Rules.Rate
	if rate == nil {
		return true
	}
	limit := x.table.limiters[limiterKey{x.table.Site(x.host).Name, guard.Path, *rate}]
	if slices.Contains(x.counted, limit) { // in an earlier admission
		return true
	}
	x.counted = append(x.counted, limit)
	wait := limit.takeTurn(x.client, *rate)
	if wait > 0 {
		x.Header().Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
		x.writePage(http.StatusTooManyRequests)
	}
	return wait == 0
}
