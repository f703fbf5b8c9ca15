package sessions

import (
	"cmp"
	"context"
	"errors"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// serveSession connects to a session, and serves it with a command, a port of its machine or a volume.
func (p *Part) serveSession(ctx context.Context, request model.ExecRequest) {
	err := p.o.Streams.ServeExec(ctx, request.Session, func(ctx context.Context, s client.ExecStreams) model.ExecExited {
		var exit driver.Exit
		var err error
		failed := model.ExitCannotRun
		switch {
		case request.Attach:
			exit, err = p.serveCaller(ctx, request.Machine, s)
			failed = model.ExitNoResult
		case request.Transfer != nil:
			exit, err = p.o.Volumes.ServeTransfer(ctx, *request.Transfer, s)
		case request.Port != 0:
			err = p.forwardPort(ctx, request, s)
		default:
			exit, err = p.execCommand(ctx, request, s)
		}
		if err != nil {
			return model.ExecExited{Code: failed, Failure: model.Storable(err.Error(), model.MaxReasonBytes)}
		}
		return model.ExecExited{Code: exit.Code, Failure: exit.Failure}
	})
	if err != nil && ctx.Err() == nil {
		p.o.Logger.Debug("the session of a command was lost", "node", p.o.ID, "machine", request.Machine, "err", err)
	}
}

func (p *Part) execCommand(ctx context.Context, request model.ExecRequest, s client.ExecStreams) (driver.Exit, error) {
	runner, ok := p.o.Driver.(driver.Exec)
	if !ok {
		return driver.Exit{}, errors.New("this node cannot run commands in instances")
	}
	spec := driver.ExecSpec{
		Machine:    request.Machine,
		Command:    request.Command,
		Env:        request.Env,
		User:       request.User,
		Dir:        request.Dir,
		Tools:      request.Tools,
		Setuid:     request.Process == "",
		CreatesDir: request.Process != "" && request.Dir == "", // a one-off instance has not started its service
	}
	if request.Process != "" {
		if err := p.o.Services.PrepareCommand(ctx, model.ServiceID(request.Process), &spec, s.Stderr); err != nil {
			return driver.Exit{}, err
		}
	}
	spec.KeepsBackground = true
	spec.User = cmp.Or(spec.User, "0")
	if request.Terminal {
		spec.Window = &driver.Window{Rows: uint16(request.Rows), Columns: uint16(request.Columns)}
	}
	resize, stop := windows(s.Resize)
	defer stop()
	return runner.Exec(ctx, spec, driver.Streams{Stdin: s.Stdin, Stdout: s.Stdout, Stderr: s.Stderr, Resize: resize})
}

// windows forwards the sizes of a terminal until stop is called.
func windows(sizes <-chan model.ExecSize) (out <-chan driver.Window, stop func()) {
	passed, quit, done := make(chan driver.Window), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-quit:
				return
			case size := <-sizes:
				select {
				case passed <- driver.Window{Rows: uint16(size.Rows), Columns: uint16(size.Columns)}:
				case <-quit:
					return
				}
			}
		}
	}()
	return passed, func() { close(quit); <-done }
}
