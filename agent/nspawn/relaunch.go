package nspawn

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// Relaunch starts an Exited machine again, such as after the host has restarted. The machine keeps its generation, its
// disk and its console log. If ctx ends first, the machine is Exited as before. ErrNotFound: it does not exist;
// ErrExists: it is live.
func (d *Driver) Relaunch(ctx context.Context, name string) (driver.Status, error) {
	if !isName(name) {
		return driver.Status{}, fmt.Errorf("%w: %.80q", driver.ErrNotFound, name)
	}
	unlock, err := d.keys.lock(ctx, name)
	if err != nil {
		return driver.Status{}, err
	}
	defer unlock()
	m := d.machine(name)
	status, err := d.settled(ctx, m)
	if err != nil {
		return driver.Status{}, err
	}
	if status.State != driver.Exited {
		return driver.Status{}, fmt.Errorf("%w and runs: %s", driver.ErrExists, name)
	}
	if status.Damage != "" {
		return driver.Status{}, fmt.Errorf("the record of container %s is damaged: %s; start the instance again",
			name, status.Damage)
	}
	before, err := m.Ending()
	if err != nil {
		return driver.Status{}, err
	}
	img, leave, err := d.enter(ctx, status.Spec)
	if err != nil {
		return driver.Status{}, err
	}
	defer leave()
	lock, err := d.renew(ctx, m, status, img)
	if err != nil {
		return driver.Status{}, d.notStored(name, err)
	}
	if err := d.run(ctx, m, lock, nil); err != nil {
		return driver.Status{}, errors.Join(err, d.undo(context.WithoutCancel(ctx), m, before))
	}
	status, _, err = observe(m)
	return status, err
}

// renew prepares the files of an ended machine for another start. It deletes exit.json last. Until then, the machine is
// still Exited.
func (d *Driver) renew(
	ctx context.Context, m machine.Machine, status driver.Status, img image.Image,
) (*os.File, error) {
	r, err := d.plan(ctx, status.Spec, img)
	if err != nil {
		return nil, err
	}
	if before, err := m.Record(); err == nil && status.Cut {
		r.Cuts = before.Cuts + 1
	}
	lock, err := m.TryLock()
	if err != nil {
		return nil, err
	}
	if lock == nil {
		return nil, fmt.Errorf("%w: another operation on %s is in progress", driver.ErrExists, m.Name)
	}
	err = errors.Join(m.Write("machine.json", r), m.Reserve(), m.MarkStart())
	m.ReportStep(failpoint.RelaunchRecord)
	if err == nil {
		err = m.Drop("state.json", resolversFile, "stopping", machine.OverdueFile, "released", "exit.json")
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	m.ReportStep(failpoint.RelaunchRenewed)
	return lock, nil
}

// undo ends a failed relaunch and restores the previous ending.
func (d *Driver) undo(ctx context.Context, m machine.Machine, before machine.Ending) error {
	r, err := m.Record()
	if err != nil {
		return err
	}
	lock, err := d.seize(ctx, m, r)
	if err != nil {
		return err
	}
	return errors.Join(r.Group.Kill(), m.SetEnding(before), m.LetGo(r), lock.Close())
}
