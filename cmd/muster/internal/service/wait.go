package service

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// newWait returns what to wait for, or nil without --wait.
func newWait(w kit.WaitFlags, g await.ServiceGoal) *await.ServiceWait {
	if !w.Wanted {
		return nil
	}
	return &await.ServiceWait{Goal: g, Timeout: w.Timeout}
}

// finishService waits if --wait is set, then prints the service.
func finishService(
	ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service, w *await.ServiceWait,
) error {
	var failure error
	if w != nil {
		line := output.StartProgress(ctx, cli.Std.Err, serviceProgress(s))
		s, failure = w.Run(ctx, api, s, func(s *client.Service) {
			line.Show(serviceProgress(s))
			if s.Status == model.ServiceRunning && s.Health == model.HealthBad {
				line.KeepLine() // this state can last until the timeout, and its cause is at the end of the line
			}
		})
		line.Stop()
	}
	if wait := (*exit.WaitError)(nil); failure != nil && !errors.As(failure, &wait) {
		return failure
	}
	err := cli.PrintResult(s, func(out io.Writer) { serviceListing(cli).PrintTable(out, s) })
	return errors.Join(failure, err)
}

// serviceProgress describes the state of a service.
func serviceProgress(s *client.Service) string {
	text := fmt.Sprintf("%s %s", s.ID, s.Status)
	if s.Node != nil {
		text += " on " + string(s.Node.ID)
	}
	if s.Status == model.ServiceRunning {
		text += ", " + string(s.Health)
	}
	if reason := describe.ReasonOf(s); reason != "" {
		text += ": " + reason
	}
	return text
}
