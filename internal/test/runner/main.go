// Command runner runs one tier of the tests from the top of the repository: runner quick|ci|all [FLAG OF GO TEST...].
//
// It prints progress, the output of failed tests, the ten slowest tests and the tests that it left out. Tests never
// skip themselves: rules.go alone decides, so a green run hides no test. All events go to bin/test/events.json.
//
// Packages that start no other program reuse their results from Go's test cache, unless a flag is -count=1.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/program"
)

func main() {
	chosen := -1
	if len(os.Args) > 1 {
		chosen = slices.Index([]string{"quick", "ci", "all"}, os.Args[1])
	}
	if chosen < 0 {
		fmt.Fprintln(os.Stderr, "usage: runner quick|ci|all [FLAG OF GO TEST...]")
		os.Exit(2)
	}
	if err := runTier(tier(chosen), os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "test:", err)
		os.Exit(1)
	}
}

func runTier(t tier, flags []string) error {
	if err := errors.Join(setEnvironment(t), os.MkdirAll("bin/test", 0o755)); err != nil {
		return err
	}
	m := inspectMachine()
	if err := os.Setenv(isolate.Variable, string(m.isolation)); err != nil {
		return err
	}
	tests, external, err := findTests()
	if err != nil {
		return err
	}
	p, err := newPlan(tests, t, m.lacks)
	if err != nil {
		return err
	}
	if t == all {
		flags = append([]string{"-count=1", "-timeout=4h"}, flags...)
	}
	if t == quick {
		flags = append(flags, "-short")
		p.leftOut = append(p.leftOut, "the journey from its first reboot: in "+ci.command())
	}
	if t < all {
		p.leftOut = append(p.leftOut, "full loads, the race detector, cgroup v2: in "+all.command())
	}
	r := newReport(os.Stdout, p)
	fmt.Printf("test: building the program, which takes minutes the first time; then %d tests\n", len(p.run))
	if _, err := program.Path(); err != nil {
		return err
	}
	err = runLanes(r, flags, m.cacheKey(), external)
	if !r.summarize() {
		err = errors.New("not all tests passed")
	}
	fmt.Printf("test: %.0f s\n", time.Since(r.began).Seconds())
	return err
}

func setEnvironment(t tier) error {
	err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin") // Debian has nginx, HAProxy and nats-server there
	if os.Getenv("RAPID_SEED") == "" {
		// Property tests draw the same cases in every run, so that a failure belongs to the change.
		err = errors.Join(err, os.Setenv("RAPID_SEED", "1"))
	}
	if t == all {
		err = errors.Join(err, os.Setenv(load.Variable, "full"))
	}
	return err
}

// runLanes runs the two packages that start many instances one after the other, beside all other packages. The kernel
// gives each instance as much processor time as all test processes together, so both at once would starve the tests.
func runLanes(r *report, flags []string, cacheKey string, external map[string]bool) error {
	events, err := os.Create("bin/test/events.json")
	if err != nil {
		return err
	}
	defer events.Close()
	run := func(includes func(pkg string) bool, more ...string) error {
		args := r.plan.arguments(cacheKey, includes)
		if args == nil {
			return nil
		}
		return runGoTest(r, events, slices.Concat([]string{"-parallel=8"}, more, flags, args))
	}
	runExternal := func(includes func(pkg string) bool) error {
		// The compiler keeps the settings of the garbage collector. Programs under test have their defaults.
		return run(includes, "-count=1", "-exec=env -u GOGC -u GOMEMLIMIT")
	}
	only := func(name string) error { return runExternal(func(pkg string) bool { return pkg == name }) }
	var lanes errgroup.Group
	lanes.Go(func() error { return errors.Join(only(e2e), only(driver)) })
	lanes.Go(func() error {
		return errors.Join(
			run(func(pkg string) bool { return !external[pkg] }),
			runExternal(func(pkg string) bool { return external[pkg] && pkg != e2e && pkg != driver }),
		)
	})
	return lanes.Wait()
}

func runGoTest(r *report, events io.Writer, args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json", "-vet=off", "-timeout=90m"}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+uniquePath())
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := json.NewDecoder(out); lines.More(); {
		var e event
		if err := lines.Decode(&e); err != nil {
			_ = cmd.Process.Kill()
			return errors.Join(err, cmd.Wait())
		}
		r.record(e)
		_ = json.NewEncoder(events).Encode(e) // the result does not depend on this file
	}
	return cmd.Wait()
}
