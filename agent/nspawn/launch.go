package nspawn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/model"
)

// Launch starts a machine, and returns when its payload runs or has ended. If ctx ends first, nothing of the machine
// remains.
func (d *Driver) Launch(ctx context.Context, spec driver.Spec) (driver.Status, error) {
	return d.launch(ctx, spec, nil)
}

// launch is Launch. caller has the standard files of the entrypoint and those of a pid1.InputHold, or is empty.
func (d *Driver) launch(ctx context.Context, spec driver.Spec, caller []*os.File) (driver.Status, error) {
	if err := spec.Validate(); err != nil {
		return driver.Status{}, err
	}
	unlock, err := d.keys.lock(ctx, spec.Machine)
	if err != nil {
		return driver.Status{}, err
	}
	defer unlock()
	img, leave, err := d.enter(ctx, spec)
	if err != nil {
		return driver.Status{}, err
	}
	defer leave()
	if len(caller) > 0 && !hasEntrypoint(spec, img) {
		return driver.Status{}, model.Errorf(model.Invalid,
			"the image %s boots systemd or has no command, so there is nothing to attach to: give a command", spec.Image)
	}
	lock, predecessor, err := d.claim(ctx, spec, img)
	if err != nil {
		return driver.Status{}, err
	}
	m := d.machine(spec.Machine)
	if err := d.run(ctx, m, lock, caller); err != nil {
		return driver.Status{}, errors.Join(err, d.destroy(context.WithoutCancel(ctx), m))
	}
	m.ReportStep(failpoint.LaunchTold)
	if predecessor != nil {
		if err := d.succeed(ctx, predecessor.Spec.Machine); err != nil { // Remove still works
			d.opts.Logger.Error("the previous run was not removed", "machine", predecessor.Spec.Machine, "err", err)
		}
		m.ReportStep(failpoint.LaunchSucceeded)
	}
	status, _, err := observe(m)
	return status, err
}

// enter checks the host, finds the image and waits for a launch slot. It returns the image and the function that frees
// the slot.
func (d *Driver) enter(ctx context.Context, spec driver.Spec) (image.Image, func(), error) {
	if err := d.Check(ctx); err != nil {
		return image.Image{}, nil, err
	}
	img, err := d.findSystem(spec)
	if err != nil {
		return image.Image{}, nil, err
	}
	select {
	case d.slots <- struct{}{}:
	case <-ctx.Done():
		return image.Image{}, nil, ctx.Err()
	}
	var early sync.WaitGroup
	early.Go(storePrograms)
	return img, func() {
		early.Wait()
		<-d.slots
	}, nil
}

// run starts a machine whose files exist, and waits until its payload runs or has ended. It closes the lock, of which
// the supervisor has a copy.
func (d *Driver) run(ctx context.Context, m machine.Machine, lock *os.File, caller []*os.File) error {
	ready, err := d.start(ctx, m, lock, caller)
	if err != nil {
		return err
	}
	defer ready.Close()
	if awaitReport(ctx, ready) {
		m.ReportStep(failpoint.SuperviseTold) // muster-shim has no hook
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// The supervisor has ended without a report: the payload has ended, or the supervisor was killed.
	if err := d.awaitEnd(ctx, m); err != nil {
		return err
	}
	return d.recover(ctx, m)
}

// start prepares all resources outside of the state directory and runs the supervisor. It returns the socket on which
// the supervisor reports that the payload runs.
func (d *Driver) start(ctx context.Context, m machine.Machine, lock *os.File, caller []*os.File) (*os.File, error) {
	defer lock.Close()
	r, err := m.Record()
	if err != nil {
		return nil, err
	}
	if err := d.checkHostDisks(r.Spec); err != nil {
		return nil, err
	}
	if err := d.mountMemoryVolumes(r.Spec); err != nil {
		return nil, err
	}
	if err := d.seedVolumes(ctx, r); err != nil {
		return nil, blameMounts(err)
	}
	if r.Boot {
		d.defaults.raiseInotifyLimit()
	}
	startConnected := d.startWhileConnecting
	if r.Shift() != 0 {
		startConnected = d.startThenConnect
	}
	ready, err := startConnected(ctx, m, r, lock)
	if err != nil {
		return nil, err
	}
	m.ReportStep(failpoint.LaunchNetwork)
	if d.opts.Names && r.Spec.Addr != "" {
		d.net.Attach(ctx, netInstance(r))
	}
	m.ReportStep(failpoint.LaunchSupervisor)
	_ = supervisor.OpenGate(ready, caller) // the next read notices if the supervisor has ended
	return ready, nil
}

// startWhileConnecting creates the network and starts the supervisor, which waits for it before the payload runs.
func (d *Driver) startWhileConnecting(
	ctx context.Context, m machine.Machine, r machine.Record, lock *os.File,
) (*os.File, error) {
	namespace := make(chan error, 2)
	var connecting errgroup.Group
	connecting.Go(func() (err error) {
		if addr, gateway, _ := r.Spec.Network(); addr.IsValid() { // already validated
			err = d.network.Add(m.Name, addr, gateway, func() { namespace <- nil })
		}
		namespace <- err
		return err
	})
	ready, err := d.startSupervisor(ctx, m, r, lock, func() error { return <-namespace })
	if err := cmp.Or(connecting.Wait(), err); err != nil {
		_ = ready.Close() // may be nil
		return nil, err
	}
	return ready, nil
}

// startSupervisor prepares the cgroups, and starts the supervisor when the network namespace exists, which has to be in
// its copy of the mounts.
func (d *Driver) startSupervisor(
	ctx context.Context, m machine.Machine, r machine.Record, lock *os.File, awaitNamespace func() error,
) (*os.File, error) {
	launcher := d.launcher(ctx)
	if err := launcher.prepare(r); err != nil {
		return nil, fmt.Errorf("prepare the cgroup of %s: %w", m.Name, err)
	}
	d.limitPool(ctx, r)
	m.ReportStep(failpoint.LaunchGroups)
	if err := cmp.Or(awaitNamespace(), ctx.Err()); err != nil {
		return nil, err
	}
	ready, told, err := d.openReadySocket(r)
	if err != nil {
		return nil, err
	}
	defer told.Close()
	child, err := launcher.start(ctx, m, r, handover{verb: supervisor.VerbRun, lock: lock, ready: told})
	if err != nil {
		return nil, errors.Join(err, ready.Close())
	}
	d.own(m, child)
	launcher.hasten() // not earlier: meanwhile, the kernel creates no cgroup
	return ready, nil
}

// succeed removes a machine whose disk a newer one has taken over.
func (d *Driver) succeed(ctx context.Context, name string) error {
	m := d.machine(name)
	r, _, err := d.recordOrName(ctx, m)
	if err != nil {
		return err
	}
	lock, err := m.TryLock()
	if err != nil || lock == nil { // another call is removing it
		return err
	}
	if !m.Released() { // its supervisor was killed before it had released everything
		if err := m.LetGo(r); err != nil {
			return errors.Join(err, lock.Close())
		}
	}
	return d.forget(ctx, m, r, lock)
}

// openReadySocket returns the agent's and the supervisor's end of their connection during a launch.
func (d *Driver) openReadySocket(r machine.Record) (ours, theirs *os.File, err error) {
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	if err := d.sendSecrets(r, pair[0]); err != nil {
		return nil, nil, errors.Join(err, unix.Close(pair[0]), unix.Close(pair[1]))
	}
	return os.NewFile(uintptr(pair[0]), "ready"), os.NewFile(uintptr(pair[1]), "ready"), nil
}

// awaitReport reads one byte from a supervisor. It returns false if the supervisor or ctx has ended first.
func awaitReport(ctx context.Context, ready *os.File) bool {
	stop := context.AfterFunc(ctx, func() { _ = ready.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	n, _ := ready.Read(make([]byte, 1))
	return n == 1
}
