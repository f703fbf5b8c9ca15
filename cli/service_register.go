package cli

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/model"
)

const registerLong = `Register a process that already runs in an instance as a service. muster checks it,
exposes its port on the node and publishes it in the discovery feed, but never starts or
stops it. --check, --register and --file work as in muster service deploy; see muster
service deploy --help.`

const registerExamples = `  muster service register db --instance i-7 --port 5432 --publish any --check kind=tcp,interval=5s --wait`

func (a *app) serviceRegisterCommand() *cobra.Command {
	var x exposeFlags
	c := &cobra.Command{
		Use:     "register [NAME]",
		Short:   "Register a process that already runs in an instance",
		Long:    registerLong,
		Example: registerExamples,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 || c.ArgsLenAtDash() >= 0 {
				return usageError(
					"%s takes only a name: muster does not start this process, so remove the command", c.CommandPath())
			}
			input, err := x.announced(a, c.Flags(), args)
			if err != nil {
				return err
			}
			return a.register(c.Context(), input, &x)
		},
	}
	x.declare(c.Flags())
	return c
}

func (a *app) register(ctx context.Context, input model.RegisterServiceInput, x *exposeFlags) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	service, err := api.RegisterService(ctx, input)
	if err != nil {
		return x.origin.explain(err)
	}
	return a.finishService(ctx, api, service, x.wait.service(serviceHealthy))
}

// announced merges the file and the flags into the input of the API.
func (x *exposeFlags) announced(a *app, f *pflag.FlagSet, args []string) (in model.RegisterServiceInput, err error) {
	x.origin = inputOrigin{flags: f, name: len(args) > 0}
	if x.file != "" {
		if in, x.origin.file, err = readRegisterFile(a.std.In, x.file); err != nil {
			return in, err
		}
	}
	all := model.DeployServiceInput{
		Name: in.Name, Port: in.Port, Publish: in.Publish, Checks: in.Checks, RegisterWhenStable: in.RegisterWhenStable,
		StableFor: in.StableFor, RequireReachable: in.RequireReachable, RequestID: in.RequestID,
	}
	if in.InstanceID != "" {
		all.InstanceID = &in.InstanceID
	}
	if err := x.onto(f, &all); err != nil {
		return in, err
	}
	if len(args) > 0 {
		all.Name = args[0]
	}
	if all.InstanceID == nil {
		return in, usageError("--instance is missing; name the instance in which the process runs")
	}
	in = model.RegisterServiceInput{
		InstanceID: *all.InstanceID, Name: all.Name, Port: all.Port, Publish: all.Publish, Checks: all.Checks,
		RegisterWhenStable: all.RegisterWhenStable, StableFor: all.StableFor, RequireReachable: all.RequireReachable, RequestID: all.RequestID,
	}
	x.origin.service = all
	return in, x.origin.explain(in.Validate())
}
