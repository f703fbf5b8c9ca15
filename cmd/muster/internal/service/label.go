package service

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

func serviceLabelCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "label SERVICE KEY=VALUE|KEY-...",
		Short: "Set and remove labels of a service",
		Args:  kit.MinimumArgs(2, "a service and at least one label"),
		Long: "Set and remove labels of a service. " + kit.LabelHelp +
			"\nThe change restarts no check and no process.",
		Example:     "  muster service label db team=shop tier-",
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			changes, err := kit.ParseLabelChanges(args)
			if err != nil {
				return err
			}
			in := model.UpdateServiceInput{
				ID:           model.ServiceID(changes.ID),
				SetLabels:    changes.Set,
				RemoveLabels: changes.Remove,
			}
			return kit.PrintCall(c.Context(), cli, (*client.Client).UpdateService, in,
				func(w io.Writer, s *client.Service) { kit.PrintLabels(w, string(s.ID), s.Labels) })
		},
	}
}
