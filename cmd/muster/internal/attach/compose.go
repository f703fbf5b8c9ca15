package attach

import (
	"context"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/model"
)

// Command is a command that gets the streams of this process. Its methods return its exit code as an error.
type Command struct {
	model.ExecRequest
	Stdin bool
	Paths localpath.Options
}

// Exec runs the command in the best of some replicas.
func (c Command) Exec(ctx context.Context, cli *kit.CLI, api *client.Client, replicas []*client.Service) error {
	if err := c.Validate(); err != nil {
		return err
	}
	s := slices.MinFunc(replicas, func(a, b *client.Service) int { return rank(a) - rank(b) })
	t := &Target{
		API:        api,
		Instance:   s.InstanceID,
		Service:    s,
		InheritEnv: true,
		paths:      c.Paths,
	}
	return Run(ctx, cli, t, c.ExecRequest, c.Stdin)
}

// RunOnce runs the command as soon as a one-off service is ready, and removes that.
func (c Command) RunOnce(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) error {
	ctx, restoreSignals := CatchHangUp(ctx)
	defer restoreSignals()
	defer removeOneOff(ctx, cli, api, s)
	if err := awaitOneOff(ctx, cli, &Target{API: api, Instance: s.InstanceID, Service: s}); err != nil {
		return err
	}
	return c.Exec(ctx, cli, api, []*client.Service{s})
}

// Copy is a copy between this computer and a service.
type Copy struct {
	Service  string
	From, To string
	Inward   bool
	Paths    localpath.Options
}

// ParseCopy reads the arguments of muster compose cp.
func ParseCopy(source, destination string) (Copy, error) {
	fromName, from := SplitLocation(source)
	toName, to := SplitLocation(destination)
	if (fromName == "") == (toName == "") || from == "" || to == "" {
		return Copy{}, exit.UsageError("give one local path and one SERVICE:PATH, as in web:/etc/hosts .")
	}
	c := Copy{Service: fromName + toName, From: from, To: to, Inward: toName != ""}
	remote := &c.From
	if c.Inward {
		remote = &c.To
	}
	*remote = strings.TrimPrefix(*remote, ".") // Docker starts a relative path at the root
	return c, nil
}

// Run copies from or to a replica.
func (c Copy) Run(ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service) error {
	p := &Copier{CLI: cli, Target: &Target{API: api, Instance: s.InstanceID, Service: s}}
	p.Target.paths = c.Paths
	finishWatch, err := p.Target.WatchCopies(ctx, cli)
	if err != nil {
		return err
	}
	defer finishWatch()
	if c.Inward {
		return p.Upload(ctx, c.From, c.To)
	}
	return p.Download(ctx, c.From, c.To)
}
