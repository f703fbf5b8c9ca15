package problems_test

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/watch"
)

// attach restarts the server with a part that fails while the fault is on.
func attach(p *healthtest.FaultyCluster, part func(*registry.Registry)) {
	if p.Setup.Opened == nil {
		p.Setup.Opened = part
		healthtest.Reopen(p.AlertCluster, p.Setup)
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
func presentProblems(p *healthtest.FaultyCluster, code string) []*model.Problem {
	found, _ := ofCode(p.Follow(p.T, fixture.Ctx, &model.HealthFilter{All: true}, watch.Request{Initial: true})(), code)
	return found
}

func awaitProblems(p *healthtest.FaultyCluster, code string, want int) []*model.Problem {
	p.T.Helper()
	for range 200 {
		p.RunFor(10 * time.Second)
		if found := presentProblems(p, code); len(found) == want {
			return found
		}
	}
	p.T.Fatalf("%s does not have %d problems: %v", code, want, p.WhyCluster(fixture.Ctx).Because)
	return nil
}

// consoleWhy returns what the first page gets.
func consoleWhy(p *healthtest.FaultyCluster) (why *model.Why) {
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

func (s fullDisk) CheckDisk(context.Context) (model.Disk, error) {
	d := model.Disk{Free: 1 << 40, Size: 1 << 40}
	if s.full.Load() {
		d.Failure = "the disk is full"
	}
	return d, nil
}
