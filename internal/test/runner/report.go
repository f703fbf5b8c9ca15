package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// result is a test that has ended.
type result struct {
	test
	seconds float64
	passed  bool
}

// report prints the progress and the summary of a run. It is safe for concurrent use.
type report struct {
	out   io.Writer
	plan  plan
	began time.Time

	mu      sync.Mutex
	output  map[test][]string // of the tests that run; without a name: of their package
	causes  map[test][]string // of the tests that failed
	cached  map[string]bool   // the packages whose results Go has reused
	results []result
}

func newReport(out io.Writer, p plan) *report {
	return &report{
		out:    out,
		plan:   p,
		began:  time.Now(),
		output: map[test][]string{},
		causes: map[test][]string{},
		cached: map[string]bool{},
	}
}

func (r *report) record(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name, _, isSubtest := strings.Cut(e.Test, "/")
	t := test{folderOf(e.Package), name}
	switch {
	case e.Action == "build-output":
		fmt.Fprint(r.out, e.Output)
	case e.Test == "" && strings.HasPrefix(e.Output, "ok  \t"+e.Package+"\t(cached)"):
		r.cached[t.pkg] = true
	case e.Action == "output":
		if !strings.HasPrefix(e.Output, "=== ") && !strings.Contains(e.Output, "--- PASS: ") &&
			!strings.HasSuffix(e.Output, " CPU seconds\n") {
			r.output[t] = append(r.output[t], e.Output)
		}
	case !isSubtest && (e.Action == "pass" || e.Action == "fail"):
		r.finish(result{t, e.Elapsed, e.Action == "pass"})
	}
}

// finish records the end of a test or a package. A failed package also prints the output of its unfinished tests.
func (r *report) finish(ended result) {
	for t, lines := range r.output {
		if t == ended.test || ended.name == "" && t.pkg == ended.pkg {
			if !ended.passed {
				fmt.Fprint(r.out, strings.Join(lines, ""))
				r.causes[t] = failureLines(lines)
			}
			delete(r.output, t)
		}
	}
	if ended.name != "" && !strings.HasPrefix(ended.name, "Example") {
		r.results = append(r.results, ended)
	}
	verdict := "ok"
	if !ended.passed {
		verdict = "FAIL"
	}
	took := fmt.Sprintf("%.1f s", ended.seconds)
	if r.cached[ended.pkg] {
		took = "cached"
	}
	if ended.name == "" || ended.pkg == e2e || !ended.passed {
		fmt.Fprintf(r.out, "%4.0f s %5d/%d  %-4s  %s (%s)\n", time.Since(r.began).Seconds(),
			len(r.results), len(r.plan.run), verdict, strings.TrimSpace(ended.pkg+" "+ended.name), took)
	}
}

var testMessage = regexp.MustCompile(`^\s+\w+\.go:\d+: `)

// failureLines returns the first line of a test's last messages. The summary repeats them, because the end of a long
// log is often all that is shown.
func failureLines(output []string) []string {
	lines := slices.DeleteFunc(slices.Clone(output), func(line string) bool { return !testMessage.MatchString(line) })
	return lines[max(0, len(lines)-8):]
}

// summarize prints the summary, and reports whether every planned test has run and passed.
func (r *report) summarize() bool {
	ran := slices.DeleteFunc(slices.Clone(r.results), func(one result) bool { return r.cached[one.pkg] })
	slices.SortFunc(ran, func(a, b result) int { return cmp.Compare(b.seconds, a.seconds) })
	fmt.Fprintln(r.out, "\nslowest tests:")
	for _, slow := range ran[:min(10, len(ran))] {
		fmt.Fprintf(r.out, "%6.1f s  %s\n", slow.seconds, slow.test)
	}
	fmt.Fprintln(r.out)
	for _, line := range r.plan.leftOut {
		fmt.Fprintln(r.out, "left out:", line)
	}
	passed := map[test]bool{}
	for _, one := range r.results {
		passed[one.test] = one.passed
	}
	failed := 0
	for _, t := range r.plan.run {
		switch ok, ended := passed[t]; {
		case ok:
			continue
		case ended:
			fmt.Fprintf(r.out, "failed: go test ./%s -run '^%s$'\n", t.pkg, t.name)
			fmt.Fprint(r.out, strings.Join(r.causes[t], ""))
		case failed < 20: // a package that does not compile has hundreds
			fmt.Fprintln(r.out, "did not finish:", t)
		}
		failed++
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped; %d results are from the cache\n",
		len(r.plan.run)-failed, failed, len(r.plan.skip), len(r.results)-len(ran))
	return failed == 0
}
