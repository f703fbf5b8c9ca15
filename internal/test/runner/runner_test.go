package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/isolate"
)

func TestPlan(t *testing.T) {
	t.Chdir("../../..")
	tests, external, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rules() {
		if !slices.ContainsFunc(tests, func(one test) bool { return r.tests.MatchString(one.String()) }) {
			t.Errorf("the rule %q matches no test", r.what)
		}
	}
	nothing := func(string) bool { return false }
	if p, err := newPlan(tests, all, nothing); err != nil || len(p.run) != len(tests) {
		t.Errorf("no tier runs %v", p.skip)
	}
	journey, kill := test{e2e, "TestJourney"}, test{e2e, "TestKill_AtEachStep"}
	if p, _ := newPlan(tests, quick, nothing); !slices.Contains(p.run, journey) || !slices.Contains(p.skip, kill) {
		t.Errorf("the quick tier leaves out %q", p.leftOut)
	}
	for name, m := range map[string]machine{
		"a user":              {user: 1000, isolation: isolate.User},
		"root in a container": {isolation: isolate.None, hasCgroups: true},
		"read-only cgroups":   {isolation: isolate.Privileged},
	} {
		p, err := newPlan(tests, quick, m.lacks)
		if err != nil || !slices.Contains(p.skip, journey) || !strings.Contains(strings.Join(p.leftOut, ""), root) {
			t.Errorf("%s: it leaves out %q: %v", name, p.leftOut, err)
		}
	}
	for _, missing := range []string{root, "restic", "traefik"} {
		_, err := newPlan(tests, ci, func(need string) bool { return need == missing })
		if err == nil || !strings.Contains(err.Error(), "they need "+missing) {
			t.Errorf("CI without %s: %v", missing, err)
		}
	}
	for pkg, want := range map[string]bool{e2e: true, driver: true, "internal/test/deptest": true, "registry": false} {
		if external[pkg] != want {
			t.Errorf("%s starts other programs: %t", pkg, external[pkg])
		}
	}
}

func TestReport(t *testing.T) {
	for name, c := range map[string]struct {
		last   event
		passes bool
		says   string
	}{
		"it passes":            {event{Action: "pass", Test: "TestA"}, true, "1 passed, 0 failed"},
		"it fails":             {event{Action: "fail", Test: "TestA"}, false, "the cause"},
		"its package crashes":  {event{Action: "fail"}, false, "the cause"},
		"it skips itself":      {event{Action: "skip", Test: "TestA"}, false, "did not finish: cli.TestA"},
		"only a subtest ended": {event{Action: "pass", Test: "TestA/b"}, false, "0 passed, 1 failed"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out, plan{run: []test{{"cli", "TestA"}}})
			c.last.Package = "github.com/muster-cloud/muster/cli"
			r.record(event{Action: "output", Package: c.last.Package, Test: "TestA/b", Output: "the cause\n"})
			r.record(c.last)
			if r.summarize() != c.passes || !strings.Contains(out.String(), c.says) {
				t.Errorf("want passed %t and %q:\n%s", c.passes, c.says, &out)
			}
		})
	}
}
