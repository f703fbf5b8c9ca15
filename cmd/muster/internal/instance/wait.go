package instance

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// newWait returns what to wait for, or nil without --wait.
func newWait(w kit.WaitFlags, g await.InstanceGoal) *await.InstanceWait {
	if !w.Wanted {
		return nil
	}
	return &await.InstanceWait{Goal: g, Timeout: w.Timeout}
}

// finishInstance waits if --wait is set, then prints the instance.
func finishInstance(
	ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance, w *await.InstanceWait,
) error {
	_, err := awaitAndPrint(ctx, cli, api, i, w)
	return err
}

// awaitAndPrint is finishInstance, and also returns the state that it has printed.
func awaitAndPrint(
	ctx context.Context, cli *kit.CLI, api *client.Client, i *client.Instance, w *await.InstanceWait,
) (*client.Instance, error) {
	var failure error
	if w != nil {
		line := output.StartProgress(ctx, cli.Std.Err, instanceProgress(i))
		i, failure = await.Instance(ctx, api, i, w, func(i *client.Instance) { line.Show(instanceProgress(i)) })
		if failure == nil {
			i = awaitUserData(ctx, api, i)
		}
		line.Stop()
	}
	if wait := (*exit.WaitError)(nil); failure != nil && !errors.As(failure, &wait) {
		return i, failure
	}
	err := cli.PrintResult(i, func(out io.Writer) { instanceListing(cli).PrintTable(out, i) })
	return i, errors.Join(failure, err)
}

// instanceProgress describes the state of an instance.
func instanceProgress(i *client.Instance) string {
	text := fmt.Sprintf("%s %s", i.ID, i.Status)
	if node := output.NodeOf(i); node != "" {
		text += " on " + node
	}
	if i.StatusReason != "" {
		text += ": " + i.StatusReason
	}
	return text
}
