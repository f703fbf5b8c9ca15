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

// findTests returns the tests of the module in the working directory.
func findTests() ([]test, error) {
	const format = `{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}}`
	list := exec.Command("go", "list", "-f", format, "./...")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages: %w", err)
	}
	var tests []test
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		pkg := folderOf(words[0])
		for _, file := range words[1:] {
			source, err := os.ReadFile(filepath.Join(pkg, file))
			if err != nil {
				return nil, err
			}
			for _, found := range testFunction.FindAllSubmatch(source, -1) {
				tests = append(tests, test{pkg, string(found[1])})
			}
		}
	}
	return tests, nil
}

func folderOf(importPath string) string {
	return filepath.Clean("./" + strings.TrimPrefix(importPath, "github.com/muster-cloud/muster"))
}

// plan divides the tests of the module.
type plan struct {
	run, skip []test
	leftOut   []string // a line for each rule whose tests are skipped
}

func newPlan(tests []test, t tier, lacks func(need string) bool) plan {
	var p plan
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
		p.leftOut = append(p.leftOut, fmt.Sprintf("%s (%d): %s", r.what, len(matched), why))
	}
	return p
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

// machineLacks reports whether a program is neither in PATH nor where internal/build/conda.sh installs it.
func machineLacks(need string) bool {
	if need == "root" {
		return os.Geteuid() != 0
	}
	cache, _ := os.UserCacheDir()
	installed, _ := filepath.Glob(filepath.Join(cache, "muster-build", "*", "bin", need))
	_, err := exec.LookPath(need)
	return err != nil && len(installed) == 0
}

// arguments returns the arguments of go test for the planned tests of some packages, or nil if there are none.
func (p plan) arguments(includes func(pkg string) bool) []string {
	packages := map[string]bool{}
	for _, t := range p.run {
		if includes(t.pkg) {
			packages["./"+t.pkg] = true
		}
	}
	if len(packages) == 0 {
		return nil
	}
	var skip []string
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
