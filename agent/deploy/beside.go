package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/serviceenv"
	"github.com/muster-cloud/muster/internal/text/redact"
	"github.com/muster-cloud/muster/model"
)

// ErrNotRun means that a command has not run to its end, because its instance could not be entered.
var ErrNotRun = errors.New("it could not be run")

// RunBeside runs a command in the instance of a service, with the service's user, directory and environment. If it
// fails, the error has the end of its output, without the values of variables.
func (m *Manager) RunBeside(ctx context.Context, id model.ServiceID, command []string) error {
	_, w, err := m.findUnit(ctx, id)
	if err != nil {
		return err
	}
	return m.runCommand(ctx, w, programEnv(w.service), command)
}

func (m *Manager) runCommand(ctx context.Context, w wanted, env model.Map, command []string) error {
	runner, ok := m.o.Driver.(driver.Exec)
	if !ok {
		return errors.New("this node cannot run commands in instances")
	}
	out := &lastBytes{}
	exit, err := w.runsCheck(runner, env)(ctx, command, out)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", ErrNotRun, err)
	}
	if err != nil || exit.Code == 0 {
		return err
	}
	text := redact.Output(string(*out), w.service.Env)
	return exitError{exit, strings.TrimSpace(model.Storable(text, 300))}
}

// exitError is the failure of a command, with the end of its output.
type exitError struct {
	exit   driver.Exit
	output string
}

func (e exitError) Error() string { return strings.TrimSuffix(e.exit.String()+": "+e.output, ": ") }

// OutputOf returns the output that an error of RunBeside quotes, as one line. It is empty for other errors.
func OutputOf(err error) string {
	failed, _ := errors.AsType[exitError](err)
	return model.Printable(failed.output, model.MaxReasonBytes)
}

// findUnit returns the unit of a service with its desired state. It waits until the manager knows its services.
func (m *Manager) findUnit(ctx context.Context, id model.ServiceID) (u *unit, w wanted, err error) {
	select {
	case <-m.settled:
	case <-ctx.Done():
		return nil, w, ctx.Err()
	}
	m.mu.Lock()
	u = m.units[id]
	m.mu.Unlock()
	if u != nil {
		w = u.wanted()
	}
	if w.service == nil {
		return nil, w, fmt.Errorf("%w: the service %s is no longer on this node", ErrNotRun, id)
	}
	return u, w, nil
}

// prepareOneOff installs the files and grants the volumes of a service that starts no process.
func (u *unit) prepareOneOff(ctx context.Context, w wanted, notes io.Writer) error {
	u.mu.Lock()
	installed := u.made != ""
	u.mu.Unlock()
	if w.service.DeployURL != "" && !installed {
		if err := u.install(ctx, w); err != nil {
			return err
		}
	}
	if volumes, ok := u.m.o.Driver.(driver.VolumeGrants); ok {
		return volumes.GrantVolumes(ctx, w.ref(), w.service.User, notes)
	}
	return nil
}

// PrepareCommand gives a command the user, directory and variables of a service as defaults. For a one-off service, it
// also prepares files and volumes, and writes remarks on these to notes.
func (m *Manager) PrepareCommand(
	ctx context.Context, id model.ServiceID, spec *driver.ExecSpec, notes io.Writer,
) error {
	u, w, err := m.findUnit(ctx, id)
	if err != nil {
		return err
	}
	s := w.service
	if len(s.MissingEnv) > 0 && len(s.Env) == 0 {
		return errLostEnv
	}
	if s.Announced && (s.DeployURL != "" || len(s.Command) > 0) { // a registered process has neither
		if err := u.prepareOneOff(ctx, w, notes); err != nil {
			return err
		}
	}
	if _, set := spec.Env["PORT"]; !set {
		spec.TreeOnly = w.treeOnly()
	}
	dir, given := w.given()
	env := programEnv(s)
	maps.Copy(env, given)
	maps.Copy(env, spec.Env)
	spec.Env = env
	spec.User = cmp.Or(spec.User, s.User, serviceenv.Nobody)
	spec.Dir = cmp.Or(spec.Dir, dir)
	return nil
}

// lastBytes retains the last 64 KiB that were written to it.
type lastBytes []byte

func (l *lastBytes) Write(p []byte) (int, error) {
	*l = append(*l, p...)
	*l = (*l)[max(len(*l)-64<<10, 0):]
	return len(p), nil
}
