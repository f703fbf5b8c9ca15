package nspawn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

var (
	// generationSuffix matches the end of names that agents give to machines, such as k3f9-i-1-2.
	generationSuffix = regexp.MustCompile(`^(.+)-([0-9]{1,18})$`)
	// instanceInName matches the registry's ID in such a name.
	instanceInName = regexp.MustCompile(`(?:^|-)(i-[1-9][0-9]*)(?:-|$)`)
)

// specFromName returns the fields of a specification that follow from a machine's name.
func specFromName(name string) driver.Spec {
	spec := driver.Spec{Machine: name, Disk: name, Instance: name}
	if parts := generationSuffix.FindStringSubmatch(name); parts != nil {
		spec.Disk = parts[1]
		spec.Generation, _ = strconv.ParseInt(parts[2], 10, 64) // cannot fail: the pattern has at most 18 digits
	}
	if parts := instanceInName.FindStringSubmatch(spec.Disk); parts != nil {
		spec.Instance = parts[1]
	}
	return spec
}

// recordOrName returns the record of a machine. If the record is damaged, damage is the error, and the returned record
// is derived from the machine's name. That is enough to stop, clean up and enter the machine.
func (d *Driver) recordOrName(ctx context.Context, m machine.Machine) (r machine.Record, damage, err error) {
	r, damage = m.Record()
	if damage == nil || errors.Is(damage, fs.ErrNotExist) {
		return r, nil, damage
	}
	r = machine.Record{Spec: specFromName(m.Name)}
	r.Spec.Addr = "unknown" // so that its network is removed
	if machine.Exists(m.Path(machine.InitSocket)) {
		r.Init = &machine.InitPlan{}
	}
	if r.HostBoot, err = machine.HostBoot(); err != nil {
		return r, damage, err
	}
	return r, damage, d.launcher(ctx).place(ctx, &r)
}

// finishDamaged records the end of a machine whose record is damaged. The caller holds the machine's lock file. A machine
// that still runs cannot be adopted, and continues without a supervisor.
func (d *Driver) finishDamaged(m machine.Machine, r machine.Record, p machine.Progress, damage error) error {
	if p.Nspawn.Alive() && p.Leader.Alive() {
		return damage
	}
	reason := "ended, and its record is damaged: " + damage.Error()
	res := machine.Result{Ready: true, Running: p.Running, Reason: reason}
	if launchedBeforeBoot(m) {
		res.Code = model.BecauseNodeRestarted
	}
	d.opts.Logger.Warn("an instance whose record is damaged has ended", "machine", m.Name, "err", damage)
	return m.Finish(r, res)
}

// launchedBeforeBoot reports whether the record was written before the host booted.
func launchedBeforeBoot(m machine.Machine) bool {
	info, err := os.Stat(m.Path("machine.json"))
	return err == nil && info.ModTime().Before(time.Now().Add(-shim.BootTime()))
}

// Mend replaces the damaged record of a machine, using the specification of its launch. It does nothing if the record
// is intact. It returns an error if List could not repair the record of what runs. ErrNotFound: the machine does not
// exist.
func (d *Driver) Mend(ctx context.Context, spec driver.Spec) error {
	if err := spec.Validate(); err != nil {
		return err
	}
	unlock, err := d.keys.lock(ctx, spec.Machine)
	if err != nil {
		return err
	}
	defer unlock()
	m := d.machine(spec.Machine)
	_, damage := m.Record()
	if errors.Is(damage, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s", driver.ErrNotFound, m.Name)
	}
	if damage == nil { // List repairs the record of what runs, if it can
		return progressDamage(m)
	}
	img, err := d.findSystem(spec)
	if err != nil {
		return err
	}
	r, err := d.plan(ctx, spec, img)
	if err != nil {
		return err
	}
	if launchedBeforeBoot(m) {
		r.HostBoot = "" // the ID of that earlier boot is lost
	}
	if !r.IsContainer() && !machine.Exists(m.Path(machine.InitSocket)) { // an older agent has started it
		r.Init = nil
	}
	if err := m.Write("machine.json", r); err != nil {
		return err
	}
	d.opts.Logger.Warn("the damaged record of an instance was repaired", "machine", m.Name, "file",
		m.Path("machine.json"), "err", damage)
	return nil
}

// processRecord returns the record of a process. If the record is damaged, damage is the error, and the returned record
// is derived from the names of the process and its machine.
func (d *Driver) processRecord(ctx context.Context, at machine.Machine) (r machine.ServiceRecord, damage, err error) {
	r, _, damage = at.Service()
	if damage == nil || errors.Is(damage, fs.ErrNotExist) {
		return r, nil, damage
	}
	ref := machine.RefOf(at.Name)
	in := d.machine(ref.Machine)
	owner, _, err := d.recordOrName(ctx, in)
	if errors.Is(err, fs.ErrNotExist) { // without the machine, nothing is left of the process
		return machine.ServiceRecord{Spec: driver.ProcessSpec{ProcessRef: ref}, Group: cgroup.Group{}}, damage, nil
	}
	if err != nil {
		return r, damage, err
	}
	p, _ := in.Progress() // an error means that it does not run
	return machine.ServiceRecord{
		Spec: driver.ProcessSpec{ProcessRef: ref}, Leader: p.Leader, HostBoot: owner.HostBoot,
		Group: groupFor(owner, processGroup+ref.Name), Aside: asideGroup(owner),
	}, damage, nil
}

// damageText describes a damaged record for users.
func damageText(err error) string {
	return model.Printable("its record is damaged: "+err.Error(), model.MaxReasonBytes)
}
