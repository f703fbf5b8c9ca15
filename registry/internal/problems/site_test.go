package problems_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

// faultyCluster is a cluster with alerts in which a test turns one fault on and off.
type faultyCluster struct {
	*fixture.AlertCluster
	on    atomic.Bool
	setup fixture.Setup // of each start of the server
	tick  func()        // runs before each round of reports; may be nil
}

func (p *faultyCluster) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); synctest.Wait() {
		if p.tick != nil {
			p.tick()
		}
		p.ReportAll()
		time.Sleep(5 * time.Second)
	}
}

// attach restarts the server with a part that fails while the fault is on.
func (p *faultyCluster) attach(part func(*registry.Registry)) {
	if p.setup.Opened == nil {
		p.setup.Opened = part
		reopen(p.AlertCluster, p.setup)
	}
}

// ofCode returns the problems with a code, and the statuses of the condition of that name.
func ofCode(events []*model.Event, code string) (problems []*model.Problem, statuses []string) {
	for _, e := range events {
		if p := e.Problem(); p != nil && p.Code == code {
			problems = append(problems, p)
		} else if e.ObjectID == code {
			statuses = append(statuses, e.Status)
		}
	}
	return problems, statuses
}

// presentProblems returns those with a code that a new watcher gets.
func (p *faultyCluster) presentProblems(code string) []*model.Problem {
	found, _ := ofCode(p.Follow(p.T, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{Initial: true})(), code)
	return found
}

func (p *faultyCluster) awaitProblems(code string, want int) []*model.Problem {
	p.T.Helper()
	for range 200 {
		p.run(10 * time.Second)
		if found := p.presentProblems(code); len(found) == want {
			return found
		}
	}
	p.T.Fatalf("%s does not have %d problems: %v", code, want, p.WhyCluster(fixture.Ctx).Because)
	return nil
}

// consoleWhy returns what the first page gets.
func (p *faultyCluster) consoleWhy() (why *model.Why) {
	_ = p.Overview(fixture.Ctx, nil, func(o *model.Overview) error {
		why = o.Why
		return io.EOF
	})
	return why
}

// brokenParts are the parts of a server outside of the registry.
type brokenParts struct {
	registry.Certificates
	registry.ImageSource
	on *atomic.Bool
}

func (brokenParts) Last() *model.Backup { return nil }

func (b brokenParts) Late() (string, time.Time) {
	return fixture.When(b.on.Load(), "the place is full"), time.Now()
}

func (b brokenParts) Lost() ([]string, time.Time) {
	return fixture.When(b.on.Load(), []string{fixture.Digest("1")}), time.Now()
}

func (b brokenParts) Authorities() []*model.CertificateAuthority {
	return fixture.When(b.on.Load(), []*model.CertificateAuthority{{Issues: true, NotAfter: time.Now().Add(time.Hour)}})
}

func (brokenParts) Pull(context.Context, registry.PullOrder) error {
	return model.Errorf(model.NotFound, "there is no such tag")
}

type lowDisk fullDisk

func (s lowDisk) CheckDisk(context.Context) (model.Disk, error) {
	return model.Disk{Free: fixture.When[int64](!s.full.Load(), 1<<40), Size: 1 << 40}, nil
}
