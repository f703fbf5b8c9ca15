package attach

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// resultTime limits the wait until the server knows the end of a command that has already returned its exit code.
const resultTime = time.Minute

// RunInstance gives the streams of this process to an instance that was launched with Attach, and returns the exit code
// of its command as an error. If ctx ends or a stream fails, it terminates the instance.
func RunInstance(ctx context.Context, cli *kit.CLI, api *client.Client, instance *client.Instance, stdin bool) error {
	terminate := sync.OnceValue(func() error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalTime)
		defer cancel()
		_, err := api.StopInstance(ctx, instance.ID) // which terminates an ephemeral instance
		return err
	})
	defer context.AfterFunc(ctx, func() { _ = terminate() })() // even if the output blocks
	input := &trackedInput{from: cli.Std.In}
	streams := ownStreams(cli, false)
	if stdin {
		streams.Stdin = input
	}
	var exited model.ExecExited
	err := awaitNode(ctx, cli, api, instance)
	if err == nil {
		exited, err = api.Attach(ctx, instance.ID, streams)
	}
	switch {
	case err == nil:
		return reportResult(ctx, cli, api, instance, exited)
	case ctx.Err() == nil && errors.Is(err, client.ErrSessionLost):
		noteLostSession(cli, instance.ID, stdin && !input.hasEnded.Load())
		return err
	case model.CodeOf(err) == model.Conflict: // it has ended, or belongs to an earlier request with this id
		return err
	}
	if failed := terminate(); failed != nil {
		cli.Notify("%s may still run: run muster instance terminate %[1]s", instance.ID)
		return failed
	}
	if ctx.Err() != nil {
		cli.Notify("interrupted; %s is being terminated", instance.ID)
		return exit.Status(exit.Interrupted)
	}
	if isClosedOutput(err) {
		return exit.Status(exit.BrokenPipe)
	}
	return err
}

// awaitNode waits while an instance is in the queue.
func awaitNode(ctx context.Context, cli *kit.CLI, api *client.Client, instance *client.Instance) error {
	if instance.Status != model.Pending {
		return nil
	}
	cli.Notify("%s waits in the queue; see muster why %[1]s", instance.ID)
	forever := &await.InstanceWait{Goal: await.InstancePlaced, Timeout: math.MaxInt64}
	last, err := await.Instance(ctx, api, instance, forever, func(*client.Instance) {})
	if err != nil && last.Desired == model.WantTerminated {
		return model.Errorf(model.Conflict, "the command of %s was not run: %s", last.ID, last.StatusReason)
	}
	return err
}

func noteLostSession(cli *kit.CLI, id model.InstanceID, isInputCut bool) {
	if isInputCut {
		cli.Notify("the input of %s is incomplete, so its node kills the command", id)
		return
	}
	cli.Notify("the command may still run; muster logs --follow %s shows its further output", id)
}

// reportResult prints why a command has no exit code of its own, and returns the exit code as an error.
func reportResult(
	ctx context.Context, cli *kit.CLI, api *client.Client, instance *client.Instance, exited model.ExecExited,
) error {
	ended := awaitStoredEnd(ctx, api, instance)
	switch {
	case exited.Failure == "" && ended.ReasonCode.LacksMemory():
		cli.Notify("%s: %s", ended.ID, output.OneLine(ended.StatusReason))
	case exited.Failure == "":
	case exited.Code != model.ExitNoResult:
		cli.Notify("the command could not be run: %s", output.OneLine(exited.Failure))
	case ended.EndedAt != nil: // the stored reason says who has ended the instance
		cli.Notify("%s has no exit code: %s", ended.ID, output.OneLine(ended.StatusReason))
	default:
		cli.Notify("%s has no exit code: %s", ended.ID, output.OneLine(exited.Failure))
	}
	if exited.Code != exit.OK {
		return exit.Status(exited.Code)
	}
	return nil
}

// awaitStoredEnd returns an instance once the server knows its end, so that the next command of a script sees that end
// too. With volumes, which that command may want to remove, it also waits for the removal of the container. After an
// error it returns what it knows, because the exit code matters more.
func awaitStoredEnd(ctx context.Context, api *client.Client, instance *client.Instance) *client.Instance {
	wait := &await.InstanceWait{Goal: await.InstanceEnded, Timeout: resultTime}
	last, _ := await.Instance(ctx, api, instance, wait, func(*client.Instance) {})
	return last
}

// trackedInput notes whether an input was read to its end.
type trackedInput struct {
	from     io.Reader
	hasEnded atomic.Bool
}

func (t *trackedInput) Read(b []byte) (int, error) {
	n, err := t.from.Read(b)
	if errors.Is(err, io.EOF) {
		t.hasEnded.Store(true)
	}
	return n, err
}
