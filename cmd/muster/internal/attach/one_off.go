package attach

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// quietStart is the time after which the user is told that the instance is still starting.
	quietStart = 5 * time.Second
	// removalTime limits the request to remove the instance. If it fails, the server removes the instance later.
	removalTime = 10 * time.Second
)

// RunOneOff runs a command in a new instance of an app's current release, and removes the instance afterwards.
func RunOneOff(ctx context.Context, cli *kit.CLI, app model.AppID, request model.ExecRequest, stdin bool) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	s, err := api.LaunchOneOff(ctx, app)
	switch {
	case model.CodeOf(err) == model.NotFound:
		return model.Errorf(model.NotFound, "%w; to start an image, use muster deploy NAME --image IMAGE", err)
	case err != nil:
		return err
	}
	warnings, _ := api.InstanceWarnings(ctx, s.InstanceID) // the launch has succeeded in any case
	consent.PrintWarnings(cli, warnings)
	command := Command{ExecRequest: request, Stdin: stdin, Paths: localpath.Options{App: app}}
	return command.RunOnce(ctx, cli, api, s)
}

// awaitOneOff waits until the service of a target runs.
func awaitOneOff(ctx context.Context, cli *kit.CLI, t *Target) error {
	pauses := delay.Backoff{First: 50 * time.Millisecond, Max: 500 * time.Millisecond}
	slow := time.After(quietStart)
	for delay.Sleep(ctx, pauses.Next()) {
		s, err := t.API.Service(ctx, t.Service.ID)
		if err != nil || s.Status == model.ServiceRunning {
			return err
		}
		if err := checkStart(ctx, t.API, s); err != nil {
			return err
		}
		select {
		case <-slow:
			cli.Notify("waiting for the instance to start; see muster why %s", t.Instance)
		default:
		}
	}
	return ctx.Err()
}

// checkStart returns an error if a service that does not run yet is not going to.
func checkStart(ctx context.Context, api *client.Client, s *client.Service) error {
	i, err := api.Instance(ctx, s.InstanceID)
	if err != nil {
		return err
	}
	if i.Status != model.Provisioning && i.Status != model.Running || s.Node == nil {
		return model.Errorf(model.Conflict, "the command was not run, because its instance %s is %s: %s",
			i.ID, i.Status, i.StatusReason)
	}
	n, err := api.Node(ctx, string(s.Node.UID))
	if err == nil && n.Status != model.Healthy {
		return model.Errorf(model.Unavailable,
			"the command was not run, because the node %s is %s: try again", n.ID, n.Status)
	}
	return err
}

func removeOneOff(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalTime)
	defer cancel()
	if _, err := api.RemoveService(ctx, s.ID); err != nil && model.CodeOf(err) != model.NotFound {
		cli.Notify("the instance %s is left; the server removes it after a minute", s.InstanceID)
	}
}
