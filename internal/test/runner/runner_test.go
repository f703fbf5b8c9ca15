package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestPlan(t *testing.T) {
	t.Chdir("../../..")
	tests, external, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	nothing := func(tier.Need) bool { return false }
	if p, err := newPlan(tests, tier.All, "", nothing); err != nil || len(p.run) != len(tests) {
		t.Errorf("no tier runs %v", p.leftOut)
	}
	readme := tier.Test{Package: "internal/test/readme", Name: "TestManual_README"}
	journey := tier.Test{Package: e2e, Name: "TestJourney"}
	if p, _ := newPlan(tests, tier.Quick, "", nothing); !p.privileged[readme] || slices.Contains(p.run, journey) {
		t.Errorf("the quick tier leaves out %v", p.leftOut)
	}
	for name, m := range map[string]tier.Machine{
		"a user":              {User: 1000, Isolation: isolate.User},
		"root in a container": {Isolation: isolate.None, HasCgroups: true},
		"read-only cgroups":   {Isolation: isolate.Privileged},
	} {
		if p, err := newPlan(tests, tier.Quick, "", m.Lacks); err != nil || slices.Contains(p.run, readme) {
			t.Errorf("%s: it leaves out %v: %v", name, p.leftOut, err)
		}
	}
	for _, missing := range []tier.Need{tier.Root, "restic", "traefik"} {
		_, err := newPlan(tests, tier.Full, "", func(need tier.Need) bool { return need == missing })
		if err == nil || !strings.Contains(err.Error(), "in need of "+string(missing)) {
			t.Errorf("the full tier without %s: %v", missing, err)
		}
	}
	for pkg, want := range map[string]bool{e2e: true, driver: true, "internal/test/deptest": true, "server/registry": false} {
		if external[pkg] != want {
			t.Errorf("%s starts other programs: %t", pkg, external[pkg])
		}
	}
}

// .ci/run and the stages of .ci/full together run the full tier, and each test only once.
func TestPlan_TheGateAndTheStagesLeaveNoTestOut(t *testing.T) {
	t.Chdir("../../..")
	tests, _, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	lacksNothing := func(tier.Need) bool { return false }
	runs := map[tier.Test]int{}
	count := func(chosen tier.Tier, stage string) {
		p, err := newPlan(tests, chosen, stage, lacksNothing)
		if err != nil || len(p.run) == 0 {
			t.Fatalf("%s %s has %d tests: %v", chosen, stage, len(p.run), err)
		}
		for _, one := range p.run {
			runs[one]++
		}
	}

	count(tier.Gate, "")
	for _, stage := range stages {
		count(tier.Full, stage)
	}

	for _, one := range tests {
		if one.Tier <= tier.Full && runs[one.Test] != 1 {
			t.Errorf("%s runs %d times, want once", one.Test, runs[one.Test])
		}
	}
}

// isolate selects each test with -run, so without tier.Default a plain go test would run the tests of every tier.
func TestPlan_IsolatedPackagesStateADefault(t *testing.T) {
	t.Chdir("../../..")
	tests, _, err := findTests()
	if err != nil {
		t.Fatal(err)
	}
	selective := map[string]bool{}
	for _, one := range tests {
		if one.Tier > tier.Quick || len(one.Needs) > 0 {
			selective[one.Package] = true
		}
	}
	for pkg := range selective {
		if testFilesContain(t, pkg, "isolate.Run(m, ") && !testFilesContain(t, pkg, "\ttier.Default(") {
			t.Errorf("the TestMain of %s must call tier.Default before isolate.Run", pkg)
		}
	}
}

func testFilesContain(t *testing.T, pkg, text string) bool {
	t.Helper()
	files, _ := filepath.Glob(pkg + "/*_test.go") // it fails only for a bad pattern
	return slices.ContainsFunc(files, func(file string) bool {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(source), text)
	})
}

func TestPlan_StartsTheLargestPackageFirst(t *testing.T) {
	tests := []tier.Test{
		{Package: "a", Name: "TestOne"},
		{Package: "b", Name: "TestOne"},
		{Package: "b", Name: "TestTwo"},
		{Package: "c", Name: "TestOne"},
	}
	got := plan{all: tests, run: tests}.arguments("key", func(tier.Test) bool { return true })
	if want := []string{"-run=.", "-skip=^(key)$", "./b", "./a", "./c"}; !slices.Equal(got, want) {
		t.Errorf("the arguments are %q, want %q", got, want)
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
		"it skips itself":      {event{Action: "skip", Test: "TestA"}, false, "did not finish: cmd/muster/cli.TestA"},
		"only a subtest ended": {event{Action: "pass", Test: "TestA/b"}, false, "0 passed, 1 failed"},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out, plan{run: []tier.Test{{Package: "cmd/muster/cli", Name: "TestA"}}})
			c.last.Package = "github.com/muster-cloud/muster/cmd/muster/cli"
			r.record(event{Action: "output", Package: c.last.Package, Test: "TestA/b", Output: "the cause\n"})
			r.record(c.last)
			if r.summarize() != c.passes || !strings.Contains(out.String(), c.says) {
				t.Errorf("want passed %t and %q:\n%s", c.passes, c.says, &out)
			}
		})
	}
}
