package await

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Rehearsal prints each step of a rehearsal until it has ended.
func Rehearsal(
	ctx context.Context, cli *kit.CLI, api *client.Client, o *model.Rehearsal,
) (*model.Rehearsal, error) {
	began := time.Now()
	for last := ""; o.EndedAt == nil; {
		text := string(o.Status) + ": " + output.OneLine(o.StatusReason)
		if o.Status == model.RehearsalRemoving {
			text = string(o.Status) + ": removing the copy"
		}
		if text != last {
			_, _ = fmt.Fprintf(cli.Std.Err, "%4.0fs  %s\n", time.Since(began).Seconds(), text)
		}
		last = text
		next, err := kit.PollAgain(ctx, o, func() (*model.Rehearsal, error) { return api.Rehearsal(ctx, o.ID) })
		if err != nil {
			return nil, err
		}
		o = next
	}
	return o, nil
}
