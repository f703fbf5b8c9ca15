package isolate

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// Options configures Run. The lists have names of top-level tests.
type Options struct {
	Ahead       []string // tests whose hosts would starve the others, which run one at a time before them
	First       []string // long tests, which start before the others
	Alone       []string // tests that need all processors, which run one at a time after the others
	HostNetwork []string // tests that stay in the machine's network, because they download packages
	// Prepare has functions that download or build what a test needs, by its name. They run before it is isolated.
	Prepare map[string]func() error
	// Around is called in each test's process, and calls run between its set-up and its clean-up. It may be nil.
	Around func(run func() int) int
}

// Run replaces m.Run in TestMain, and returns the exit code.
func Run(m *testing.M, o Options) int {
	flag.Parse()
	if flagText("test.list") != "" {
		return m.Run()
	}
	if os.Getenv(childVariable) != "" {
		return runAsChild(m, o)
	}
	if flagText("test.bench") != "" {
		return runBenchmarks()
	}
	names, err := selectTests(o.First)
	if err != nil {
		fmt.Fprintln(os.Stderr, "list the tests:", err)
		return 1
	}
	if len(names) == 0 {
		return m.Run() // prints that nothing matches
	}
	r := &run{o: o}
	runAlone := func(list []string) {
		for _, name := range list {
			if slices.Contains(names, name) {
				r.runTests([]string{name})
			}
		}
	}
	isAlone := func(name string) bool { return slices.Contains(o.Ahead, name) || slices.Contains(o.Alone, name) }
	runAlone(o.Ahead)
	r.runTests(slices.DeleteFunc(slices.Clone(names), isAlone))
	runAlone(o.Alone)
	if r.failed.Load() {
		fmt.Println(frame() + "FAIL")
		return 1
	}
	fmt.Println(frame() + "PASS")
	return 0
}

func flagText(name string) string { return flag.Lookup(name).Value.String() }

// frame returns the prefix by which go test -json recognises the lines of the testing package.
func frame() string {
	if flagText("test.v") == "test2json" {
		return "\x16"
	}
	return ""
}

// parallelism returns how many tests run at once on a busy machine, and how many while it has idle processors.
func parallelism() (least, most int) {
	least, most = runtime.GOMAXPROCS(0)+1, 4*runtime.GOMAXPROCS(0)
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.parallel" {
			most, _ = strconv.Atoi(f.Value.String())
		}
	})
	return max(min(least, most), 1), most
}

// selectTests returns the tests that -run and -skip select, in the order in which they start.
func selectTests(first []string) ([]string, error) {
	top, _, _ := strings.Cut(flagText("test.run"), "/")
	out, err := self("-test.list=" + cmp.Or(top, ".")).Output()
	if err != nil {
		return nil, err
	}
	skip, err := regexp.Compile(cmp.Or(flagText("test.skip"), "^$"))
	if err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(strings.Fields(string(out)), func(name string) bool {
		return strings.HasPrefix(name, "Benchmark") || skip.MatchString(name)
	})
	rank := func(name string) int {
		if i := slices.Index(first, name); i >= 0 {
			return i
		}
		return len(first)
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	return names, nil
}

// run is the state of the parent process.
type run struct {
	o      Options
	failed atomic.Bool
	output sync.Mutex
}

func (r *run) runTests(names []string) {
	least, most := parallelism()
	var running atomic.Int64
	ended := make(chan struct{}, len(names))
	var all sync.WaitGroup
	for _, name := range names {
		for int(running.Load()) >= least {
			if hasIdleProcessor(ended) && int(running.Load()) < most {
				break
			}
		}
		if r.failed.Load() && flagText("test.failfast") == "true" {
			break
		}
		running.Add(1)
		all.Go(func() {
			r.runTest(name)
			running.Add(-1)
			ended <- struct{}{}
		})
	}
	all.Wait()
}

// verdict matches the last line of a test process.
var verdict = regexp.MustCompile(`(?m)^\x16?(PASS|FAIL)\n`)

func (r *run) runTest(name string) {
	pattern := "^" + name + "$"
	if _, subtests, found := strings.Cut(flagText("test.run"), "/"); found {
		pattern += "/" + subtests
	}
	cmd := child(slices.Contains(r.o.HostNetwork, name), "-test.run="+pattern)
	var out []byte
	var err error
	if prepare := r.o.Prepare[name]; prepare != nil {
		err = prepare()
	}
	if err == nil {
		out, err = outputOf(cmd)
	}
	out = verdict.ReplaceAll(out, nil)
	if err == nil && bytes.Contains(out, []byte("WARNING: DATA RACE")) {
		err = errors.New("a process that the test started has a data race")
	}
	if err != nil {
		r.failed.Store(true)
		if !bytes.Contains(out, []byte("--- FAIL: "+name+" ")) { // it crashed or timed out
			out = fmt.Appendf(out, "%v\n%s--- FAIL: %s (0.00s)\n", err, frame(), name)
		}
	} else if flagText("test.v") != "false" {
		used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		out = fmt.Appendf(out, "%s used %.1f CPU seconds\n", name, used.Seconds())
	}
	r.output.Lock()
	defer r.output.Unlock()
	_, _ = os.Stdout.Write(out)
}

func runBenchmarks() int {
	cmd := child(false)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
