package instance

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

func instanceLabelCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "label INSTANCE KEY=VALUE|KEY-...",
		Short:       "Set and remove labels of an instance",
		Args:        kit.MinimumArgs(2, "an instance and at least one label"),
		Long:        "Set and remove labels of an instance. " + kit.LabelHelp,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in, err := kit.ParseLabelChanges(args)
			if err != nil {
				return err
			}
			return kit.PrintCall(c.Context(), cli, (*client.Client).LabelInstance, in,
				func(w io.Writer, i *client.Instance) { kit.PrintLabels(w, string(i.ID), i.Labels) })
		},
	}
}

func instanceAdoptCommand(cli *kit.CLI) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "adopt INSTANCE",
		Short: "Take over an UNKNOWN instance, which the server did not start",
		Long: `An instance is UNKNOWN if a node runs it although the server did not start it. Adopt the
instance to keep it: the server then manages the instance and its services as it found
them. To delete it instead, use muster instance terminate.`,
		Args: kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			adopt := func(api *client.Client, ctx context.Context, id model.InstanceID) (*client.Instance, error) {
				if err := confirmAdoption(ctx, cli, api, id, yes); err != nil {
					return nil, err
				}
				return api.AdoptInstance(ctx, id)
			}
			return kit.PrintCall(c.Context(), cli, adopt, model.InstanceID(args[0]),
				func(w io.Writer, i *client.Instance) { instanceListing(cli).PrintTable(w, i) })
		},
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask before taking a replica out of its app")
	return c
}

// confirmAdoption warns if the instance was a replica of an app, and asks.
func confirmAdoption(ctx context.Context, cli *kit.CLI, api *client.Client, id model.InstanceID, yes bool) error {
	i, _ := api.Instance(ctx, id) // the adoption reports its errors
	if i == nil || i.ReasonCode != model.BecauseFormerReplica {
		return nil
	}
	cli.Notify("warning: once adopted, the replica %s gets no traffic of its app, "+
		"and the app cannot use its volumes. To let the app take over, run muster instance terminate %[1]s", i.ID)
	return consent.RequireYes(ctx, cli, yes, "Take it out of its app?")
}
