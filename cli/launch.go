package cli

import (
	"cmp"
	"crypto/rand"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const launchLong = `Launch an instance on a node with enough free resources. Its size is a --type, or --cpus
and --memory. With a type, these two replace its limits.

The server pulls an --image that it lacks. The instance runs the entrypoint and command of
such an image; a command after -- replaces the image's command.

--file reads the settings from YAML, with the field names of LaunchInstanceInput in the
GraphQL schema, and with cpus, memory and disk as the flags take them. Flags override the
file; volumes, labels and variables are added to those in the file.`

const launchExamples = `  muster instance launch --type NANO --wait
  muster instance launch --type SMALL --image nginx --wait
  muster instance launch --type SMALL --name web --env MODE=test --wait -- httpd -f -p 8080
  muster instance launch --type SMALL --volume data:/var/lib/app --volume /srv/shared:/shared:ro
  muster instance launch --type LARGE --selector zone=a --queue --queue-timeout 10m
  muster instance launch --cpus 1.5 --memory 3G --disk 10G --label team=shop
  muster instance launch -f worker.yaml --wait`

type launchFlags struct {
	instance              instanceFlags
	name, file, requestID string
	env                   environment
	queueTimeout          time.Duration
	wait                  waitFlags
	origin                inputOrigin
}

func (a *app) launchCommand() *cobra.Command {
	var l launchFlags
	c := &cobra.Command{
		Use:     "launch [-- COMMAND...]",
		Short:   "Launch an instance on a node with enough free resources",
		Long:    launchLong,
		Example: launchExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if at := c.ArgsLenAtDash(); at > 0 || (at < 0 && len(args) > 0) {
				return usageError("unexpected argument %s; put the command after --", quote(args[0]))
			}
			input, err := l.input(a, c.Flags(), args)
			if err != nil {
				return err
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			instance, err := withImage(c.Context(), a, api, input.Image, func() (*client.Instance, error) {
				return api.LaunchInstance(c.Context(), input)
			})
			if err != nil {
				return l.origin.explain(err)
			}
			a.warnOfInstance(c.Context(), api, instance.ID, input.Volumes)
			return a.finish(c.Context(), api, instance, l.wait.goal(running))
		},
	}
	f := c.Flags()
	l.instance.declare(f)
	f.StringVar(&l.name, "name", "", "`NAME` of the instance; if unset, its id")
	f.StringVar(&l.instance.image, "image", model.DefaultImage,
		"`IMAGE` to run: a name, or a reference such as nginx:1.27")
	l.env.declare(f, "")
	f.StringVarP(&l.file, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
	f.DurationVar(&l.queueTimeout, "queue-timeout", 0, "with --queue: maximum time to wait for a node")
	f.StringVar(&l.requestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same instance; if unset, random")
	l.wait.declare(f)
	return c
}

// input merges the file and the flags into the input of the API. It always sets a request id, so that the client can
// safely retry.
func (l *launchFlags) input(a *app, f *pflag.FlagSet, command []string) (in model.LaunchInstanceInput, err error) {
	l.origin = inputOrigin{flags: f, command: len(command) > 0}
	if l.file != "" {
		if in, l.origin.file, err = readLaunchFile(a.std.In, l.file); err != nil {
			return in, err
		}
	}
	if err := l.instance.onto(f, &in); err != nil {
		return in, err
	}
	if err := requireSize(&in); err != nil {
		return in, err
	}
	env, err := l.env.load(a.std)
	if err != nil {
		return in, err
	}
	in.Entrypoint = l.instance.entrypointOr(f, in.Entrypoint)
	in.Name, in.Env = cmp.Or(l.name, in.Name), overlaid(in.Env, env)
	if l.file == "" || f.Changed("image") || !l.origin.file.Has("image") {
		in.Image = l.instance.image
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
	return in, l.origin.explain(in.Validate())
}
