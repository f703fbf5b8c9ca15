package server_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/ssetest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

const watchEntries = `subscription { registrationChanges(initial: false) { type registration { service address } } }`

// stream subscribes at a server by server-sent events, as soon as there is a leader.
func (c *several) stream(name, key, query, lastID string) (s *ssetest.Stream) {
	c.t.Helper()
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(c.t, name+" accepts a stream", func() bool {
		s = ssetest.Open(c.t, web, "http://"+c.all[name].o.Listen+"/graphql", query,
			"Authorization", "Bearer "+key, "Last-Event-ID", lastID)
		return s.Response.StatusCode != http.StatusServiceUnavailable
	})
	return s
}

// expectEntries checks that the next changes are those of a write of three entries.
func expectEntries(t *testing.T, s *ssetest.Stream, service string) {
	t.Helper()
	for k := 1; k <= 3; k++ {
		want := fmt.Sprintf(`{"service":%q,"address":"192.0.2.%d"}`, service, k)
		if e := s.Await("CHANGE"); !strings.Contains(e.Data, want) {
			t.Fatalf("got %+v, want %s", e, want)
		}
	}
}

func awaitInterruption(t *testing.T, s *ssetest.Stream) {
	t.Helper()
	for {
		e, err := s.Next()
		if err == io.ErrUnexpectedEOF {
			return
		}
		if !strings.Contains(e.Data, "SYNCED") && !strings.Contains(e.Data, "PROGRESS") {
			t.Fatalf("a client would not reconnect after %+v, %v", e, err)
		}
	}
}

// abortedRequests fails a test when a server logs that its shutdown has waited in vain.
type abortedRequests struct{ t *testing.T }

func (a abortedRequests) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "running requests were aborted") {
		a.t.Errorf("%s", line)
	}
	return a.t.Output().Write(line)
}

func TestSeveral_EventStreamsResume(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c := newSeveral(t, func(o *server.Options) {
		o.Several.ElectionTimeout = 3 * time.Second // a busy machine must not cause an election
		o.Logger = slog.New(slog.NewTextHandler(abortedRequests{t}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}, "s2", "s3")
	made, err := c.api.CreateAccessKey(t.Context(), model.CreateAccessKeyInput{Name: "lb", Role: model.Registrar})
	check(t, err)
	key := *made.Text
	c.stream("s2", key, `subscription { healthChanges { type } }`, "").Expect("FORBIDDEN")
	const overview = `subscription { overview { changes { kind } } }`
	summaries := c.stream("s2", c.key, overview, "")
	summaries.Expect(`"changes":[]`)
	s := c.stream("s2", key, watchEntries, "")
	s.Expect("SYNCED")
	c.write("live", 3)
	expectEntries(t, s, "live")

	c.stop("s2")
	awaitInterruption(t, s)
	c.write("without-follower", 3)
	s = c.stream("s3", key, watchEntries, s.LastID)
	expectEntries(t, s, "without-follower")
	c.restart("s2")
	c.settle()

	c.stop("s1")
	awaitInterruption(t, s)
	c.write("without-leader", 3)
	follower := c.follower()
	s = c.stream(follower, key, watchEntries, s.LastID)
	expectEntries(t, s, "without-leader")
	c.stream(follower, c.key, overview, summaries.LastID).Await("REGISTRATION")

	_, err = c.api.RevokeAccessKey(t.Context(), "lb")
	check(t, err)
	s.Await("UNAUTHENTICATED")
	s.ExpectComplete()
	if status := c.stream(follower, key, watchEntries, s.LastID).Response.StatusCode; status != http.StatusUnauthorized {
		t.Errorf("a revoked key gets %d", status)
	}
}
