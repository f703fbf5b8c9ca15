package outage

import (
	"hash/fnv"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
)

const (
	// slowAfter is the time after which a request without a response counts as failed, until it gets one.
	slowAfter = 2 * time.Second
	// maxExcess limits the number of visits that it takes to outweigh earlier ones.
	maxExcess = 20
	// knownPages is the size of the table of pages that have worked.
	knownPages = 128
	// brokenPages of these must have failed within brokenTime to count although the front page works.
	brokenPages = 3
	brokenTime  = 2 * time.Minute
	// longPollMemory is the time for which a front page that was answered late counts as a long poll.
	longPollMemory = time.Hour
)

// visits sums up what the visitors of a route have got.
type visits struct {
	suspect  bool
	failedAt time.Time
	excess   int   // of failed over served visits, since the route became suspect
	front    Front // as the last served visitor would request it

	served        bool // any request, ever
	frontWorked   bool
	frontWaitedAt time.Time          // when it last succeeded after a long wait
	pages         [knownPages]uint32 // hashes
	broken        map[uint32]time.Time
}

// Visit sends a visitor's request, and records the result. front describes the front page for that visitor.
func (m *Monitor) Visit(
	r *http.Request, front Front, send func(*http.Request) (*http.Response, error),
) (*http.Response, error) {
	began := time.Now()
	slow := time.AfterFunc(slowAfter, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.visits.recordFailure(front)
	})
	response, err := send(r)
	prompt := slow.Stop()
	m.mu.Lock()
	defer m.mu.Unlock()
	v := &m.visits
	if !prompt {
		v.excess-- // its result takes the place of the delay
	}
	switch {
	case err != nil && r.Context().Err() != nil: // the visitor has given up
		v.recordFailure(front)
	case err != nil, isServerError(response.StatusCode):
		v.recordFailure(front)
		v.recordBrokenPage(r)
	case response.StatusCode < http.StatusBadRequest:
		v.recordSuccess(r, front, time.Since(began))
	}
	return response, err
}

// isServerError excludes the two codes that blame the request.
func isServerError(status int) bool {
	return status >= http.StatusInternalServerError &&
		status != http.StatusNotImplemented && status != http.StatusHTTPVersionNotSupported
}

func (v *visits) recordFailure(front Front) {
	if !v.suspect {
		v.suspect = true
		v.excess = 0
	}
	if !v.served {
		v.front = front
	}
	v.excess = min(max(v.excess, -maxExcess)+1, maxExcess)
	v.failedAt = time.Now()
}

func (v *visits) recordSuccess(r *http.Request, front Front, took time.Duration) {
	v.served = true
	v.front = front
	v.excess = max(v.excess-1, -maxExcess)
	if r.Method != http.MethodGet || r.Header.Get("Upgrade") != "" {
		return
	}
	page := hashPage(r)
	v.pages[page%knownPages] = page
	if _, was := v.broken[page]; was {
		v.broken = nil
	}
	if r.URL.RawQuery == "" && strings.TrimSuffix(r.URL.Path, "/") == front.Path {
		v.frontWorked = true
		if took > pageTimeout {
			v.frontWaitedAt = time.Now()
		}
	}
}

func (v *visits) recordBrokenPage(r *http.Request) {
	page := hashPage(r)
	if r.Method != http.MethodGet || v.pages[page%knownPages] != page {
		return
	}
	if v.broken == nil || len(v.broken) > knownPages {
		v.broken = map[uint32]time.Time{}
	}
	v.broken[page] = time.Now()
}

func hashPage(r *http.Request) uint32 {
	h := fnv.New32a()
	for _, part := range []string{r.Host, r.URL.Path, r.URL.RawQuery} {
		_, _ = h.Write([]byte(part)) // cannot fail
	}
	return h.Sum32()
}

// confirm reports whether visitors suffer from a cause. Some apps have no front page, or one that is a long poll.
func (v *visits) confirm(cause routing.Cause) bool {
	switch cause {
	case routing.Slow:
		return v.excess > 0 && v.frontWorked && time.Since(v.frontWaitedAt) > longPollMemory
	case routing.Errors:
		return v.excess > 1 && (v.frontWorked || !v.served || len(v.broken) > 0)
	case routing.BrokenPages:
		maps.DeleteFunc(v.broken, func(_ uint32, at time.Time) bool { return time.Since(at) > brokenTime })
		return v.excess > 1 && len(v.broken) >= brokenPages
	}
	return true
}
