package oci

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/net/retryafter"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// maxWait is the longest time that one request waits for the end of rate limits.
const maxWait = 10 * time.Minute

// rateLimit holds the time before which a registry wants no request.
type rateLimit struct {
	host    string
	waiting func(reason error) // may be nil

	mu    sync.Mutex
	until time.Time
}

// recordResponse notes the pause that a registry asks for.
func (l *rateLimit) recordResponse(response *http.Response) {
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode != http.StatusServiceUnavailable {
		return
	}
	wait, _ := retryafter.Parse(response.Header)
	l.mu.Lock()
	defer l.mu.Unlock()
	if until := time.Now().Add(wait); wait > 0 && until.After(l.until) {
		l.until = until
	}
}

func (l *rateLimit) end() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until
}

// runAttempt calls attempt when the registry allows it, and again whenever it fails with a new limit. It fails at once
// if a limit outlasts maxWait or the deadline of ctx.
func (l *rateLimit) runAttempt(ctx context.Context, attempt func() error) error {
	latest := time.Now().Add(maxWait)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(latest) {
		latest = deadline
	}
	for {
		end := l.end()
		wait := time.Until(end)
		if wait <= 0 {
			if err := attempt(); err == nil || l.end().Equal(end) {
				return err
			}
			continue
		}
		reason := model.Errorf(model.Unavailable, "the registry %s asks for a pause of %s before the next request",
			l.host, max(wait.Round(time.Second), time.Second))
		if end.After(latest) {
			return model.Errorf(model.Unavailable, "%v: try again then, or raise its rate limit with "+
				"muster image login %s --username USER", reason, l.host)
		}
		if l.waiting != nil {
			l.waiting(reason)
		}
		if !delay.Sleep(ctx, wait) {
			return reason
		}
	}
}
