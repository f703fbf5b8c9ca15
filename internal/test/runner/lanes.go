package main

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// The packages that start many instances.
const (
	e2e    = "internal/test/e2e"
	driver = "agent/nspawn"
)

// lanes runs the tests of a plan.
type lanes struct {
	report   *report
	events   io.Writer
	flags    []string
	cacheKey string
	external map[string]bool      // the packages that start other programs
	asUser   *syscall.SysProcAttr // drops the privileges of go test; nil keeps them
}

// run runs the tests that need a privilege beside the others. The packages that start many instances take turns: the
// kernel gives each instance as much processor time as all test processes together, so both would starve the tests.
func (l lanes) run() error {
	// The compiler keeps the settings of the garbage collector. Programs under test have their defaults.
	uncached := []string{"-count=1", "-exec=env -u GOGC -u GOMEMLIMIT"}
	var group errgroup.Group
	group.Go(func() error {
		return errors.Join(
			l.runPackages(true, func(pkg string) bool { return pkg == e2e }, uncached),
			l.runPackages(true, func(pkg string) bool { return pkg == driver }, uncached),
			l.runPackages(true, func(pkg string) bool { return pkg != e2e && pkg != driver }, uncached),
		)
	})
	group.Go(func() error {
		return errors.Join(
			l.runPackages(false, func(pkg string) bool { return !l.external[pkg] }, nil),
			l.runPackages(false, func(pkg string) bool { return l.external[pkg] }, uncached),
		)
	})
	return group.Wait()
}

// runPackages runs either the privileged or the other tests of some packages.
func (l lanes) runPackages(privileged bool, includes func(pkg string) bool, flags []string) error {
	p := l.report.plan
	args := p.arguments(l.cacheKey, func(t tier.Test) bool { return p.privileged[t] == privileged && includes(t.Package) })
	if args == nil {
		return nil
	}
	always := []string{"test", "-json", "-vet=off", "-timeout=90m", "-parallel=8"}
	cmd := exec.Command("go", slices.Concat(always, flags, l.flags, args)...)
	cmd.Env = append(os.Environ(), "PATH="+uniquePath())
	if !privileged && l.asUser != nil {
		cmd.SysProcAttr = l.asUser
		cmd.Env = append(cmd.Env, isolate.Variable+"=") // the user's level is lower
	}
	return l.recordEvents(cmd)
}

func (l lanes) recordEvents(cmd *exec.Cmd) error {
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
		l.report.record(e)
		_ = json.NewEncoder(l.events).Encode(e) // the result does not depend on this file
	}
	return cmd.Wait()
}
