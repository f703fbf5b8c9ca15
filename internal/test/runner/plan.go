package main

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// test is a top-level test.
type test struct{ pkg, name string }

func (t test) String() string { return t.pkg + "." + t.name }

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w*)\(\w+ \*testing\.[TF]\)`)

const module = "github.com/muster-cloud/muster"

// findTests returns the tests of the module in the working directory, and the packages that start other programs.
func findTests() (tests []test, external map[string]bool, err error) {
	const format = `{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}};` +
		`{{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`
	list := exec.Command("go", "list", "-f", format, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, nil, fmt.Errorf("list the packages: %w", err)
	}
	external = map[string]bool{}
	for line := range strings.Lines(string(out)) {
		files, imports, _ := strings.Cut(line, ";")
		words := strings.Fields(files)
		pkg := folderOf(words[0])
		external[pkg] = slices.ContainsFunc(strings.Fields(imports), startsPrograms)
		for _, file := range words[1:] {
			source, err := os.ReadFile(filepath.Join(pkg, file))
			if err != nil {
				return nil, nil, err
			}
			for _, found := range testFunction.FindAllSubmatch(source, -1) {
				tests = append(tests, test{pkg, string(found[1])})
			}
		}
	}
	return tests, external, nil
}

func folderOf(importPath string) string {
	return filepath.Clean("./" + strings.TrimPrefix(importPath, module))
}

// plan divides the tests of the module.
type plan struct {
	run, skip []test
	leftOut   []string // a line for each rule whose tests are skipped
}

// newPlan leaves out the tests of higher tiers, and those whose needs the machine lacks. Above the quick tier, such a
// lack is an error.
func newPlan(tests []test, t tier, lacks func(need string) bool) (plan, error) {
	var p plan
	var unmet []string
	rest := slices.Clone(tests)
	for _, r := range rules() {
		var matched []test
		rest = slices.DeleteFunc(rest, func(one test) bool {
			matches := r.tests.MatchString(one.String())
			if matches {
				matched = append(matched, one)
			}
			return matches
		})
		why := r.obstacle(t, lacks)
		if why == "" || len(matched) == 0 {
			p.run = append(p.run, matched...)
			continue
		}
		p.skip = append(p.skip, matched...)
		line := fmt.Sprintf("%s (%d): %s", r.what, len(matched), why)
		p.leftOut = append(p.leftOut, line)
		if r.tier <= t {
			unmet = append(unmet, line)
		}
	}
	if t > quick && len(unmet) > 0 {
		return p, fmt.Errorf("%s leaves none of its tests out, and this machine cannot run these:\n  %s",
			t.command(), strings.Join(unmet, "\n  "))
	}
	return p, nil
}

// obstacle says why the tests of the rule don't run, or returns "".
func (r rule) obstacle(t tier, lacks func(string) bool) string {
	if r.tier > t {
		return "in " + r.tier.command()
	}
	if i := slices.IndexFunc(r.needs, lacks); i >= 0 {
		return "they need " + r.needs[i]
	}
	return ""
}

// arguments returns the arguments of go test for the planned tests of some packages, or nil if there are none.
func (p plan) arguments(cacheKey string, includes func(pkg string) bool) []string {
	packages := map[string]bool{}
	for _, t := range p.run {
		if includes(t.pkg) {
			packages["./"+t.pkg] = true
		}
	}
	if len(packages) == 0 {
		return nil
	}
	skip := []string{cacheKey}
	for _, t := range p.skip {
		if packages["./"+t.pkg] {
			skip = append(skip, t.name)
		}
	}
	// The slow packages server and registry come last in the alphabet, and should start first.
	order := slices.Sorted(maps.Keys(packages))
	slices.Reverse(order)
	return append([]string{"-skip=^(" + strings.Join(skip, "|") + ")$"}, order...)
}
