package service

import (
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const selectionHelp = `

Name several services, or select them with --label. The server changes all of them or
none. It refuses to leave a name of the discovery feed without an entry until you
acknowledge that risk. --plan lists the services and the risks.`

// selection has the flags of a command that changes several services at once.
type selection struct {
	labels map[string]string
	plan   bool
}

func (s *selection) declare(f *pflag.FlagSet) {
	f.StringToStringVar(&s.labels, "label", nil,
		"select the services with the label `KEY=VALUE`, instead of naming them; may be repeated")
	f.BoolVar(&s.plan, "plan", false, "print the services and the risks, and change nothing")
}

// checkArgs accepts either names or --label.
func (s *selection) checkArgs(c *cobra.Command, args []string) error {
	if !c.Flags().Changed("label") {
		return kit.MinimumArgs(1, kit.ServiceArgument)(c, args)
	}
	if len(args) > 0 {
		return exit.UsageError("--label selects the services; omit their names")
	}
	return nil
}

// serviceIDs returns nil for no names.
func serviceIDs(names []string) (ids []model.ServiceID) {
	for _, name := range names {
		ids = append(ids, model.ServiceID(name))
	}
	return ids
}

// externalIDs returns the ids of the external services of a plan, which may be nil.
func externalIDs(plan *client.ServicePlan) (ids []model.ServiceID) {
	if plan == nil {
		return nil
	}
	for _, service := range plan.Services {
		if service.Address != "" {
			ids = append(ids, service.ID)
		}
	}
	return ids
}

// noteIfEmpty says that a selector has matched nothing, because a mistyped label would otherwise look like a success.
func (s *selection) noteIfEmpty(cli *kit.CLI, services []client.Service) {
	if len(services) == 0 && s.labels != nil {
		cli.Notify("no service that this key may change has the labels %s", output.FormatPairs(s.labels))
	}
}

func (s *selection) printPlan(cli *kit.CLI, plan *client.ServicePlan) error {
	s.noteIfEmpty(cli, plan.Services)
	for _, warning := range plan.Warnings {
		cli.PrintWarning(warning)
	}
	return cli.PrintResult(plan, func(w io.Writer) { serviceListing(cli).PrintTable(w, pointersTo(plan.Services)...) })
}

func pointersTo(services []client.Service) []*client.Service {
	pointers := make([]*client.Service, len(services))
	for k := range services {
		pointers[k] = &services[k]
	}
	return pointers
}
