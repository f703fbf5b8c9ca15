package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/test/tier"
)

const module = "github.com/muster-cloud/muster"

// findTests returns the tests of the module in the working directory, and the packages whose tests start programs.
func findTests() (tests []tier.Declaration, external map[string]bool, err error) {
	const format = `{{.ImportPath}} {{join .TestGoFiles " "}} {{join .XTestGoFiles " "}};` +
		`{{join .TestImports " "}} {{join .XTestImports " "}}`
	list := exec.Command("go", "list", "-buildvcs=false", "-f", format, "./...")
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
		found, err := tier.ReadTests(pkg, words[1:])
		if err != nil {
			return nil, nil, err
		}
		tests = append(tests, found...)
	}
	return tests, external, nil
}

func folderOf(importPath string) string {
	return filepath.Clean("./" + strings.TrimPrefix(importPath, module))
}

// plan divides the tests of the module.
type plan struct {
	all, run   []tier.Test
	privileged map[tier.Test]bool
	downloads  map[tier.Test]bool
	leftOut    map[string]int // the number of skipped tests for each reason
}

// newPlan leaves out the tests of higher tiers, and those whose needs the machine lacks. Above the quick tier, such a
// lack is an error. With a stage, it also leaves out all tests that are not in that stage.
func newPlan(tests []tier.Declaration, chosen tier.Tier, stage string, lacks func(tier.Need) bool) (plan, error) {
	p := plan{
		privileged: map[tier.Test]bool{},
		downloads:  map[tier.Test]bool{},
		leftOut:    map[string]int{},
	}
	unmet := map[string]bool{}
	for _, t := range tests {
		p.all = append(p.all, t.Test)
		if stage != "" && stageOf(t) != stage {
			p.leftOut["outside of the stage "+stage]++
			continue
		}
		why := t.Obstacle(chosen, lacks)
		if why == "" {
			p.run = append(p.run, t.Test)
			p.privileged[t.Test] = t.NeedsPrivilege()
			p.downloads[t.Test] = t.Downloads()
			continue
		}
		p.leftOut[why]++
		if t.Tier <= chosen {
			unmet[t.Package+": "+why] = true
		}
	}
	if chosen > tier.Quick && len(unmet) > 0 {
		return p, fmt.Errorf("%s leaves none of its tests out, and this machine cannot run these:\n  %s",
			chosen.Command(), strings.Join(slices.Sorted(maps.Keys(unmet)), "\n  "))
	}
	return p, nil
}

// arguments returns the arguments of go test for some of the planned tests, or nil if there are none.
func (p plan) arguments(cacheKey string, includes func(tier.Test) bool) []string {
	packages, included := map[string]bool{}, map[tier.Test]bool{}
	for _, t := range p.run {
		if includes(t) {
			packages["./"+t.Package] = true
			included[t] = true
		}
	}
	if len(packages) == 0 {
		return nil
	}
	skip := []string{cacheKey}
	for _, t := range p.all {
		if packages["./"+t.Package] && !included[t] {
			skip = append(skip, t.Name)
		}
	}
	// With -run, package tier skips nothing.
	return append([]string{"-run=.", "-skip=^(" + strings.Join(skip, "|") + ")$"}, p.largestFirst(packages)...)
}

// largestFirst sorts packages by the number of their tests. go test starts them in this order, so the small ones keep
// the processors busy while the last large ones end.
func (p plan) largestFirst(packages map[string]bool) []string {
	size := map[string]int{}
	for _, t := range p.all {
		size["./"+t.Package]++
	}
	return slices.SortedFunc(maps.Keys(packages), func(a, b string) int {
		return cmp.Or(cmp.Compare(size[b], size[a]), cmp.Compare(a, b))
	})
}
