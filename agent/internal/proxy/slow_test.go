package proxy_test

import (
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestSlowTransfers takes over a minute: connections to replicas cannot run in virtual time.
func TestSlowTransfers(t *testing.T) {
	tier.Require(t, tier.All)
	const overLimit = 66 * time.Second
	var cases sync.WaitGroup
	defer cases.Wait()
	for _, http2 := range []bool{false, true} {
		run := func(replica http.HandlerFunc, client func(*site)) {
			s := newSite(t, replica)
			s.transport.ForceAttemptHTTP2 = http2
			cases.Go(func() { client(s) })
		}
		upload := func(pause time.Duration) io.ReadCloser {
			body, send := io.Pipe()
			cases.Go(func() {
				defer send.Close()
				for range overLimit / pause {
					_, _ = io.WriteString(send, "x")
					time.Sleep(pause)
				}
			})
			return body
		}
		run(echo, func(s *site) { expect(t, "a slow upload", summarize(s.open(home, upload(overLimit/3))), "/xxx") })
		run(echo, func(s *site) { expect(t, "a stalled upload", summarize(s.open(home, upload(overLimit))), "400") })
		run(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(overLimit)
			echo(w, r)
		}, func(s *site) { expect(t, "a slow replica", s.post(home), "/+body") })

		aborted := make(chan struct{})
		run(func(w http.ResponseWriter, _ *http.Request) {
			defer close(aborted)
			for err := error(nil); err == nil; {
				_, err = w.Write(make([]byte, 1<<16))
			}
		}, func(s *site) {
			defer s.open(home, nil).Body.Close()
			select {
			case <-aborted:
			case <-time.After(2 * overLimit):
				t.Error("a stalled download keeps its replica busy")
			}
		})
	}
}
