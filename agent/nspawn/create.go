package nspawn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/failpoint"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// claim creates the files of a new machine. It fails if the machine exists, or if a live machine has the disk. It
// returns the machine's lock file, and the machine whose disk the new one takes over, if any.
func (d *Driver) claim(ctx context.Context, spec driver.Spec, img image.Image) (*os.File, *driver.Status, error) {
	r, err := d.plan(ctx, spec, img)
	if err != nil {
		return nil, nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.sweepLocked(); err != nil {
		return nil, nil, err
	}
	all, _, err := d.statuses()
	if err != nil {
		return nil, nil, err
	}
	predecessor, err := spec.Predecessor(all)
	if err != nil {
		return nil, nil, err
	}
	if err := d.makeVolumes(spec); err != nil {
		return nil, nil, err
	}
	lock, err := d.put(d.machine(spec.Machine), r, predecessor)
	if err != nil {
		return nil, nil, d.notStored(spec.Machine, err)
	}
	return lock, predecessor, nil
}

// plan returns the record of a launch.
func (d *Driver) plan(ctx context.Context, spec driver.Spec, img image.Image) (machine.Record, error) {
	boot, err := machine.HostBoot()
	if err != nil {
		return machine.Record{}, err
	}
	r := machine.Record{
		Spec:         spec,
		Root:         img.Path,
		Disk:         filepath.Join(d.opts.StateDir, "disks", spec.Disk),
		Limits:       cgroup.Limits{CPUPercent: spec.CPUPercent, MemoryMB: spec.MemoryMB, Processes: d.opts.Processes},
		StartTimeout: cmp.Or(d.opts.StartTimeout, 30*time.Second),
		HostBoot:     boot,
		Gated:        true,
	}
	if spec.DiskLimitMB > 0 {
		if err := d.DiskLimits(ctx); err != nil {
			return machine.Record{}, err
		}
	}
	if err := d.checkUserNamespace(r); err != nil {
		return machine.Record{}, err
	}
	if r.Binds, err = d.binds(spec); err != nil {
		return machine.Record{}, blameMounts(err)
	}
	if spec.Lifetime > 0 {
		r.LifetimeEnd = shim.BootTime() + spec.Lifetime
	}
	planPayload(&r, img)
	if err := d.checkNesting(r); err != nil {
		return machine.Record{}, err
	}
	if spec.Addr != "" {
		if r.ResolvConf, err = d.Resolver(); err != nil {
			return machine.Record{}, err
		}
		if text := d.namesResolver(r.ResolvConf, d.nodeResolvConf(), r); text != "" {
			r.ResolvConf = text
			r.Names = true
		}
		r.ResolvLater = r.ResolvConf == "" && d.opts.ResolvConf != ResolvOff
	}
	if err := d.planCapabilities(&r); err != nil {
		return machine.Record{}, err
	}
	if err := d.planSettings(&r); err != nil {
		return machine.Record{}, err
	}
	first := machine.OrZero(spec.FirstBoot)
	needsBoot := len(first.SSHKeys) > 0 || first.UserDataID != ""
	if needsBoot && !r.Boot && !spec.Rescue {
		return machine.Record{}, model.Errorf(model.Invalid,
			"the image %s does not boot systemd, so it takes no ssh keys or user data: "+
				"launch without them, or use an image of muster image build-debian", cmp.Or(spec.Image, "in its root"))
	}
	r.AllAddressFamilies = d.defaults.nspawnHasFlag(ctx, "--restrict-address-families", r.StartTimeout)
	if r.IsContainer() {
		r.Init.SoleFilter = machine.CanReplaceNspawnFilter(d.defaults.nspawnVersion(ctx, r.StartTimeout))
	}
	r.Standalone = machine.Exists(filepath.Join(r.Disk, machine.StandaloneFile))
	return r, d.launcher(ctx).place(ctx, &r)
}

// put creates the machine's disk, lock file and directory. The directory comes last, and is complete when it appears.
func (d *Driver) put(m machine.Machine, r machine.Record, predecessor *driver.Status) (*os.File, error) {
	if predecessor == nil { // files that are there were left by a crash
		if err := os.RemoveAll(r.Disk); err != nil {
			return nil, err
		}
		if err := markUnowned(r.Disk); err != nil {
			return nil, err
		}
		if err := d.describeNewDisk(&r); err != nil {
			return nil, err
		}
	}
	tmp := machine.Machine{State: m.State, Name: making + m.Name}
	if err := os.RemoveAll(tmp.Dir()); err != nil {
		return nil, err
	}
	for _, dir := range []string{tmp.Path("root"), filepath.Dir(m.LockPath()), r.Disk} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
	}
	if r.Spec.DiskLimitMB == 0 { // else the supervisor creates them, after it has mounted the limited file system
		if err := r.MakeLayers(); err != nil {
			return nil, err
		}
	}
	m.ReportStep(failpoint.LaunchDisk)
	if err := errors.Join(tmp.Write("machine.json", r), tmp.Reserve()); err != nil {
		return nil, err
	}
	if predecessor != nil {
		if err := d.continueLogs(tmp, predecessor.Spec); err != nil {
			return nil, err
		}
	}
	m.ReportStep(failpoint.LaunchRecord)
	lock, err := m.TryLock()
	if err != nil {
		return nil, err
	}
	if lock == nil {
		return nil, fmt.Errorf("%w: %s is being removed", driver.ErrExists, m.Name)
	}
	m.ReportStep(failpoint.LaunchLock)
	if err := os.Rename(tmp.Dir(), m.Dir()); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	m.ReportStep(failpoint.LaunchPutDown)
	_ = markOwned(r.Disk) // if the mark stays, sweepDisks removes it
	return lock, nil
}

// forget deletes the files of a machine that has ended: those of its processes, its directory, its lock file, and its
// disk unless another machine has it. It closes the lock. With the last machine, it also removes the resources that all
// machines share.
func (d *Driver) forget(ctx context.Context, m machine.Machine, r machine.Record, lock *os.File) error {
	if err := d.forgetServices(ctx, m.Name); err != nil {
		return errors.Join(err, lock.Close())
	}
	d.mu.Lock()
	trash, err := d.discardLocked(m, r)
	d.mu.Unlock()
	for _, path := range trash { // without d.mu, because a large disk takes long
		err = errors.Join(err, os.RemoveAll(path))
	}
	if err != nil {
		return errors.Join(m.OrRemoved(err), lock.Close())
	}
	d.steady.Delete(m.Name)
	d.unrecovered.forget(m.Name)
	m.ReportStep(failpoint.RemoveDeleted)
	err = errors.Join(m.ForgetUnsaved(), m.DropDeadline(machine.LeaseEnd),
		m.DropDeadline(machine.PauseEnd), os.Remove(m.LockPath()))
	m.ReportStep(failpoint.RemoveUnlocked)
	return errors.Join(err, lock.Close())
}

// discardLocked renames the directory and the disk of a machine, so that it is no longer listed. It returns the paths
// to delete.
func (d *Driver) discardLocked(m machine.Machine, r machine.Record) (trash []string, err error) {
	all, _, err := d.statuses()
	if err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(all, func(s driver.Status) bool { return s.Spec.Machine == m.Name })
	if err := d.releaseMemoryVolumes(others); err != nil {
		return nil, err
	}
	if len(others) == 0 {
		d.net.StopIfUnused()
		if err := d.network.Clear(); err != nil {
			return nil, err
		}
		if r.Unit == "" { // systemd manages its slice itself
			direct{opts: d.opts}.clear(r)
		}
	}
	m.ReportStep(failpoint.RemoveShared)
	paths := []string{m.Dir()}
	if r.Disk != "" && !slices.ContainsFunc(others, func(s driver.Status) bool { return s.Spec.Disk == r.Spec.Disk }) {
		paths = []string{r.Disk, m.Dir()} // the directory last, because the machine is listed until then
	}
	for _, path := range paths {
		to := filepath.Join(filepath.Dir(path), gone+filepath.Base(path))
		err := os.Rename(path, to)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return trash, err
		}
		trash = append(trash, to)
		if path == m.Dir() {
			m.ReportStep(failpoint.RemoveDirectory)
		} else {
			m.ReportStep(failpoint.RemoveDisk)
		}
	}
	return trash, nil
}

func (d *Driver) machine(name string) machine.Machine {
	return machine.Machine{State: d.opts.StateDir, Name: name, Reached: d.opts.Reached}
}

// names returns the names of all machines.
func (d *Driver) names() ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(d.opts.StateDir, "machines"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the instances: %w", err)
	}
	var names []string
	for _, entry := range entries {
		if entry.IsDir() && !strings.HasPrefix(entry.Name(), ".") {
			names = append(names, entry.Name())
		}
	}
	return names, nil
}
