package outage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/routing"
)

// The time limits of probes. Together they stay below raiseAfter.
const (
	pageTimeout    = 8 * time.Second
	optionsTimeout = 3 * time.Second
)

// ErrUnreachable means that a request was not sent.
var ErrUnreachable = errors.New("the replica accepts no connection")

// ErrSilent is ErrUnreachable without a refusal. A frozen program causes it once its queue of connections is full.
var ErrSilent = fmt.Errorf("%w in time", ErrUnreachable)

// Replica is a receiver of a route's requests.
type Replica interface {
	Name() string
	// Answers counts its responses to visitors.
	Answers() uint32
	// Probe sends a request whose URL has only a path. Its error may be ErrUnreachable.
	Probe(r *http.Request, http2 bool) (*http.Response, error)
}

// Front describes the request for the front page of a route.
type Front struct {
	Host string
	Path string // as the replica gets it, without the last slash
	GRPC bool   // the replica may speak only HTTP/2
}

// probeAll returns why each replica fails; "" for those that work.
func probeAll(front Front, replicas []Replica) []routing.Cause {
	causes := make([]routing.Cause, len(replicas))
	var group sync.WaitGroup
	for k, replica := range replicas {
		group.Go(func() { causes[k] = probeReplica(front, replica) })
	}
	group.Wait()
	return causes
}

func probeReplica(front Front, replica Replica) routing.Cause {
	answers := replica.Answers()
	cause := sendProbe(front, replica, http.MethodGet, front.Path+"/", pageTimeout)
	// Any reaction to OPTIONS * shows that the program runs. It concerns no page, so it cannot be a long poll.
	if cause == routing.Slow && sendProbe(front, replica, http.MethodOptions, "*", optionsTimeout) == routing.Slow &&
		replica.Answers() == answers {
		return routing.Frozen
	}
	return cause
}

func sendProbe(front Front, replica Replica, method, path string, limit time.Duration) routing.Cause {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	r := &http.Request{
		Method: method,
		URL:    &url.URL{Path: path},
		Host:   front.Host,
		Header: http.Header{
			"User-Agent":        {"muster-check"},
			"X-Forwarded-Host":  {front.Host},
			"X-Forwarded-Proto": {"https"},
		},
	}
	response, err := replica.Probe(r.WithContext(ctx), front.GRPC)
	switch {
	case errors.Is(err, ErrSilent):
		return routing.Frozen
	case errors.Is(err, ErrUnreachable):
		return routing.NoConnection
	case err != nil && ctx.Err() != nil:
		return routing.Slow
	case err != nil:
		return routing.Errors
	}
	_ = response.Body.Close() // only the status matters
	if isServerError(response.StatusCode) {
		return routing.Errors
	}
	return ""
}
