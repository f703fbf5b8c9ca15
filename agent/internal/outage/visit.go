package outage

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/net/pagecheck"
	"github.com/muster-cloud/muster/internal/net/routing"
)

// slowAfter is the wait from which a request starts probes, and speaks for their failure until it has a result.
const slowAfter = 2 * time.Second

// ErrPostponed ends a visit without a result, because the request will be sent again in another visit.
var ErrPostponed = errors.New("it has waited")

// Visit follows one request of a visitor. The caller provides it, so that it needs no allocation.
type Visit struct {
	monitor *Monitor
	request *http.Request
	front   Front
	key     addressKey
	began   time.Time

	upload   meter
	download responseBody
	// hasHeader is set after status, headerAt and hasLength.
	hasHeader atomic.Bool
	status    int
	headerAt  time.Time
	hasLength bool

	// The monitor's lock guards the other fields. Check samples the progress, which is cheaper than timers.
	position     int       // in Monitor.open; -1: the visit has ended
	steps        uint32    // of upload and download, at the last sample
	movedAt      time.Time // when the app last made progress, or waited for the visitor
	uploadedAt   time.Time // the same, before the header
	longestPause time.Duration
	isSlow       bool
	hasFailed    bool // it was counted so
	hung         atomic.Bool
}

// meter shows the progress of a body to other goroutines.
type meter struct {
	io.ReadCloser
	steps         atomic.Uint32 // odd during a read
	ended, broken atomic.Bool
}

func (b *meter) Read(p []byte) (int, error) {
	b.steps.Add(1)
	n, err := b.ReadCloser.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		b.ended.Store(true)
	case err != nil:
		b.broken.Store(true)
	}
	b.steps.Add(1)
	return n, err
}

func (b *meter) isReading() bool { return b.steps.Load()%2 == 1 }

// responseBody ends its visit when it is closed.
type responseBody struct {
	meter
	visit *Visit
}

func (b *responseBody) Close() error {
	b.visit.endWith(b.visit.judgeBody)
	return b.ReadCloser.Close()
}

// Hung reports whether the app has kept the visitor waiting for much longer than it used to.
func (v *Visit) Hung() bool { return v.hung.Load() }

// Send sends a visitor's request, and records its result when the response is closed. v must be unused. front
// describes the front page for that visitor.
func (m *Monitor) Send(
	v *Visit, r *http.Request, front Front, send func(*http.Request) (*http.Response, error),
) (*http.Response, error) {
	m.beginVisit(v, r, front)
	response, err := send(r)
	if errors.Is(err, ErrPostponed) {
		v.endWith(func() {})
		return nil, err
	}
	if err != nil {
		v.endWith(v.judgeError)
		return nil, err
	}
	v.status = response.StatusCode
	v.headerAt = time.Now()
	v.hasLength = response.ContentLength > 0
	v.hasHeader.Store(true)
	switch {
	case v.status >= http.StatusBadRequest:
		v.endWith(func() { v.judgeErrorStatus(response) })
	case front.GRPC, isStream(response):
		v.endWith(func() { m.visits.recordSuccess(v) })
	default:
		v.download.ReadCloser, v.download.visit = response.Body, v
		response.Body = &v.download
	}
	return response, nil
}

func isStream(r *http.Response) bool {
	kind := r.Header["Content-Type"]
	isEvents := len(kind) > 0 && strings.HasPrefix(kind[0], "text/event-stream")
	return isEvents || r.StatusCode == http.StatusSwitchingProtocols
}

func (m *Monitor) beginVisit(v *Visit, r *http.Request, front Front) {
	v.monitor, v.request, v.front = m, r, front
	v.began = time.Now()
	v.movedAt, v.uploadedAt = v.began, v.began
	v.key = keyOf(r.Method, front.Host, r.URL)
	if len(r.Header["Upgrade"]) > 0 {
		v.key = v.key.with(" upgrade")
	}
	if r.Body != nil && r.Body != http.NoBody {
		v.upload.ReadCloser = r.Body
		r.Body = &v.upload
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	v.position = len(m.open)
	m.open = append(m.open, v)
}

// endWith removes the visit from the open ones, and lets judge record its result under the lock.
func (v *Visit) endWith(judge func()) {
	m := v.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	if v.position < 0 {
		return
	}
	last := len(m.open) - 1
	m.open[v.position] = m.open[last]
	m.open[last].position = v.position
	m.open[last] = nil
	m.open = m.open[:last]
	v.position = -1
	if v.isSlow {
		m.visits.excess-- // its result takes the place of the delay
	}
	judge()
}

// isAuxiliary reports whether clients send a request by themselves, such as a CORS preflight. A proxy or a middleware
// answers these, so their success says nothing about the app.
func (v *Visit) isAuxiliary() bool {
	path := v.request.URL.Path
	isIcon := strings.HasPrefix(path, "/favicon.") || strings.HasPrefix(path, "/apple-touch-icon")
	return isIcon || path == "/robots.txt" || v.request.Method == http.MethodOptions
}

func (v *Visit) hasVisitorLeft() bool { return v.request.Context().Err() != nil }

func (v *Visit) judgeError() {
	all := &v.monitor.visits
	switch {
	case v.upload.broken.Load():
	case !v.hasVisitorLeft():
		all.recordDoubt(v.front)
		all.recordFailure(v, routing.BrokenPages)
	case !v.upload.isReading():
		all.recordDoubt(v.front)
		v.judgeWait(time.Since(v.uploadedAt), true)
	}
}

func (v *Visit) judgeErrorStatus(r *http.Response) {
	if pagecheck.Classify(v.status) == pagecheck.Rejected {
		v.monitor.visits.countRejection(v)
	}
	cause := judgeStatus(r)
	if v.upload.broken.Load() {
		return
	}
	v.monitor.visits.recordDenial(v)
	v.monitor.visits.recordErrorStatus(v, cause == routing.Errors)
	if cause == "" {
		return
	}
	if cause == routing.Errors {
		cause = routing.BrokenPages
	}
	v.monitor.visits.recordDoubt(v.front)
	v.monitor.visits.recordFailure(v, cause)
}

// usualBodyPace also judges a site that has never served, because a body with a length is no stream.
func (v *Visit) usualBodyPace() pace {
	all := &v.monitor.visits
	if v.hasLength && !all.hasServed {
		return pace{wasPrompt: true}
	}
	return all.known[v.key].body
}

func (v *Visit) judgeBody() {
	all := &v.monitor.visits
	if !v.download.broken.Load() || !v.usualBodyPace().wasPrompt {
		all.recordSuccess(v)
		return
	}
	if !v.hasVisitorLeft() {
		all.recordFailure(v, routing.StalledPages)
	} else if v.longestPause > 0 { // otherwise no sample has seen it wait
		v.judgeWait(time.Since(v.movedAt), true)
	}
	if v.hasFailed {
		all.recordDoubt(v.front)
	}
}

// judgeWait records a failure if the app has kept the visitor waiting for too long.
func (v *Visit) judgeWait(wait time.Duration, gaveUp bool) {
	all := &v.monitor.visits
	usual, cause := all.known[v.key].header, routing.HangingPages
	if v.hasHeader.Load() {
		usual, cause = v.usualBodyPace(), routing.StalledPages
	} else if !all.hasServed {
		usual.wasPrompt = true // no long poll is known
	}
	if usual.isExceeded(wait, gaveUp) {
		v.hung.Store(true)
		all.recordFailure(v, cause)
	}
}

// sampleProgress examines an open visit. It needs the monitor's lock.
func (v *Visit) sampleProgress(now time.Time) {
	hasHeader := v.hasHeader.Load()
	steps := v.upload.steps.Load() + v.download.steps.Load()
	awaitsVisitor := v.upload.isReading() || hasHeader && !v.download.isReading()
	if steps != v.steps || awaitsVisitor {
		v.steps, v.movedAt = steps, now
	}
	wait := now.Sub(v.movedAt)
	if hasHeader {
		v.longestPause = max(v.longestPause, wait)
	} else {
		v.uploadedAt = v.movedAt
	}
	all := &v.monitor.visits
	if wait < slowAfter || hasHeader && !v.usualBodyPace().wasPrompt {
		return
	}
	if !v.isSlow {
		v.isSlow = true
		all.recordDoubt(v.front)
	}
	v.judgeWait(wait, false)
}
