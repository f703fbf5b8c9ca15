package outage_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/internal/outage"
)

// program has the behaviour of a replica, as words such as /a=500 or /b=hang. A word without a path is for all other
// requests, and the default is 200. A duration delays the answer, and >PATH redirects.
type program string

func (p program) behaviourAt(u *url.URL) string {
	found := "200"
	for word := range strings.FieldsSeq(string(p)) {
		at := strings.LastIndex(word, "=")
		if at < 0 || word[:at] == u.RequestURI() {
			found = word[at+1:]
		}
	}
	return found
}

type replica struct {
	name            string
	answers, probes atomic.Uint32

	mu      sync.Mutex
	program program
	changed chan struct{} // closed with the next program, which ends what hangs
}

func (p *replica) Name() string    { return p.name }
func (p *replica) Answers() uint32 { return p.answers.Load() }

func (p *replica) Probe(r *http.Request, _ bool) (*http.Response, error) {
	p.probes.Add(1)
	return p.answer(r)
}

func (p *replica) setProgram(next program) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if next != p.program {
		close(p.changed)
		p.program, p.changed = next, make(chan struct{})
	}
}

type readFunc func() (int, error)

func (f readFunc) Read([]byte) (int, error) { return f() }

func (p *replica) answer(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	behaviour, changed := p.program.behaviourAt(r.URL), p.changed
	p.mu.Unlock()
	wait := func(d time.Duration) error {
		select {
		case <-r.Context().Done():
		case <-changed:
		case <-time.After(d):
		}
		return r.Context().Err()
	}
	if r.Body != nil && behaviour != "hang" {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			return nil, err
		}
	}
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	if status, err := strconv.Atoi(behaviour); err == nil {
		response.StatusCode = status
		return response, nil
	}
	if delay, err := time.ParseDuration(behaviour); err == nil {
		return response, wait(delay)
	}
	if behaviour == "stall-with-length" {
		response.ContentLength, behaviour = 100, "stall"
	}
	switch behaviour {
	case "hang":
		return response, wait(time.Hour)
	case "refuse":
		return nil, outage.ErrUnreachable
	case "ignore":
		return nil, outage.ErrSilent
	case "reset":
		return nil, errors.New("connection reset")
	case "maintenance":
		response.StatusCode = http.StatusServiceUnavailable
		response.Header.Set("Retry-After", "60")
	case "needs-key": // which only visitors have
		if r.UserAgent() == "muster-check" {
			response.StatusCode = http.StatusBadRequest
		}
	case "cookie":
		if r.Header.Get("Cookie") == "" {
			response.StatusCode = http.StatusFound
			response.Header = http.Header{"Location": {r.URL.Path}, "Set-Cookie": {"seen=1"}}
		}
	case "cut":
		response.Body = io.NopCloser(readFunc(func() (int, error) { return 0, io.ErrUnexpectedEOF }))
	case "trickle":
		response.Body = io.NopCloser(readFunc(func() (int, error) {
			time.Sleep(time.Second)
			return 1, r.Context().Err()
		}))
	case "events":
		response.Header.Set("Content-Type", "text/event-stream")
		fallthrough
	case "stall":
		response.Body = io.NopCloser(readFunc(func() (int, error) {
			if err := wait(time.Hour); err != nil {
				return 0, err
			}
			return 0, io.EOF
		}))
	default:
		response.StatusCode = http.StatusFound
		response.Header.Set("Location", strings.TrimPrefix(behaviour, ">"))
	}
	return response, nil
}

// site is a route in virtual time.
type site struct {
	*outage.Monitor
	t        *testing.T
	replicas []*replica
	patience time.Duration // of visitors
	every    int           // seconds between two rounds of visitors
	rounds   int
	hung     atomic.Int32
	fault    string
}

func newSite(t *testing.T, replicas int) *site {
	s := &site{Monitor: &outage.Monitor{}, t: t, fault: "ok"}
	s.SetRoute(outage.Route{Longer: []string{"/other"}})
	s.patience, s.every = time.Minute, 3
	for k := range replicas {
		s.replicas = append(s.replicas, &replica{name: fmt.Sprint("web-", k+1), changed: make(chan struct{})})
	}
	t.Cleanup(func() { time.Sleep(time.Hour) }) // for the open visits
	return s
}

// visit sends a request such as /a or POST:/a. The prefixes upload:, abort: and sip: stand for a visitor who sends
// slowly, breaks an upload off, or reads slowly.
func (s *site) visit(request string, to *replica) {
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience)
	defer cancel()
	manner, path, _ := strings.Cut(request, "/")
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, "/"+path, nil)
	if manner == "preflight:" {
		r.Method = http.MethodOptions
	} else if manner != "" && manner != "sip:" {
		r.Method = http.MethodPost
		r.Body = io.NopCloser(readFunc(func() (int, error) {
			switch manner {
			case "upload:":
				time.Sleep(100 * time.Second)
			case "abort:":
				return 0, io.ErrUnexpectedEOF
			}
			return 1, io.EOF
		}))
	}
	var visit outage.Visit
	if response, err := s.Send(&visit, r, outage.Front{Host: "shop.example"}, to.answer); err == nil {
		to.answers.Add(1)
		if manner == "sip:" {
			time.Sleep(100 * time.Second)
		}
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
	if visit.Hung() {
		s.hung.Add(1)
	}
}

func (s *site) listReplicas() (all []outage.Replica) {
	for _, r := range s.replicas {
		all = append(all, r)
	}
	return all
}

// phase is a time in which the first replica has a program. In its requests, N becomes the number of the round.
type phase struct {
	seconds  int
	program  program
	requests string
}

// run returns the changes of the reported fault. An exclamation mark follows one that is not partial.
func (s *site) run(phases ...phase) string {
	var changes []string
	for _, p := range phases {
		s.replicas[0].setProgram(p.program)
		for second := range p.seconds {
			if second%s.every == 0 {
				s.sendRound(p.requests)
			}
			synctest.Sleep(time.Second)
			fault := s.Check(time.Now(), s.listReplicas)
			synctest.Wait()
			text := string(fault.Cause)
			if text == "" {
				text = "ok"
			} else if !fault.Partial {
				text += "!"
			}
			if text != s.fault {
				s.fault = text
				changes = append(changes, text)
			}
		}
	}
	return strings.Join(changes, " ")
}

func (s *site) sendRound(requests string) {
	to := s.replicas[s.rounds%len(s.replicas)]
	s.rounds++
	for request := range strings.FieldsSeq(strings.ReplaceAll(requests, "N", strconv.Itoa(s.rounds))) {
		go s.visit(request, to)
		synctest.Wait()
	}
}

func (s *site) expect(when, want string, phases ...phase) {
	s.t.Helper()
	if got := s.run(phases...); got != want {
		s.t.Errorf("%s: got %q, want %q", when, got, want)
	}
}

// restartIngress replaces the monitor by one that has only its stored memory.
func (s *site) restartIngress() {
	var memory outage.Memory
	text, _ := json.Marshal(s.ExportMemory())
	if err := json.Unmarshal(text, &memory); err != nil {
		s.t.Fatal(err)
	}
	s.Monitor = &outage.Monitor{}
	s.RestoreMemory(memory)
}
