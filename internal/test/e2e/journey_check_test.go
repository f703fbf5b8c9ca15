package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// step runs a step during which no visitor may see an error.
func (j *journey) step(name string, do func()) { j.runStep(name, do, false) }

// outage runs a step during which requests may fail.
func (j *journey) outage(name string, do func()) { j.runStep(name, do, true) }

func (j *journey) runStep(name string, do func(), mayFail bool) {
	whole := j.t
	passed := whole.Run(name, func(t *testing.T) {
		j.t = t
		do()
		for _, p := range j.projects() {
			j.checkProject(p)
			if failures := p.visitors.takeFailures(); len(failures) > 0 && !mayFail {
				t.Errorf("%d writes to %s failed, first: %v", len(failures), p.name, failures[0])
			}
		}
		j.checkProblems()
	})
	j.t = whole
	if !passed {
		whole.FailNow() // the next steps build on this one
	}
}

// checkProject checks that a project runs, takes writes, and has all of its acknowledged rows and none of the other's.
func (j *journey) checkProject(p *project) {
	j.awaitApp(p.db, model.AppRunning)
	j.awaitApp(p.web, model.AppRunning)
	before := len(p.visitors.acknowledged())
	until(j.t, p.name+" takes writes", func() bool { return len(p.visitors.acknowledged()) >= before+4 })
	want, hosts := p.visitors.acknowledged(), j.hostsOf(p.web)
	if len(hosts) != 2 {
		j.t.Errorf("%s has %d replicas, want 2", p.web, len(hosts))
	}
	for _, m := range hosts {
		var rows []string
		until(j.t, p.web+" reads its rows", func() bool { // after an outage, a replica may still be starting
			text, err := p.visitors.request(j.t.Context(), m, http.MethodGet, "/lines")
			rows = strings.Fields(text)
			return err == nil
		})
		if got, err := p.visitors.request(j.t.Context(), m, http.MethodGet, "/"); got != p.name+" "+p.version {
			j.t.Errorf("%s on %s answers %q, want version %s: %v", p.web, m.name, got, p.version, err)
		}
		stored := map[string]bool{}
		for _, row := range rows {
			stored[row] = true
		}
		if i := slices.IndexFunc(want, func(row string) bool { return !stored[row] }); i >= 0 {
			j.t.Errorf("the acknowledged row %s is lost; %s has %d of %d", want[i], p.db, len(rows), len(want))
		}
		if i := slices.IndexFunc(rows, func(row string) bool { return !strings.HasPrefix(row, p.name) }); i >= 0 {
			j.t.Errorf("%s has the other project's row %s", p.db, rows[i])
		}
	}
}

// visitors write rows through a project's web app. Like browsers with a name of two addresses, they try the other
// machine if they cannot connect to one.
type visitors struct {
	port string
	http *http.Client

	mu       sync.Mutex
	acked    []string
	failures []error
	outages  []outage
	failing  bool
}

func (j *journey) startVisitors(p *project) {
	transport := j.net.transport(laptop)
	transport.DisableKeepAlives = true
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second) // a lost machine does not answer
		defer cancel()
		return j.net.dial(ctx, laptop, network, addr)
	}
	p.visitors = &visitors{port: p.webPort, http: &http.Client{Transport: transport, Timeout: 30 * time.Second}}
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	j.net.ending(cancel, &writing)
	writing.Go(func() {
		hosts := []*machine{j.first, j.second}
		for n := 1; ctx.Err() == nil; n++ {
			p.visitors.write(ctx, hosts, fmt.Sprint(p.name, "-", n))
			slices.Reverse(hosts)
			time.Sleep(100 * time.Millisecond) // not a ticker, which would leave a slow host no time for other work
		}
	})
}

func (v *visitors) write(ctx context.Context, hosts []*machine, row string) {
	began := time.Now()
	_, err := v.request(ctx, hosts[0], http.MethodPut, "/lines/"+row)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
		_, err = v.request(ctx, hosts[1], http.MethodPut, "/lines/"+row)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.noteResult(began, err)
	if err != nil {
		v.failures = append(v.failures, err)
	} else {
		v.acked = append(v.acked, row)
	}
}

func (v *visitors) request(ctx context.Context, m *machine, method, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addressOf(m.number)+":"+v.port+path, nil)
	if err != nil {
		return "", err
	}
	response, err := v.http.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

func (v *visitors) acknowledged() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.acked)
}

// forgetAfter accepts the loss of all but the first n rows.
func (v *visitors) forgetAfter(n int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.acked = v.acked[:n]
}

func (v *visitors) takeFailures() []error {
	v.mu.Lock()
	defer v.mu.Unlock()
	failures := v.failures
	v.failures = nil
	return failures
}
