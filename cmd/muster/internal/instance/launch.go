package instance

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

const launchLong = `Launch an instance, which is a systemd-nspawn container, on a node with enough free
resources. Choose its size with --type, or with --cpus and --memory, which override the
limits of a type. If you name an --image and no size, the type is SMALL.

If the image contains systemd, the instance boots like a machine. --ssh-key and
--user-data apply at its first boot. The instance's disk is deleted when you terminate
it, unless you launch it with --persistent.

If the server does not have the --image, it pulls the image from its registry. The
instance runs the entrypoint and the command of such an image. To run another command,
write it after --.

An --ephemeral instance runs its command once, and is terminated when the command ends.
With --attach it works like docker run --rm: the command writes to your standard output
and error, reads your input with -i, and has the exit codes of muster exec. Ctrl-C, a
closed terminal or a closed pipe terminates the instance.

--file reads the settings from YAML, with the field names of LaunchInstanceInput in the
GraphQL schema. Write cpus, memory and disk as you would for the flags. Flags override
the file, except that volumes, labels and environment variables are added to those in
the file.`

const launchExamples = `  muster instance launch --type NANO --wait
  muster instance launch --image debian --name dev --ssh-key ~/.ssh/id_ed25519.pub --wait
  muster instance launch --persistent --image debian --name dev --wait
  muster instance launch --type SMALL --image nginx --wait
  muster instance launch --type SMALL --name web --env MODE=test --wait -- httpd -f -p 8080
  muster instance launch --image alpine --ephemeral --max-lifetime 1h --attach -- ./test.sh
  muster instance launch --type SMALL -v data:/data:ro --ephemeral --attach -- tar -c /data >data.tar
  muster instance launch --type SMALL --volume data:/var/lib/app --volume /srv/shared:/shared:ro
  muster instance launch --type LARGE --selector zone=a --queue --queue-timeout 10m
  muster instance launch --cpus 1.5 --memory 3G --disk 10G --label team=shop
  muster instance launch -f worker.yaml --wait`

type launchFlags struct {
	instance              spec.InstanceFlags
	name, file, requestID string
	env                   spec.Environment
	queueTimeout          time.Duration
	lifeCycle             lifeCycleFlags
	once                  ephemeralFlags
	firstBoot             firstBootFlags
	userNamespace, yes    bool
	ifMissing             bool
	root                  rootFlags
	domains               domainFlags
	wait                  kit.WaitFlags
	origin                spec.InputOrigin
}

func launchCommand(cli *kit.CLI) *cobra.Command {
	var l launchFlags
	c := &cobra.Command{
		Use:     "launch [-- COMMAND...]",
		Short:   "Launch an instance on a node with enough free resources",
		Long:    launchLong,
		Example: launchExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if at := c.ArgsLenAtDash(); at > 0 || (at < 0 && len(args) > 0) {
				return exit.UsageError("unexpected argument %s; put the command after --", output.Quote(args[0]))
			}
			input, err := l.input(cli, c.Flags(), args)
			if err != nil {
				return err
			}
			return l.launch(c.Context(), cli, input)
		},
	}
	f := c.Flags()
	l.instance.Declare(f)
	l.instance.DeclareProject(f)
	f.StringVar(&l.name, "name", "", "`NAME` of the instance; if unset, its id is its name")
	f.StringVar(&l.instance.Image, "image", model.DefaultImage,
		"`IMAGE` to run: a name, or a reference such as nginx:1.27")
	l.env.Declare(f, "")
	f.StringVarP(&l.file, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
	f.DurationVar(&l.queueTimeout, "queue-timeout", 0, "with --queue: maximum time to wait for a node")
	f.StringVar(&l.requestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same instance; if unset, random")
	f.BoolVar(&l.userNamespace, "user-namespace",
		false, spec.UserNamespaceUsage+"; the default with a system image")
	f.BoolVar(&l.ifMissing, "if-missing", false,
		"if an instance has the --name, print how it differs instead of launching another")
	f.BoolVarP(&l.yes, "yes", "y", false, yesUsage)
	l.lifeCycle.declare(f)
	l.once.declare(f)
	l.firstBoot.declare(f)
	l.root.declare(f)
	l.domains.declare(f)
	l.wait.Declare(f)
	return c
}

// launch sends the request, and prints its result.
func (l *launchFlags) launch(ctx context.Context, cli *kit.CLI, input model.LaunchInstanceInput) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	planned := planLaunchMounts(ctx, api, input)
	if !l.yes {
		if err := confirmMounts(ctx, cli, planned); err != nil {
			return err
		}
	}
	launchCtx := ctx
	if l.once.attach { // after Ctrl-C, the answer says which instance to terminate
		launchCtx = context.WithoutCancel(ctx)
		var restoreSignals func()
		ctx, restoreSignals = attach.CatchHangUp(ctx)
		defer restoreSignals()
	}
	var outcome client.Outcome
	launch := func() (instance *client.Instance, err error) {
		instance, outcome, err = api.LaunchInstanceWithOutcome(launchCtx, input)
		return instance, err
	}
	instance, err := imagepull.CallAfterPull(ctx, cli, api, input.Image, launch)
	if err != nil {
		return l.origin.ExplainError(err)
	}
	noteKeptLogins(cli, input)
	consent.PrintWarnings(cli, outcome.Warnings)
	consent.PrintDifferences(cli, instance.Name, instance.ID, outcome.Differences)
	if len(instance.Volumes)+len(input.Hosts) > 0 {
		printLaunchWarnings(ctx, cli, api, instance.ID, planned)
	}
	noteMissingSystemd(ctx, cli, api, input)
	if l.once.attach {
		return attach.RunInstance(ctx, cli, api, instance, l.once.stdin)
	}
	booted, err := awaitAndPrint(ctx, cli, api, instance, newWait(l.wait, await.InstanceRunning))
	if err != nil {
		return err
	}
	if l.wait.Wanted && len(input.Hosts) > 0 {
		printAddresses(ctx, cli, api, instance.ID)
	}
	if !l.wait.Wanted || input.UserData == "" {
		return nil
	}
	return checkUserData(ctx, cli, api, instance, booted)
}

// input merges the file and the flags into the input of the API. It always sets a request id, so that the client can
// safely retry.
func (l *launchFlags) input(
	cli *kit.CLI, f *pflag.FlagSet, command []string,
) (in model.LaunchInstanceInput, err error) {
	l.origin = spec.InputOrigin{Flags: f, Command: len(command) > 0}
	if l.file != "" {
		if in, l.origin.File, err = spec.ReadLaunchFile(cli.Std.In, l.file); err != nil {
			return in, err
		}
		in.Acknowledge = nil // only --acknowledge and the terminal accept risks
	}
	in.IfMissing = in.IfMissing || l.ifMissing
	if f.Changed("user-namespace") {
		in.UserNamespace = &l.userNamespace
	}
	if err := l.instance.ApplyTo(f, &in); err != nil {
		return in, err
	}
	l.root.applyTo(f, &in)
	namesImage := f.Changed("image") || in.Image != "" || in.RootVolume != ""
	if namesImage && in.CPULimit == 0 && in.MemLimitMB == 0 {
		in.Type = cmp.Or(in.Type, model.Small)
	}
	if err := spec.RequireSize(&in); err != nil {
		return in, err
	}
	if err := l.lifeCycle.applyTo(f, &in); err != nil {
		return in, err
	}
	if err := l.once.applyTo(f, &in); err != nil {
		return in, err
	}
	if err := l.firstBoot.applyTo(&in); err != nil {
		return in, err
	}
	if err := l.domains.applyTo(&in.Hosts); err != nil {
		return in, err
	}
	env, err := l.env.Load(cli.Std)
	if err != nil {
		return in, err
	}
	in.Entrypoint = l.instance.EntrypointOr(f, in.Entrypoint)
	in.Name, in.Env = cmp.Or(l.name, in.Name), spec.MergeMaps(in.Env, env)
	if l.file == "" || f.Changed("image") || !l.origin.File.Has("image") {
		in.Image = l.instance.Image
	}
	if l.file == "" || len(command) > 0 {
		in.Command = command
	}
	if l.queueTimeout != 0 {
		in.QueueTimeout = &l.queueTimeout
	} else if f.Changed("queue-timeout") || f.Changed("queue") && !in.Queue {
		in.QueueTimeout = nil
	}
	in.RequestID = cmp.Or(l.requestID, in.RequestID, rand.Text())
	return in, l.origin.ExplainError(in.Validate())
}
