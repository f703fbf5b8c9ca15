package tier

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// Tier is a set of tests. Each includes the ones before it.
type Tier int

// The tiers, from the smallest.
const (
	Quick Tier = iota
	CI
	All
)

// Command returns the command that runs the tier.
func (t Tier) Command() string { return [...]string{"make test", ".ci/run", "make test-all"}[t] }

// Test is a top-level test. Its Package is a folder of the module, such as agent/nspawn.
type Test struct{ Package, Name string }

func (t Test) String() string { return t.Package + "." + t.Name }

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)

// ReadTests returns the tests in some files of a package. top is the directory of the module.
func ReadTests(top, pkg string, files []string) ([]Test, error) {
	var tests []Test
	for _, file := range files {
		source, err := os.ReadFile(filepath.Join(top, pkg, file))
		if err != nil {
			return nil, err
		}
		for _, found := range testFunction.FindAllSubmatch(source, -1) {
			tests = append(tests, Test{pkg, string(found[1])})
		}
	}
	return tests, nil
}

// Rule assigns tests to a tier.
type Rule struct {
	What  string
	Tier  Tier
	Needs []string       // programs, and the constants of machine.go
	tests *regexp.Regexp // matches PACKAGE.TestName
}

func newRule(t Tier, what, tests string, needs ...string) *Rule {
	return &Rule{
		What:  what,
		Tier:  t,
		Needs: needs,
		tests: regexp.MustCompile("^(" + tests + ")$"),
	}
}

// Obstacle says why the tests of the rule don't run in a tier, or returns "".
func (r *Rule) Obstacle(t Tier, lacks func(need string) bool) string {
	if r.Tier > t {
		return "left to " + r.Tier.Command()
	}
	if i := slices.IndexFunc(r.Needs, lacks); i >= 0 {
		return "in need of " + r.Needs[i]
	}
	return ""
}

// NeedsPrivilege reports whether an ordinary user cannot run the tests of the rule.
func (r *Rule) NeedsPrivilege() bool {
	return slices.Contains(r.Needs, root) || slices.Contains(r.Needs, containerRoot)
}

// Downloads reports whether the tests of the rule need a network beyond loopback.
func (r *Rule) Downloads() bool { return slices.Contains(r.Needs, internet) }

// Table is a list of rules, whose last one matches every test.
type Table []*Rule

// Find returns the first rule that matches a test.
func (table Table) Find(t Test) *Rule {
	name := t.String()
	return table[slices.IndexFunc(table, func(r *Rule) bool { return r.tests.MatchString(name) })]
}
