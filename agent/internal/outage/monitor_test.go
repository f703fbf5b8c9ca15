package outage_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/internal/outage"
)

// The results of a program besides status codes.
const (
	hangs = -iota // until the program changes
	refuses
	hasFullQueue
	answersLate
)

// program has the result for each path; "" stands for all others. The default is 200.
type program map[string]int

type replica struct {
	name            string
	program         atomic.Pointer[program]
	answers, probes atomic.Uint32
}

func (p *replica) Name() string    { return p.name }
func (p *replica) Answers() uint32 { return p.answers.Load() }

func (p *replica) Probe(r *http.Request, _ bool) (*http.Response, error) {
	p.probes.Add(1)
	return p.answer(r)
}

func (p *replica) answer(r *http.Request) (*http.Response, error) {
	for began := time.Now(); r.Context().Err() == nil; time.Sleep(time.Second / 4) {
		result := http.StatusOK
		for _, path := range []string{"", r.URL.Path} {
			if given, ok := (*p.program.Load())[path]; ok {
				result = given
			}
		}
		switch {
		case result == hasFullQueue:
			return nil, outage.ErrSilent
		case result == refuses:
			return nil, outage.ErrUnreachable
		case result > 0, result == answersLate && time.Since(began) > 40*time.Second:
			return &http.Response{StatusCode: max(result, http.StatusOK), Body: http.NoBody}, nil
		}
	}
	return nil, r.Context().Err()
}

// site is a route in virtual time.
type site struct {
	outage.Monitor
	replicas []*replica
	changes  []string // of the reported fault
}

func newSite(replicas int) *site {
	s := &site{changes: []string{"{  false}"}}
	for k := range replicas {
		s.replicas = append(s.replicas, &replica{name: fmt.Sprint("web-", k+1)})
		s.replicas[k].program.Store(&program{})
	}
	return s
}

func (s *site) visit(path string, to *replica) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	_, _ = s.Visit(r, outage.Front{Host: r.Host}, func(r *http.Request) (*http.Response, error) {
		response, err := to.answer(r)
		if err == nil {
			to.answers.Add(1)
		}
		return response, err
	})
}

// run gives the first replica a program, requests the paths every three seconds, and returns the changes.
func (s *site) run(seconds int, p program, paths string) string {
	s.replicas[0].program.Store(&p)
	known := len(s.changes)
	for second := range seconds {
		for path := range strings.FieldsSeq(paths) {
			if second%3 == 0 {
				go s.visit(path, s.replicas[second%len(s.replicas)])
				synctest.Wait()
			}
		}
		time.Sleep(time.Second)
		synctest.Wait()
		fault := fmt.Sprint(s.Check(time.Now(), func() (all []outage.Replica) {
			for _, r := range s.replicas {
				all = append(all, r)
			}
			return all
		}))
		synctest.Wait()
		if fault != s.changes[len(s.changes)-1] {
			s.changes = append(s.changes, fault)
		}
	}
	return strings.Join(s.changes[known:], "")
}

func TestMonitor_ReportsAnOutageOnceAndEndsItWithoutVisitors(t *testing.T) {
	for name, c := range map[string]struct {
		replicas int
		program  program
		paths    string
		want     string
	}{
		"a closed port":             {1, program{"": refuses}, "/a", "{no-connection web-1 false}"},
		"a frozen replica":          {1, program{"": hangs}, "/a", "{frozen web-1 false}"},
		"a full queue":              {1, program{"": hasFullQueue}, "/a", "{frozen web-1 false}"},
		"one of two is frozen":      {2, program{"": hangs}, "/a", "{frozen web-1 true}"},
		"one of two has errors":     {2, program{"": 500}, "/a", "{errors web-1 true}"},
		"errors":                    {1, program{"": 502}, "/a", "{errors web-1 false}"},
		"errors beside a scanner":   {1, program{"": 404, "/": 500}, "/ /x /y", "{errors web-1 false}"},
		"a database that hangs":     {1, program{"": hangs, "*": 200}, "/", "{slow web-1 false}"},
		"only the front page works": {1, program{"": 500, "/": 200}, "/a /b /c", "{pages  false}"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(c.replicas)
				if s.run(60, nil, c.paths); s.replicas[0].probes.Load() > 0 {
					t.Error("a working site is probed")
				}
				if got := s.run(24, c.program, c.paths); got != c.want {
					t.Errorf("after 24 s: %q, want %q", got, c.want)
				}
				if got := s.run(200, c.program, c.paths) + s.run(110, c.program, ""); got != "" {
					t.Errorf("the outage flaps: %s", got)
				}
				if got := s.run(25, nil, ""); got != "{  false}" {
					t.Errorf("after the repair: %q", got)
				}
				s.replicas[0].probes.Store(0)
				if s.run(120, nil, ""); s.replicas[0].probes.Load() > 0 {
					t.Error("the probes continue")
				}
			})
		})
	}
}

func TestMonitor_IgnoresWhatIsNoOutage(t *testing.T) {
	for name, c := range map[string]struct {
		before  string // the paths that have worked
		seconds int
		program program
		paths   string
	}{
		"odd requests":                  {"", 300, program{"": 500, "/": 404}, "/x /y /z /w"},
		"unknown methods":               {"", 300, program{"": 501}, "/"},
		"one broken page":               {"/ /a", 300, program{"/a": 500}, "/a"},
		"only the front page is broken": {"/ /a /b", 300, program{"/": 500}, "/ /a /b"},
		"an API without a front page":   {"/a", 300, program{"/": 500}, "/"},
		"long polls":                    {"/", 300, program{"/poll": answersLate}, "/poll"},
		"long polls at the front":       {"", 300, program{"/": answersLate}, "/"},
		"the pause of a backup":         {"/", 14, program{"": hangs}, "/"},
		"a restart":                     {"/", 12, program{"": refuses}, "/"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(1)
				if got := s.run(9, nil, c.before) + s.run(c.seconds, c.program, c.paths) + s.run(90, nil, ""); got != "" {
					t.Errorf("it reports %s", got)
				}
			})
		})
	}
}
