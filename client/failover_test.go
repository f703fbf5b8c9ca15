package client_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// oneOfTwo is a server that names its peer, and counts the mutations that it receives.
type oneOfTwo struct {
	*httptest.Server
	names     *string
	frozen    atomic.Bool
	thawed    chan struct{} // closing it lets the frozen requests continue
	answer    atomic.Value  // of string; default: a success
	mutations atomic.Int64
}

func (s *oneOfTwo) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPost {
		_ = r.Write(&strings.Builder{}) // after the body, the server notices that the client has left
		s.mutations.Add(1)
	}
	if strings.HasSuffix(r.URL.Path, "/stalls") {
		s.frozen.Store(true)
		w.Header().Set(model.ServersHeader, *s.names)
		_ = http.NewResponseController(w).Flush()
	}
	if s.frozen.Load() {
		select {
		case <-s.thawed:
		case <-r.Context().Done():
			panic(http.ErrAbortHandler) // a return would send an empty answer, which can overtake the client's timeout
		}
	}
	w.Header().Set(model.ServersHeader, *s.names)
	answer, _ := s.answer.Load().(string)
	fmt.Fprint(w, cmp.Or(answer, `{"data":{"removeServer":{"revision":1}}}`))
}

func TestFailover(t *testing.T) {
	ca := newCA(t, time.Now())
	pair := func(t *testing.T, o client.Options) (a, b *oneOfTwo, c *client.Client) {
		var names string
		a, b = &oneOfTwo{names: &names, thawed: make(chan struct{})}, &oneOfTwo{names: &names}
		for _, s := range []*oneOfTwo{a, b} {
			s.Server = httptest.NewUnstartedServer(s)
			s.TLS = certificate(t, ca, time.Now())
			s.StartTLS()
			t.Cleanup(s.Close)
		}
		names, o.URL = a.Listener.Addr().String()+","+b.Listener.Addr().String(), a.URL
		if o.Transport == nil {
			o.Trust = trust(auth.Trust{Roots: ca.Roots()})
		}
		c, err := client.New(o)
		if err == nil {
			err = c.RemoveServer(t.Context(), "x")
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return a, b, c
	}
	t.Run("a call that was not sent goes to the next server", func(t *testing.T) {
		var learned []string
		a, b, c := pair(t, client.Options{OnServers: func(all []string) { learned = all }})
		a.Close()
		_ = c.Close() // no idle connection is left that might have carried it
		if err := c.RemoveServer(t.Context(), "x"); err != nil || b.mutations.Load() != 1 {
			t.Errorf("%v, after %d calls of the second server", err, b.mutations.Load())
		}
		if !slices.Equal(learned, strings.Split(*a.names, ",")) {
			t.Errorf("it has learned %v", learned)
		}
	})
	t.Run("a sent call that cannot be repeated waits for its slow server", func(t *testing.T) {
		a, b, c := pair(t, client.Options{Timeout: time.Minute})
		a.frozen.Store(true)
		a.answer.Store(`{"data":{"removeSecret":{"secret":{"name":"x"}}}}`)
		answered := make(chan error)
		go func() {
			_, err := c.RemoveSecret(t.Context(), "x")
			answered <- err
		}()

		for tick := time.Tick(10 * time.Millisecond); !strings.HasPrefix(c.URL(), b.URL); {
			<-tick
		}
		close(a.thawed)

		if err := <-answered; err != nil || b.mutations.Load() != 0 {
			t.Errorf("%v, after %d calls of the second server", err, b.mutations.Load())
		}
	})
	t.Run("a sent removal is repeated, and may find its work done", func(t *testing.T) {
		a, b, c := pair(t, client.Options{Timeout: time.Minute})
		a.frozen.Store(true)
		b.answer.Store(`{"errors":[{"message":"there is no such server","extensions":{"code":"NOT_FOUND"}}]}`)

		if err := c.RemoveServer(t.Context(), "x"); err != nil || b.mutations.Load() != 1 {
			t.Errorf("%v, after %d calls of the second server", err, b.mutations.Load())
		}
		if err := c.RemoveServer(t.Context(), "x"); model.CodeOf(err) != model.NotFound {
			t.Errorf("a first attempt returns %v, want NOT_FOUND", err)
		}
	})
	t.Run("a download that stalls ends after the client has moved", func(t *testing.T) {
		_, _, c := pair(t, client.Options{Timeout: time.Minute})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		response, err := c.RepositoryRequest("job-1", httptest.NewRequestWithContext(ctx, http.MethodGet, "/stalls", nil))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		_ = c.RemoveServer(ctx, "x") // like an agent's heartbeat, it finds the server silent
		if _, err := io.ReadAll(response.Body); err == nil || ctx.Err() != nil {
			t.Errorf("the download has ended with %v, and its deadline with %v", err, ctx.Err())
		}
	})
	t.Run("a call that times out may still be running", func(t *testing.T) {
		a, _, c := pair(t, client.Options{})
		a.frozen.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		err := c.RemoveServer(ctx, "x")
		if model.CodeOf(err) != model.Unavailable || !strings.Contains(err.Error(), "still working on the call") {
			t.Error(err)
		}
	})
	t.Run("without the cluster's authority, the key goes nowhere else", func(t *testing.T) {
		var dialed []string
		config := auth.CallNamed(ca.Roots())
		config.InsecureSkipVerify = true
		a, _, c := pair(t, client.Options{Transport: &http.Transport{
			TLSClientConfig: config, DisableKeepAlives: true,
			DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				dialed = append(dialed, addr)
				return new(net.Dialer).DialContext(ctx, network, addr)
			},
		}})
		a.Close()
		if err := c.RemoveServer(t.Context(), "x"); err == nil || len(slices.Compact(dialed)) != 1 {
			t.Errorf("%v, after calls of %v", err, dialed)
		}
	})
}
