package deploy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// ErrNotRun means that a command has not run to its end, because its instance could not be entered.
var ErrNotRun = errors.New("it could not be run")

// RunBeside runs a command in the instance of a service, with the service's user, directory and environment. If it
// fails, the error has the end of its output, without the values of variables.
func (m *Manager) RunBeside(ctx context.Context, id model.ServiceID, command []string) error {
	runner, ok := m.o.Driver.(driver.Exec)
	if !ok {
		return errors.New("this node cannot run commands in instances")
	}
	select {
	case <-m.settled:
	case <-ctx.Done():
		return ctx.Err()
	}
	m.mu.Lock()
	u := m.units[id]
	m.mu.Unlock()
	var w wanted
	if u != nil {
		w = u.wanted()
	}
	if w.service == nil {
		return fmt.Errorf("%w: the service %s is no longer on this node", ErrNotRun, id)
	}
	out := &lastBytes{}
	exit, err := w.runsCheck(runner, w.service.Env)(ctx, command, out)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", ErrNotRun, err)
	}
	if err != nil || exit.Code == 0 {
		return err
	}
	text := string(*out)
	for name, value := range w.service.Env {
		if len(value) > 3 {
			text = strings.ReplaceAll(text, value, "$"+name)
		}
	}
	return errors.New(strings.TrimSuffix(exit.String()+": "+strings.TrimSpace(model.Storable(text, 300)), ": "))
}

// lastBytes retains the last 64 KiB that were written to it.
type lastBytes []byte

func (l *lastBytes) Write(p []byte) (int, error) {
	*l = append(*l, p...)
	*l = (*l)[max(len(*l)-64<<10, 0):]
	return len(p), nil
}
