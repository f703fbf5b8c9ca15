package attach

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Run runs a command with the streams of this process, and returns its exit code as an error.
func Run(ctx context.Context, cli *kit.CLI, t *Target, request model.ExecRequest, stdin bool) error {
	ctx, restoreSignals := CatchHangUp(ctx)
	defer restoreSignals()
	t.paths.Command = t.describeCommand(request)
	finishWatch, err := t.WatchCopies(ctx, cli)
	if err != nil {
		return err
	}
	defer finishWatch()
	streams := ownStreams(cli, stdin)
	if !request.Terminal {
		exited, err := t.exec(ctx, request, streams)
		return execEnded(ctx, cli, request, exited, err)
	}
	// This signal would otherwise end this process and leave the terminal in raw mode.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGQUIT)
	defer stop()
	s := openScreen(cli.Std.In, cli.Std.Out)
	defer s.close()
	restored := context.AfterFunc(ctx, s.close) // even if the output blocks
	defer restored()
	size := s.size()
	request.Rows, request.Columns, streams.Resize = size.Rows, size.Columns, s.sizes
	if stdin {
		streams.Stdin = s
	}
	exited, err := t.exec(ctx, request, streams)
	s.close() // before messages are printed
	return execEnded(ctx, cli, request, exited, err)
}

// CatchHangUp lets this process clean up when its terminal or its output pipe is closed, until restore is called. SIGHUP
// then cancels the returned context, and a write to a closed pipe fails with EPIPE.
func CatchHangUp(ctx context.Context) (_ context.Context, restore func()) {
	brokenPipes := make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	stop := func() {}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
	}
	return ctx, func() {
		signal.Stop(brokenPipes)
		stop()
	}
}

func ownStreams(cli *kit.CLI, stdin bool) client.ExecStreams {
	streams := client.ExecStreams{Stdout: cli.Std.Out, Stderr: cli.Std.Err}
	if stdin {
		streams.Stdin = cli.Std.In
	}
	return streams
}

// isClosedOutput reports whether a session has ended because the reader of this process has left, as head does.
func isClosedOutput(err error) bool {
	failed, isOfFile := errors.AsType[*fs.PathError](err)
	return isOfFile && errors.Is(failed, syscall.EPIPE)
}

// execEnded prints why a command did not run, and returns its exit code as an error.
func execEnded(ctx context.Context, cli *kit.CLI, request model.ExecRequest, exited model.ExecExited, err error) error {
	const notFound = 127
	command := request.Command[0]
	switch {
	case ctx.Err() != nil:
		cli.Notify("interrupted; the command was killed")
		return exit.Status(exit.Interrupted)
	case isClosedOutput(err):
		return exit.Status(exit.BrokenPipe)
	case err != nil:
		return err
	case exited.Failure != "":
		cli.Notify("%s could not be run: %s", output.OneLine(command), output.OneLine(exited.Failure))
		notInPath := exited.Code == notFound && !strings.Contains(command, "/")
		if notInPath && !request.Tools {
			cli.Notify("muster exec --tools brings a shell and common programs")
		}
		if exited.Code == exit.OK {
			exited.Code = exit.CannotRun
		}
	}
	if exited.Code != exit.OK {
		return exit.Status(exited.Code)
	}
	return nil
}
