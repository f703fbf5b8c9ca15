package nspawn

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// attachment connects the entrypoint of a machine with the streams of a caller. The supervisor passes the pipes on to
// muster-init, which reports the exit on the link of the input.
type attachment struct {
	pumps *pumps
	// notStarted is nil if the entrypoint was executed, or never tried.
	notStarted *driver.Exit
}

// LaunchAttached implements driver.Attacher.
func (d *Driver) LaunchAttached(
	ctx context.Context, spec driver.Spec, streams driver.Streams,
) (driver.Status, driver.Attachment, error) {
	pumps := newPumps(driver.Streams{
		Stdin:  cmp.Or[io.Reader](streams.Stdin, strings.NewReader("")),
		Stdout: cmp.Or(streams.Stdout, io.Discard),
		Stderr: cmp.Or(streams.Stderr, io.Discard),
	})
	defer pumps.closeTheirs()
	stdin, stdout, stderr, err := pumps.open(false)
	if err != nil {
		return driver.Status{}, nil, errors.Join(err, pumps.wait())
	}
	pumps.start(pumps.closeOurs)
	status, err := d.launch(ctx, spec, append([]*os.File{stdin, stdout, stderr}, pumps.inputHold...))
	if err != nil {
		pumps.closeOurs()
		return driver.Status{}, nil, errors.Join(err, pumps.wait())
	}
	a := &attachment{pumps: pumps}
	if ending, err := d.machine(spec.Machine).Ending(); err == nil {
		a.notStarted = ending.NotStarted
	}
	return status, a, nil
}

// Wait implements driver.Attachment.
func (a *attachment) Wait(ctx context.Context) (driver.Exit, error) {
	defer context.AfterFunc(ctx, a.pumps.closeOurs)()
	message := make([]byte, 16)
	n, _ := a.pumps.inputLink.Read(message) // without a message, the machine has ended or the pumps were closed
	exit, isReported := pid1.ParseExit(message[:max(n, 0)])
	if err := cmp.Or(a.pumps.wait(), ctx.Err()); err != nil {
		return driver.Exit{}, err
	}
	switch {
	case a.notStarted != nil:
		return *a.notStarted, nil
	case !isReported:
		return driver.Exit{}, errors.New("the instance has ended without a result of its command")
	case exit.Stopping:
		return driver.Exit{}, errors.New("the instance was stopped")
	}
	return machine.ExitOf(exit.Status), nil
}
