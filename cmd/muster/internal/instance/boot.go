package instance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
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

// userDataPatience limits the wait for the result of user data after the boot.
const userDataPatience = time.Minute

// userDataStatus returns "" if the server knows no result, and expects none.
func userDataStatus(instance *client.Instance) model.UserDataStatus {
	if instance.UserDataStatus == nil {
		return ""
	}
	return *instance.UserDataStatus
}

// awaitUserData returns a booted instance once its node has reported the result of its user data, or else its last
// known state.
func awaitUserData(ctx context.Context, api *client.Client, instance *client.Instance) *client.Instance {
	ctx, cancel := context.WithTimeout(ctx, userDataPatience)
	defer cancel()
	read := func() (*client.Instance, error) { return api.Instance(ctx, instance.ID) }
	var err error
	for err == nil && instance.Status == model.Running && userDataStatus(instance) == model.UserDataPending {
		instance, err = kit.PollAgain(ctx, instance, read)
	}
	return instance
}

// checkUserData fails the wait for an instance whose user data has failed. launched is its state before that wait.
func checkUserData(ctx context.Context, cli *kit.CLI, api *client.Client, launched, booted *client.Instance) error {
	mayBeRepaired := userDataStatus(launched) == model.UserDataFailed // the launch was a repetition
	switch status := userDataStatus(booted); {
	case status == model.UserDataSucceeded:
		return nil
	case status == model.UserDataFailed && !mayBeRepaired:
		return userDataError(ctx, cli, api, booted.ID, booted.UserDataFailedUnit)
	}
	return checkUserDataUnits(ctx, cli, api, booted.ID)
}

// userDataError returns the failure of a unit. If cloud-init has skipped the user data, it first prints the reason.
func userDataError(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID, unit string) error {
	if unit == userdata.CheckUnit {
		ctx, cancel := context.WithTimeout(ctx, userDataPatience)
		defer cancel()
		var reason strings.Builder
		read := model.ExecRequest{Command: strings.Fields("journalctl -b -q -o cat -n 20 -t muster-check")}
		_, _ = api.Exec(ctx, id, read, client.ExecStreams{Stdout: &reason}) // the log has the reason too
		for line := range strings.Lines(reason.String()) {
			cli.Notify("%s", output.OneLine(strings.TrimSuffix(line, "\n")))
		}
	}
	return &exit.WaitError{Text: userdata.DescribeFailure(string(id), output.OneLine(unit))}
}

// checkUserDataUnits asks the instance itself, if its node has reported no result or an outdated one.
func checkUserDataUnits(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID) error {
	ctx, cancel := context.WithTimeout(ctx, userDataPatience)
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
			return userDataError(ctx, cli, api, id, unit)
		}
	}
	return nil
}
