package instance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/protocol/userdata"
	"github.com/muster-cloud/muster/model"
)

// noteMissingSystemd explains why a system image that was launched without a command starts none of its services.
func noteMissingSystemd(ctx context.Context, cli *kit.CLI, api *client.Client, in model.LaunchInstanceInput) {
	if len(in.Command) > 0 || in.Image == model.DefaultImage {
		return
	}
	if image, err := api.Image(ctx, in.Image); err == nil && image.OCI == nil && !image.Boot {
		cli.Notify("note: the image %s has no systemd, and muster boots no other init; "+
			"start its programs with muster service deploy --instance", in.Image)
	}
}

// checkUserData fails the wait for an instance that has booted, if its user data has failed. It asks the instance
// itself, because its node looks only once a minute.
func checkUserData(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var units strings.Builder
	list := model.ExecRequest{Command: strings.Fields("systemctl list-units --state=failed --plain --no-legend --full")}
	ended, err := api.Exec(ctx, id, list, client.ExecStreams{Stdout: &units})
	if err == nil && ended.Code != 0 {
		err = fmt.Errorf("systemctl exited with status %d", ended.Code)
	}
	if errors.Is(err, context.Canceled) {
		return err
	}
	if err != nil {
		cli.Notify("warning: cannot tell whether the user data has succeeded: %v; see muster logs %s", err, id)
	}
	for line := range strings.Lines(units.String()) {
		if unit, _, _ := strings.Cut(line, " "); userdata.RunsIn(unit) {
			return &exit.WaitError{Text: userdata.DescribeFailure(string(id), output.OneLine(unit))}
		}
	}
	return nil
}
