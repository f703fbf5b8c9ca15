package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// suspectAfter is the time without an answer after which the client asks a server whether it is ready. The server
	// has as long again for that, so the client moves to another one after 2 s.
	suspectAfter = time.Second
	// mostServers limits the addresses that are taken from a server.
	mostServers = 16
)

var errMoved = errors.New("it does not answer, and the client has moved to another server")

// servers tracks the addresses that a client can fail over to.
type servers struct {
	mu      sync.Mutex
	known   []string
	heard   atomic.Bool     // a server has said whether there are others
	moved   bool            // the client has left the server of its URL
	stay    context.Context // ends when the client moves
	leave   context.CancelFunc
	looking chan struct{} // closed at the end of the present search; nil: there is none
	// excuse is the reason that another server gave for not being ready, if the last search found none that is.
	excuse   string
	searched time.Time // the end of that search

	firstCheck time.Time // later checks follow it at multiples of their interval
}

// present returns a context that ends when the client moves, and the servers that it can move to.
func (s *servers) present() (context.Context, []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stay == nil {
		s.stay, s.leave = context.WithCancel(context.Background())
	}
	return s.stay, s.known
}

// learn stores the addresses that a server has named. The access key may go there only if a certificate proves at any
// address that it is a server of this cluster.
func (c *Client) learn(addresses []string) {
	config := c.options.Transport.TLSClientConfig
	if config == nil || config.ServerName != auth.ServerName || c.address().Path != apiPath {
		return
	}
	addresses = slices.DeleteFunc(addresses[:min(len(addresses), mostServers)], func(address string) bool {
		_, _, err := net.SplitHostPort(address)
		return err != nil
	})
	s := &c.servers
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard.Store(true)
	if len(addresses) == 0 && s.moved { // the only server that is left after a recovery
		addresses = []string{c.address().Host}
	}
	if slices.Equal(s.known, addresses) {
		return
	}
	if s.known = addresses; c.options.OnServers != nil {
		c.options.OnServers(slices.Clone(addresses))
	}
}

// findServer moves to another server if the present one is not ready and the other is. Concurrent calls share a search.
func (c *Client) findServer(ctx context.Context) {
	s := &c.servers
	s.mu.Lock()
	if s.looking == nil && len(s.known) > 0 {
		s.looking = make(chan struct{})
		go c.search(c.address(), s.known)
	}
	done := s.looking
	s.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

func (c *Client) search(from *url.URL, known []string) {
	var to *url.URL
	var excuse string
	if !c.readiness(from).ready {
		results, asked := make(chan readiness, len(known)), 0
		for _, address := range known {
			if at := (&url.URL{Scheme: "https", Host: address, Path: apiPath}); address != from.Host {
				asked++
				go func() { results <- c.readiness(at) }()
			}
		}
		for ; asked > 0 && to == nil; asked-- {
			if r := <-results; r.ready {
				to, excuse = r.api, ""
			} else if r.reason != "" {
				excuse = "the server at " + r.api.Host + " answers: " + r.reason
			}
		}
	}
	s := &c.servers
	s.mu.Lock()
	defer s.mu.Unlock()
	if to != nil && c.endpoint.CompareAndSwap(from, to) && s.stay != nil {
		s.leave()
		s.stay, s.moved = nil, true
	}
	close(s.looking)
	s.looking, s.excuse, s.searched = nil, excuse, time.Now()
}

// lastExcuse returns why the client has just found no other server, or "".
func (s *servers) lastExcuse() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.searched) > 5*suspectAfter {
		return ""
	}
	return s.excuse
}

// readiness is the answer of a server to /readyz.
type readiness struct {
	api    *url.URL
	ready  bool
	reason string // why it is not; empty if it gave no answer
}

func (c *Client) readiness(api *url.URL) readiness {
	ctx, cancel := context.WithTimeout(context.Background(), suspectAfter)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, api.JoinPath("..", "readyz").String(), nil)
	if err != nil {
		return readiness{api: api}
	}
	c.replaced.addTo(request.Header)
	response, err := c.options.Transport.RoundTrip(request)
	if err != nil {
		return readiness{api: api}
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // also so that the connection is used again
	if response.StatusCode == http.StatusServiceUnavailable {
		return readiness{api: api, reason: model.Printable(strings.TrimSpace(string(body)), model.MaxReasonBytes)}
	}
	return readiness{api: api, ready: response.StatusCode == http.StatusOK}
}

// untilCheck returns the pause before the next check. The streams of a client check together and share one request.
// Different clients don't, which spreads their requests.
func (s *servers) untilCheck(every time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.known) == 0 { // there is no request
		return delay.Aligned(every)
	}
	if s.firstCheck.IsZero() {
		s.firstCheck = time.Now()
	}
	return every - time.Since(s.firstCheck)%every
}

// suspect checks the server at an interval, and calls abort when the client moves, until stop is called.
func (c *Client) suspect(stay context.Context, every time.Duration, abort func()) (stop func()) {
	ctx, cancel := context.WithCancel(stay)
	release := context.AfterFunc(stay, abort)
	go func() {
		for pause := every; every > 0 && delay.Sleep(ctx, pause); pause = c.servers.untilCheck(every) {
			c.findServer(ctx)
		}
	}()
	return func() {
		release()
		cancel()
	}
}

// sendToAny sends a request. If it has not reached its server, and the client finds another, it sends it there.
func (c *Client) sendToAny(request *http.Request) (*http.Response, error) {
	if request.Body != nil && request.GetBody == nil { // it can be sent only once
		c.findServer(request.Context())
	}
	for moves := 0; ; moves++ {
		stay, known := c.servers.present()
		if len(known) == 0 {
			return c.httpClient().Do(request)
		}
		if at := c.address(); at.Host != request.URL.Host {
			request = request.Clone(request.Context())
			request.URL.Scheme, request.URL.Host, request.Host = at.Scheme, at.Host, at.Host
		}
		response, sent, err := c.sendWatched(stay, request)
		if err == nil && response.StatusCode != http.StatusServiceUnavailable {
			return response, nil
		}
		c.findServer(request.Context())
		switch {
		case err == nil && isOfFormerServer(response) && stay.Err() != nil && moves < len(known) && rewind(request):
			_ = response.Body.Close()
		case err == nil || stay.Err() == nil:
			return response, err
		case sent || moves == len(known) || !rewind(request):
			return nil, &model.Error{Code: model.Unavailable, Err: err, Message: "the server at " + request.URL.Host +
				" was lost during the request, which may or may not have happened; another server answers now"}
		}
	}
}

// rewind reports whether a request can be sent again.
func rewind(request *http.Request) bool {
	if request.GetBody == nil {
		return request.Body == nil
	}
	var err error
	request.Body, err = request.GetBody()
	return err == nil
}

// patienceKey marks the context of a mutation that cannot be repeated.
type patienceKey struct{}

// sendWatched sends a request, and aborts it if the client moves before the response begins. A response that
// has begun is aborted only if it stalls, because a server that shuts down still completes it.
//
// A mutation that cannot be repeated is never aborted once it was sent. Its server may only be slow, and the answer may
// be the only copy of a new secret.
func (c *Client) sendWatched(stay context.Context, request *http.Request) (_ *http.Response, sent bool, err error) {
	var connected atomic.Bool
	ctx, cancel := context.WithCancelCause(httptrace.WithClientTrace(request.Context(), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}))
	isPatient := request.Context().Value(patienceKey{}) != nil
	stop := c.suspect(stay, suspectAfter, func() {
		if !isPatient || !connected.Load() {
			cancel(errMoved)
		}
	})
	response, err := c.httpClient().Do(request.WithContext(ctx))
	stop()
	if err != nil {
		cancel(nil)
		return nil, connected.Load(), err
	}
	body := &watchedBody{ReadCloser: response.Body, cancel: cancel}
	body.release = context.AfterFunc(stay, func() { body.abortWhenStalled(ctx) })
	response.Body = body
	return response, true, nil
}

// watchedBody ends the context of a request when its response is closed.
type watchedBody struct {
	io.ReadCloser
	cancel  context.CancelCauseFunc
	release func() bool
	steps   atomic.Int64 // the beginnings and ends of reads: odd while one waits
	aborted atomic.Bool
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.steps.Add(1)
	defer b.steps.Add(1)
	n, err := b.ReadCloser.Read(p)
	if err != nil && b.aborted.Load() { // a server may answer the abort by ending its response as if it were whole
		err = errMoved
	}
	return n, err
}

// abortWhenStalled ends a read that waits for a dead machine, which TCP would take minutes to notice.
func (b *watchedBody) abortWhenStalled(ctx context.Context) {
	for seen := b.steps.Load(); delay.Sleep(ctx, 2*suspectAfter); seen = b.steps.Load() {
		if seen%2 == 1 && b.steps.Load() == seen {
			b.aborted.Store(true)
			b.cancel(errMoved)
		}
	}
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	b.release()
	return b.ReadCloser.Close()
}
