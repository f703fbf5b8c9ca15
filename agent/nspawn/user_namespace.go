package nspawn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/userns"
	"github.com/muster-cloud/muster/model"
)

var _ driver.UserNamespaces = (*Driver)(nil)

// CheckUserNamespaces implements driver.UserNamespaces. The error is UNAVAILABLE.
func (d *Driver) CheckUserNamespaces() error {
	if d.hasUserNamespaces.Load() {
		return nil
	}
	dir := d.opts.StateDir
	for !machine.Exists(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	if err := userns.Check(dir); err != nil {
		return model.Errorf(model.Unavailable, "this node cannot give instances a user namespace: %w", err)
	}
	d.hasUserNamespaces.Store(true)
	return nil
}

// checkUserNamespace refuses a launch with a user namespace that the node or its other settings exclude.
func (d *Driver) checkUserNamespace(r machine.Record) error {
	if r.Shift() == 0 {
		return nil
	}
	if err := r.Spec.Runtime.CheckUserNamespace(r.Spec.Volumes); err != nil {
		return err
	}
	return d.CheckUserNamespaces()
}

// startThenConnect starts the supervisor of a machine with a user namespace, and connects the network namespace that
// systemd-nspawn creates. One that the agent created would belong to the node, and root inside would have no
// capabilities in it.
func (d *Driver) startThenConnect(
	ctx context.Context, m machine.Machine, r machine.Record, lock *os.File,
) (*os.File, error) {
	ready, err := d.startSupervisor(ctx, m, r, lock, func() error { return nil })
	if err != nil {
		return nil, err
	}
	if !awaitReport(ctx, ready) {
		return ready, nil // the next read fails too, and its caller finds the cause
	}
	if err := d.connectLeader(m, r); err != nil {
		return nil, errors.Join(err, ready.Close())
	}
	return ready, nil
}

// connectLeader connects the network namespace of process 1. If that has ended, the supervisor reports why.
func (d *Driver) connectLeader(m machine.Machine, r machine.Record) error {
	addr, gateway, _ := r.Spec.Network() // already validated
	if !addr.IsValid() {
		return nil
	}
	p, err := m.Progress()
	if err != nil {
		return err
	}
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", p.Leader.PID))
	if err == nil {
		defer namespace.Close()
	}
	if !machine.Stays(p.Leader) {
		return nil
	}
	if err != nil {
		return err
	}
	return d.network.Connect(m.Name, addr, gateway, namespace)
}
