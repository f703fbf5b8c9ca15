package access_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/access"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// aliceDoing returns the context of a request of the ADMIN alice, with the action and the target for the audit log.
func aliceDoing(action, target string) context.Context {
	return model.WithPrincipal(context.Background(), model.Principal{
		Name: "alice", Role: model.Admin, Addr: "192.0.2.1", Action: action, Target: target,
	})
}

// auditLines returns the matching entries, oldest first, as "CALLER ACTION(TARGET) OUTCOME", with " xN" for a count.
func auditLines(t *testing.T, w *fixture.Server, f *model.AuditFilter) []string {
	t.Helper()
	var lines []string
	page := model.PageInput{First: new(100)}
	for {
		c, err := w.Audit(context.Background(), f, page)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range c.Edges {
			line := fmt.Sprintf("%s %s(%s) %s", e.Node.Name, e.Node.Action, e.Node.Target, e.Node.Outcome)
			if e.Node.Count > 1 {
				line += fmt.Sprintf(" x%d", e.Node.Count)
			}
			lines = append(lines, line)
		}
		if !c.PageInfo.HasNextPage {
			slices.Reverse(lines)
			return lines
		}
		page.After = c.PageInfo.EndCursor
	}
}

// The audit log has one entry for each accepted request of a caller, even for a repeated cordon that changes nothing.
// The reports of agents and an invalid request leave no entry.
func TestAudit_WhatWasDone(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	n := joinNode(t, w, "n1") // what agents say is not for the audit
	for range 2 {
		if _, _, err := w.Fleet.CordonNode(aliceDoing("cordonNode", "n1"), "n1", ""); err != nil { // the second time changes nothing
			t.Fatal(err)
		}
	}
	if _, _, err := w.Fleet.UncordonNode(aliceDoing("uncordonNode", string(n.UID)), "n1"); err != nil {
		t.Fatal(err)
	}
	i, _, err := w.Fleet.LaunchInstance(aliceDoing("launchInstance", ""), fixture.Launch(model.Nano))
	if err != nil {
		t.Fatal(err)
	}
	w.Report(t, n, firstReport, map[model.InstanceID]model.InstanceStatus{i.ID: model.Running})
	k, _, _, err := w.Access.CreateAccessKey(aliceDoing("createAccessKey", "ci"), model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Access.RevokeAccessKey(aliceDoing("revokeAccessKey", ""), k.ID); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Access.CreateSignIn(aliceDoing("createSignIn", ""), time.Minute, access.SessionTTL); err != nil {
		t.Fatal(err)
	}
	_, _, err = w.Fleet.LabelNode(aliceDoing("labelNode", "n1"), model.LabelInput{ID: "n1", Set: tooManyLabels()})
	fixture.WantCode(t, err, model.Invalid)
	want := []string{
		"alice cordonNode(n1) DONE", "alice cordonNode(n1) DONE", "alice uncordonNode(n1) DONE", "alice launchInstance(i-1) DONE",
		"alice createAccessKey(k-1) DONE", "alice revokeAccessKey(k-1) DONE", "alice createSignIn() DONE",
	}
	if got := auditLines(t, w, nil); !slices.Equal(got, want) {
		t.Errorf("the audit says\n%q, want\n%q", got, want)
	}
}

func tooManyLabels() model.Map {
	m := model.Map{}
	for k := range model.MaxMapEntries + 1 {
		m[fmt.Sprint(k)] = "x"
	}
	return m
}

// If the disk fails at any point of a commit, a restarted server has either both the change and its audit entry, or
// neither.
func TestAudit_ComesWithTheCommitOrNotAtAll(t *testing.T) {
	t.Parallel()
	for at, done := range map[store.Point]bool{
		store.BeforeWrite: false, store.BeforeCommit: false, store.DuringCommit: false, store.AfterCommit: true,
	} {
		t.Run(string(at), func(t *testing.T) {
			dir, armed := t.TempDir(), false
			w := fixture.Open(t, fixture.Setup{Dir: dir, Fault: func(p store.Point) error {
				if armed && p == at {
					armed = false
					return errors.New("the disk is gone")
				}
				return nil
			}})
			joinNode(t, w, "n1")
			armed = true
			_, _, _ = w.Fleet.CordonNode(aliceDoing("cordonNode", "n1"), "n1", "")
			fixture.Eventually(t, "the state is loaded", func() bool { return w.Ready() == nil })
			w.Stop()
			w = fixture.Open(t, fixture.Setup{Dir: dir})
			if got := len(auditLines(t, w, nil)) == 1; got != done || w.View().LiveNode("n1").Schedulable == done {
				t.Errorf("in the audit: %v, cordoned: %v, want %v", got, !w.View().LiveNode("n1").Schedulable, done)
			}
		})
	}
}

// A flood of refusals takes one commit, and equal refusals share one entry with a count. The entry of an internal error
// hides the error's text, and a quiet hour commits nothing.
func TestAudit_Refusals(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, l *fixture.CountingStore) {
		p := model.PrincipalOf(aliceDoing("stopInstance", "i-1"))
		no := model.Errorf(model.Forbidden, "no")
		before := l.Commits
		for range 1000 {
			w.AuditRefused(p, no)
		}
		p.Target = "i-2"
		w.AuditRefused(p, no)
		p.Addr = "192.0.2.2"
		w.AuditRefused(p, no)
		w.AuditRefused(p, errors.New("dial /run/secret: refused"))
		synctest.Sleep(1500 * time.Millisecond)
		if n := l.Commits - before; n != 1 {
			t.Errorf("%d commits for a flood, want 1", n)
		}
		want := []string{
			"alice stopInstance(i-1) FORBIDDEN x1000", "alice stopInstance(i-2) FORBIDDEN", "alice stopInstance(i-2) FORBIDDEN", "alice stopInstance(i-2) INTERNAL",
		}
		if got := auditLines(t, w, nil); !slices.Equal(got, want) {
			t.Errorf("the audit says\n%q, want\n%q", got, want)
		}
		c, err := w.Audit(fixture.Ctx, nil, model.PageInput{First: new(1)})
		if err != nil || strings.Contains(c.Edges[0].Node.Reason, "secret") {
			t.Errorf("the reason of what is for nobody: %q, %v", c.Edges[0].Node.Reason, err)
		}
		before = l.Commits
		synctest.Sleep(time.Hour)
		if l.Commits != before {
			t.Errorf("%d commits in a quiet hour", l.Commits-before)
		}
	})
}

// If 50,000 refusals come from different addresses at once, the first 1024 get an audit entry each, and one further
// entry counts the rest.
func TestAudit_AFloodOfManyKindsIsBounded(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		const kinds, all = 1024, 50_000
		for k := range all {
			w.AuditRefused(model.Principal{Addr: fmt.Sprintf("192.0.2.%d", k), Action: "authenticate"}, model.Errorf(model.Unauthenticated, "no"))
		}
		synctest.Sleep(2 * time.Second)
		got := auditLines(t, w, nil)
		if len(got) != kinds+1 {
			t.Fatalf("%d entries", len(got))
		}
		if last := got[len(got)-1]; last != fmt.Sprintf(" () UNAUTHENTICATED x%d", all-kinds) {
			t.Errorf("the rest is %q", last)
		}
	})
}

// A refusal that comes right before the server stops is in the audit log after the restart.
func TestAudit_RefusalsAreThereAfterAStop(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	w.AuditRefused(model.PrincipalOf(aliceDoing("stopInstance", "i-1")), model.Errorf(model.Forbidden, "no"))
	w.Stop()
	if got := auditLines(t, fixture.Open(t, fixture.Setup{Dir: dir}), nil); len(got) != 1 {
		t.Errorf("the audit says %q", got)
	}
}

// People paste keys where ids belong. The audit log is kept for years, so it stores "[secret]" in place of a key, a
// part of a key or a join token.
func TestAudit_HoldsNoKeyThatWasPasted(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	_, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer})
	token := auth.JoinToken{ID: "t-1", Secret: auth.NewSecret(), Pin: auth.Pin{1}}.Text()
	for _, secret := range []string{text, token, text[:40]} {
		p := model.PrincipalOf(aliceDoing("revokeAccessKey", secret))
		w.AuditRefused(p, model.Errorf(model.NotFound, "no key %q", secret))
	}
	c, err := w.Audit(fixture.Ctx, nil, model.PageInput{})
	if err != nil || len(c.Edges) == 0 {
		t.Fatal(c, err)
	}
	for _, e := range c.Edges {
		if all := fmt.Sprint(*e.Node); strings.Contains(all, text[11:30]) || strings.Contains(all, token[17:40]) || !strings.Contains(all, "[secret]") {
			t.Errorf("the audit has %s", all)
		}
	}
}

// Each field of a filter selects only the matching audit entries. Pages list the entries newest first, and a malformed
// cursor is INVALID.
func TestAudit_FiltersAndPages(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		joinNode(t, w, "n1")
		began := time.Now()
		k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator})
		p := model.PrincipalOf(w.Holder(t, text))
		p.Action, p.Target = "cordonNode", "n1"
		for range 5 {
			if _, _, err := w.Fleet.CordonNode(model.WithPrincipal(fixture.Ctx, p), "n1", ""); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Hour)
		w.AuditRefused(model.PrincipalOf(aliceDoing("stopInstance", "i-1")), model.Errorf(model.Forbidden, "no"))
		yes, no := true, false
		for name, c := range map[string]struct {
			filter      *model.AuditFilter
			wantEntries int
		}{
			"nothing":          {filter: nil, wantEntries: 6},
			"an empty one":     {filter: &model.AuditFilter{}, wantEntries: 6},
			"a key":            {filter: &model.AuditFilter{Key: new(string(k.ID))}, wantEntries: 5},
			"another key":      {filter: &model.AuditFilter{Key: new("k-9")}, wantEntries: 0},
			"no key":           {filter: &model.AuditFilter{Key: new("")}, wantEntries: 1},
			"an action":        {filter: &model.AuditFilter{Action: new("cordonNode")}, wantEntries: 5},
			"a target":         {filter: &model.AuditFilter{Target: new("i-1")}, wantEntries: 1},
			"what was refused": {filter: &model.AuditFilter{Refused: &yes}, wantEntries: 1},
			"what was done":    {filter: &model.AuditFilter{Refused: &no}, wantEntries: 5},
			"from some moment": {filter: &model.AuditFilter{Since: new(began.Add(time.Minute))}, wantEntries: 1},
			"from its beginning": {
				filter:      &model.AuditFilter{Since: new(began.In(time.FixedZone("", 3600)))},
				wantEntries: 6,
			},
			"an injection": {filter: &model.AuditFilter{Action: new(`" OR 1=1 --`)}, wantEntries: 0},
		} {
			if got := auditLines(t, w, c.filter); len(got) != c.wantEntries {
				t.Errorf("%s selects %q, want %d", name, got, c.wantEntries)
			}
		}
		var ids []int64
		page := model.PageInput{First: new(2)}
		for {
			c, err := w.Audit(fixture.Ctx, nil, page)
			if err != nil || c.PageInfo.HasPreviousPage != (page.After != nil) {
				t.Fatal(c.PageInfo, err)
			}
			for _, e := range c.Edges {
				ids = append(ids, e.Node.ID)
			}
			if !c.PageInfo.HasNextPage {
				break
			}
			page.After = c.PageInfo.EndCursor
		}
		if len(ids) != 6 || !slices.IsSortedFunc(ids, func(a, b int64) int { return int(b - a) }) {
			t.Errorf("pages of %v", ids)
		}
		for _, after := range []string{"?", "aGVsbG8", "LTE"} { // none, "hello", "-1"
			_, err := w.Audit(fixture.Ctx, nil, model.PageInput{After: &after})
			fixture.WantCode(t, err, model.Invalid)
		}
	})
}

// With KeepAudit of 24 hours, the server deletes an entry that is 25 hours old, and keeps one that is 13 hours old.
func TestAudit_IsKeptByAge(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		w := fixture.Open(t, fixture.Setup{Dir: dir, Opts: fixture.ForDays(core.Options{KeepAudit: 24 * time.Hour})})
		w.AuditRefused(model.Principal{Action: "old"}, model.Errorf(model.Forbidden, "no"))
		time.Sleep(12 * time.Hour)
		w.AuditRefused(model.Principal{Action: "new"}, model.Errorf(model.Forbidden, "no"))
		synctest.Sleep(13 * time.Hour)
		if got := auditLines(t, w, nil); len(got) != 1 || !strings.Contains(got[0], "new") {
			t.Errorf("the audit says %q", got)
		}
		w.Stop()
	})
}

// If a key is revoked while its holder sends many requests, no change by that key comes after the revocation in the
// change log.
func TestRevocation_IsTheLastOfAKey(t *testing.T) {
	t.Parallel()
	w := fixture.Open(t, fixture.Setup{})
	joinNode(t, w, "n1")
	k, text := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Operator})
	holder := w.Holder(t, text)
	var wait sync.WaitGroup
	for range 8 {
		wait.Go(func() {
			for range 50 {
				if _, _, err := w.Fleet.LabelNode(holder, model.LabelInput{ID: "n1", Set: model.Map{"at": time.Now().String()}}); err != nil {
					if model.CodeOf(err) != model.Unauthenticated {
						t.Error(err)
					}
					return
				}
			}
		})
	}
	_, revoked, err := w.Access.RevokeAccessKey(fixture.Ctx, k.ID)
	if err != nil {
		t.Fatal(err)
	}
	wait.Wait()
	changes, err := w.Database.ChangesAfter(fixture.Ctx, revoked, 100)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range changes {
		if c.ActorKey == k.ID {
			t.Errorf("revision %d is the key's, which was revoked at or before %d", c.Revision, revoked)
		}
	}
}

// A deployment that creates a service and an instance is found in the audit log by its name and by each id, but not by
// a part of an id or by a wildcard.
func TestAudit_FindsEachObjectOfAnEntry(t *testing.T) {
	t.Parallel()
	fixture.InVirtualTime(t, func(t *testing.T, w *fixture.Server, _ *fixture.CountingStore) {
		joinNode(t, w, "n1")
		in := model.DeployServiceInput{Name: "web", Type: new(model.Nano), Image: "minimal", Command: []string{"x"}}
		if _, _, err := w.Services.DeployService(aliceDoing("deployService", "web"), in); err != nil {
			t.Fatal(err)
		}
		for target, want := range map[string]int{"web": 1, "svc-1": 1, "i-1": 1, "i-1 svc-1": 1, "svc": 0, "%": 0} {
			if got := auditLines(t, w, &model.AuditFilter{Target: &target, Action: new("DEPLOYSERVICE")}); len(got) != want {
				t.Errorf("%s selects %q, want %d", target, got, want)
			}
		}
	})
}
