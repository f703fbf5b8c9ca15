package simulation_test

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// harms runs the judges of risks on every commit. The server runs them only on requests, and only if it expects that a
// judge reads the changes. So this check finds a report of an agent, background work or an overlooked request that
// gives a volume a second writer, leaves data behind or opens a door, although nobody has accepted that.
type harms struct {
	mu       sync.Mutex
	accepted []*acceptance
	pending  *judgedCommit // nil: the last commit has been judged
}

// acceptance is a risk, or the code of risks, that the person accepts.
type acceptance struct {
	risk    string
	project string // empty: any
}

// judgedCommit is a commit whose result is not visible yet.
type judgedCommit struct {
	server   *serverRun
	before   base.View
	batch    *model.Batch
	accepted []*acceptance
}

// accept lets the commits from now on cause some risks, until the person withdraws.
func (h *harms) accept(project string, risks ...string) (withdraw func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var added []*acceptance
	for _, risk := range risks {
		added = append(added, &acceptance{risk, project})
	}
	h.accepted = append(h.accepted, added...)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.accepted = slices.DeleteFunc(h.accepted, func(a *acceptance) bool { return slices.Contains(added, a) })
	}
}

// acceptRisksOf accepts what a request acknowledges, until it is answered. An undo asks for the earlier data of its
// project, and commits that later.
func (h *harms) acceptRisksOf(r request) (withdraw func()) {
	if r.input["withData"] != nil {
		h.accept(r.project.name, model.WarnVolumeLeftBehind)
	}
	acknowledge, _ := r.input[model.AcknowledgeField].([]string)
	return h.accept("", acknowledge...)
}

// awaitResult remembers a batch that the disk has taken, before the server shows it.
func (h *harms) awaitResult(l *serverRun, b *model.Batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.Registry != nil { // nil while the server opens its state
		h.pending = &judgedCommit{server: l, before: l.View(), batch: b, accepted: slices.Clone(h.accepted)}
	}
}

// judgeLastCommit reports the risks of the last commit that nobody has accepted. Call it before the next commit, and
// when the server has ended.
func (c *cluster) judgeLastCommit() {
	c.harms.mu.Lock()
	commit := c.harms.pending
	c.harms.pending = nil
	c.harms.mu.Unlock()
	if commit == nil {
		return
	}
	after := commit.server.View()
	if after.Head().Revision != commit.batch.To { // the server has loaded another state meanwhile
		return
	}
	for _, f := range commit.server.Judge(base.Comparison{Before: commit.before, After: after, Changes: commit.batch.Changes}) {
		project := base.ValueOrZero(appstate.App(after, f.Owner)).Project
		accepts := func(a *acceptance) bool {
			isForProject := a.project == "" || strings.EqualFold(a.project, project)
			return isForProject && f.IsAcknowledged([]string{a.risk})
		}
		if f.Risk != "" && !slices.ContainsFunc(commit.accepted, accepts) {
			c.fault("nobody has accepted %s, which %s has caused at revision %d: %s",
				f.Risk, commit.batch.Changes[0].Actor, commit.batch.To, f.Message)
		}
	}
}

// The check finds a harm that the server has let through, here with a consent that the person never gave.
func TestHarms_AreFoundInEveryCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, false)
		c.start()
		ctx := base.WithConsent(model.WithPrincipal(t.Context(), person()), model.WarnVolumeShared)

		for _, project := range []string{"shop", "blog"} {
			job := model.JobSettings{Name: "dump", Project: project, Image: "minimal", Command: []string{"dump"}}
			job.Volumes = []model.VolumeMount{{Name: "dumps", Path: "/dumps"}}
			_, _, err := c.serverRun.Load().Jobs.Create(ctx, model.CreateJobInput{Job: model.JobInput{JobSettings: job}})
			must(err)
		}
		c.stop()

		if faults := c.failed(); len(faults) != 1 || !strings.Contains(faults[0], "accepted VOLUME_SHARED:dumps") {
			t.Errorf("faults = %q, want one about the volume dumps", faults)
		}
	})
}
