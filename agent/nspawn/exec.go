package nspawn

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// Exec implements driver.Exec.
func (d *Driver) Exec(ctx context.Context, spec driver.ExecSpec, streams driver.Streams) (driver.Exit, error) {
	if err := spec.Validate(); err != nil {
		return driver.Exit{}, err
	}
	r, p, err := d.runningMachine(ctx, spec.Machine)
	if err != nil {
		return driver.Exit{}, err
	}
	o := machine.ExecOrder{
		Order:  machine.Order{Command: spec.Command, Env: spec.Env, User: spec.User, Dir: spec.Dir, Kind: pid1.Command},
		Leader: p.Leader,
		Group:  groupFor(r, machine.ExecGroupPrefix+rand.Text()),
		Window: spec.Window,
	}
	o.Setuid, o.CreatesDir = spec.Setuid, spec.CreatesDir
	o.KeepsBackground = spec.KeepsBackground && r.IsBootedSystem()
	if o.KeepsBackground {
		o.Group = r.Group.ForSession(machine.ExecGroupPrefix+rand.Text(), o.Group.Limits)
	}
	if spec.Window != nil { // programs on a terminal need TERM
		o.Env = map[string]string{"TERM": "xterm"}
		maps.Copy(o.Env, spec.Env)
	}
	if spec.Tools {
		if o.Busybox, err = image.FindBusybox(""); err != nil {
			return driver.Exit{}, fmt.Errorf("the node has no busybox for --tools: %w", err)
		}
	}
	o.Order = d.machine(spec.Machine).InMachine(r, o.Order, spec.TreeOnly...)
	wasAtLimit := isOutOfProcesses(r)
	pumps := newPumps(streams)
	exit, err := d.execute(ctx, o, pumps)
	for _, output := range pumps.held {
		o.Group = groupFor(r, machine.ExecGroupPrefix+rand.Text())
		d.discardInside(ctx, o, output)
	}
	hasFailed := err != nil || exit != driver.Exit{}
	if hasFailed && ctx.Err() == nil && wasAtLimit {
		return blameProcessLimit(r, exit, err, streams)
	}
	return exit, err
}

// discardInside passes an output that a background process still holds to a reader in the machine. Without one, its next
// write would kill the process. A reader in the agent would end with the agent.
func (d *Driver) discardInside(ctx context.Context, o machine.ExecOrder, output *os.File) {
	ctx, cancel := context.WithTimeout(ctx, unitsWait)
	defer cancel()
	o.Order = machine.Order{Command: []string{"sh", "-c", "exec 3<&0; cat <&3 &"}, User: o.User, Kind: pid1.Command}
	pumps := newPumps(driver.Streams{})
	pumps.source = output
	defer output.Close()
	if _, err := d.execute(ctx, o, pumps); err != nil {
		d.opts.Logger.Debug("the output of a background process was closed", "err", err)
	}
}

// execute starts the command's supervisor and serves it until it has ended.
func (d *Driver) execute(ctx context.Context, o machine.ExecOrder, pumps *pumps) (driver.Exit, error) {
	defer pumps.closeTheirs()
	stdin, stdout, stderr, err := pumps.open(o.Window != nil)
	if err != nil {
		return driver.Exit{}, errors.Join(err, pumps.wait())
	}
	control, theirs, err := machine.ControlPair()
	if err != nil {
		return driver.Exit{}, errors.Join(err, pumps.wait())
	}
	defer control.Close()
	wait, err := d.startCommand(o, [3]*os.File{stdin, stdout, stderr}, theirs, pumps.inputHold)
	if err != nil {
		return driver.Exit{}, errors.Join(fmt.Errorf("start the supervisor of a command: %w", err), pumps.wait())
	}
	hangUp := func() { _ = control.Close() } // makes the supervisor kill the command
	stop := context.AfterFunc(ctx, hangUp)
	defer stop()
	pumps.start(hangUp)
	exit, err := pumps.follow(control)
	ended := wait()
	if err != nil { // clean up, in case the supervisor was killed
		ended = errors.Join(ended, o.Group.Kill(), o.Group.Remove())
	}
	if o.KeepsBackground {
		pumps.interrupt()
	}
	failed := pumps.wait()
	switch {
	case ctx.Err() != nil:
		return driver.Exit{}, ctx.Err()
	case failed != nil:
		return driver.Exit{}, failed
	case err != nil && !machine.Stays(o.Leader): // the supervisor was in the machine's cgroup when the machine ended
		return machine.ExitOf(syscall.WaitStatus(unix.SIGKILL)), nil
	case err != nil:
		return driver.Exit{}, errors.Join(err, ended)
	}
	return exit, nil
}

// follow reads messages of the supervisor until it reports how the command ended. A terminal also comes with a message.
func (p *pumps) follow(control *net.UnixConn) (driver.Exit, error) {
	text, rights := make([]byte, 64<<10), make([]byte, unix.CmsgSpace(4))
	for {
		n, with, _, _, err := control.ReadMsgUnix(text, rights)
		if err != nil || n == 0 {
			return driver.Exit{}, errors.Join(errors.New("the command's supervisor was killed"), err)
		}
		terminal, err := received(rights[:with])
		if err != nil {
			return driver.Exit{}, err
		}
		if terminal != nil {
			p.serveTerminal(terminal)
		}
		var news machine.ExecNews
		if err := json.Unmarshal(text[:n], &news); err != nil {
			return driver.Exit{}, fmt.Errorf("read the message of the command's supervisor: %w", err)
		}
		if news.Exit != nil {
			return *news.Exit, nil
		}
	}
}

// received returns the file that is attached to a message, or nil.
func received(rights []byte) (*os.File, error) {
	messages, err := unix.ParseSocketControlMessage(rights)
	if err != nil || len(messages) == 0 {
		return nil, err
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	if err != nil || len(fds) == 0 {
		return nil, err
	}
	unix.CloseOnExec(fds[0])
	return os.NewFile(uintptr(fds[0]), "terminal"), nil
}
