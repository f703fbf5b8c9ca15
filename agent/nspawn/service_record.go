package nspawn

import "github.com/muster-cloud/muster/agent/nspawn/internal/machine"

// mendService repairs the record of a process from its copy, or adds a missing copy. The caller holds the process's
// lock in d.keys.
func (d *Driver) mendService(at machine.Machine) {
	r, mend, err := at.Service()
	if err != nil || !mend {
		return
	}
	_, damage := at.ReadService(machine.ProcessFile)
	if damage == nil {
		_ = at.ReplaceOrKeep(machine.ProcessCopy, r) // the next call retries
		return
	}
	d.opts.Logger.Warn(
		"the record of a service is damaged; repairing it from its copy",
		"machine", r.Spec.Machine, "service", r.Spec.Name, "file", at.Path(machine.ProcessFile), "err", damage,
	)
	if err := at.ReplaceOrKeep(machine.ProcessFile, r); err != nil {
		d.opts.Logger.Error("the record of a service cannot be repaired",
			"file", at.Path(machine.ProcessFile), "err", err)
	}
}
