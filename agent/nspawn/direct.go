package nspawn

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/systemdconn"
)

// direct creates the cgroups of machines itself, below the agent's own.
type direct struct {
	opts Options
}

func (l direct) check(context.Context) error {
	_, err := cgroup.Find("")
	return err
}

func (l direct) hasten() {
	if own, err := cgroup.Find(""); err == nil {
		_ = own.Hasten() // without it, the launch is only slower
	}
}

func (l direct) place(_ context.Context, r *machine.Record) error {
	own, err := cgroup.Find("")
	if err != nil {
		return err
	}
	// No machine's name begins with an underscore. Each state directory has its own group of supervisors, which it can
	// remove.
	supervisors := fmt.Sprintf("_supervisors-%x", sha256.Sum256([]byte(l.opts.StateDir)))[:24]
	r.Group = own.Group(l.opts.CgroupPrefix + "/" + r.Spec.Machine)
	r.Supervisors = own.Group(l.opts.CgroupPrefix + "/" + supervisors)
	return nil
}

func (l direct) createSupervisors(r machine.Record) error {
	err := r.Supervisors.Create()
	if errors.Is(err, unix.EBUSY) { // on v2, this process is in the parent group
		if err := l.makeRoom(); err != nil {
			return fmt.Errorf("%w: %w", unix.EBUSY, err)
		}
		return r.Supervisors.Create()
	}
	return err
}

func (l direct) prepare(r machine.Record) error {
	if err := l.createSupervisors(r); err != nil {
		return err
	}
	if err := r.Group.Create(); err != nil {
		return err
	}
	return r.Group.LimitSpace(r.Limits)
}

func (l direct) makeRoom() error {
	own, err := cgroup.Find("")
	if err != nil {
		return err
	}
	if systemdconn.RunsSystemd() {
		l.opts.Logger.Warn("systemd cannot restart the agent's unit while instances run in it: use --launcher systemd, or DelegateSubgroup=agent with systemd 254 or later")
	}
	return own.MakeRoom()
}

func (l direct) start(_ context.Context, m machine.Machine, _ machine.Record, to handover) (*os.Process, error) {
	self, err := l.opts.self()
	if err != nil {
		return nil, err
	}
	log, err := m.SupervisorLog()
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(self, "shim", to.verb, m.Dir())
	cmd.Dir = "/"
	cmd.Env = l.opts.environ()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = to.lock, to.ready, log
	// Not Unshareflags: they make the copied mounts private, and file systems that the host unmounts would stay mounted
	// here. The supervisor makes the mounts slaves itself.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Cloneflags: syscall.CLONE_NEWNS}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the supervisor of %s: %w", m.Name, err)
	}
	return cmd.Process, nil
}

// clear removes the groups that machines share, given the record of the last machine. Groups in use remain.
func (l direct) clear(r machine.Record) {
	r.Supervisors.RemoveEmpty()
	r.Supervisors.Parent().RemoveEmpty()
}
