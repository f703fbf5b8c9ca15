package service

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

const updateLong = `Change the ports, checks or discovery feed entries of a service that you added with
muster service register. The service keeps its id, and every setting for which you pass
no flag. --publish replaces all forwarded ports, and --register replaces all entries. To
remove them all, pass the value none. --label keeps the other labels.
For the keys of --check and --register, see muster service register --help.

--check without a kind changes only the keys that you give. If the service has several
checks, select one with the key name. --check with a kind replaces all checks. The
command then prints the checks that you would change or lose, and asks for a confirmation
on a terminal, unless an HTTP check replaces a single TCP check. --check none removes all
checks.

--file applies the file with which you registered the service. Settings that the file
omits return to their defaults. If you leave out SERVICE, the command changes the
service that the file names.`

const updateExamples = `  muster service update web --port 3000
  muster service update web --check interval=30s
  muster service update web --publish 8080 --check kind=http,path=/health
  muster service update web --register none
  muster service update -f db.yaml`

func serviceUpdateCommand(cli *kit.CLI) *cobra.Command {
	var x spec.RegisterFlags
	var yes bool
	c := &cobra.Command{
		Use:     "update [SERVICE]",
		Short:   "Change the ports, checks or entries of a registered service",
		Long:    updateLong,
		Example: updateExamples,
		Args: func(c *cobra.Command, args []string) error {
			if x.File != "" && len(args) == 0 {
				return nil
			}
			return kit.ExactArgs(1, kit.ServiceArgument)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			spec.NoteLostQuotes(cli, x.Checks)
			update, err := readUpdate(cli, c, &x, args)
			if err != nil {
				return err
			}
			update.yes = yes
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			service, err := update.send(c.Context(), cli, api)
			if err != nil {
				return x.Origin.ExplainError(err)
			}
			await.FirstAnswer(c.Context(), api, service)
			printWarnings(c.Context(), cli, api, service)
			return finishService(c.Context(), cli, api, service, newWait(x.Wait, await.ServiceHealthy))
		},
	}
	x.DeclareForUpdate(c.Flags())
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for a confirmation if --check replaces a check")
	return c
}

// serviceUpdate is a change of the service that the input names, or else the file.
type serviceUpdate struct {
	input model.UpdateServiceInput
	file  model.RegisterServiceInput

	checkFlags []string // the values of --check; empty with a file, which is the whole description
	yes        bool
}

func readUpdate(cli *kit.CLI, c *cobra.Command, x *spec.RegisterFlags, args []string) (u serviceUpdate, err error) {
	if x.File == "" {
		u.input, err = x.BuildUpdateInput(c.Flags(), model.ServiceID(args[0]))
		u.checkFlags = x.Checks
		return u, err
	}
	all, isList, err := x.ReadRegistrations(cli, c.Flags(), nil)
	if err != nil {
		return u, err
	}
	if isList {
		return u, exit.UsageError("the file is a list; apply it with muster service register -f FILE --replace")
	}
	u.file, x.Origin = all[0].Input, all[0].Origin
	u.input = u.file.AsUpdate("")
	if len(args) > 0 {
		u.input.ID = model.ServiceID(args[0])
	} else if u.file.Name == "" {
		return u, exit.UsageError("the file has no name; add one, or name the service as an argument")
	}
	return u, nil
}

func (u *serviceUpdate) send(ctx context.Context, cli *kit.CLI, api *client.Client) (*client.Service, error) {
	switch {
	case u.input.ID != "":
	case u.file.IsExternal():
		return u.sendToExternal(ctx, cli, api)
	case u.file.InstanceID != "":
		return u.sendToInstance(ctx, api)
	default:
		u.input.ID = model.ServiceID(u.file.Name)
	}
	before, unread := api.Service(ctx, u.input.ID) // a REGISTRAR cannot read it
	if model.CodeOf(unread) == model.Unavailable {
		return nil, unread
	}
	if err := u.applyCheckFlags(ctx, cli, before, unread); err != nil {
		return nil, err
	}
	return u.sendTo(ctx, cli, api, before)
}

// sendTo changes the service that the input names. before is its present state, or nil if that is unknown.
func (u *serviceUpdate) sendTo(
	ctx context.Context, cli *kit.CLI, api *client.Client, before *client.Service,
) (*client.Service, error) {
	after, err := api.UpdateService(ctx, u.input)
	if err != nil || before == nil {
		return after, err
	}
	u.noteRenamedCheck(cli, before, after)
	if len(u.input.RegisterWhenStable) == 0 {
		noteNewProtocol(cli, before, after)
	}
	return after, nil
}

// sendToExternal changes the closest match, because the port or the address may be what has changed in the file.
func (u *serviceUpdate) sendToExternal(ctx context.Context, cli *kit.CLI, api *client.Client) (*client.Service, error) {
	for _, endpoint := range []string{naming.Endpoint(u.file.Address, u.file.Port), u.file.Address, ""} {
		u.input.ID = model.ServiceID(kit.QualifiedName(u.file.Project, u.file.Name) + "@" + endpoint)
		before, unread := api.Service(ctx, u.input.ID) // a REGISTRAR cannot read it
		if model.CodeOf(unread) == model.Unavailable {
			return nil, unread
		}
		after, err := u.sendTo(ctx, cli, api, before)
		if unread != nil && model.CodeOf(err) == model.NotFound {
			continue
		}
		if err == nil && unread == nil && before.Address != after.Address {
			cli.Notify("%s has moved from %s to %s; muster service register adds a second one",
				after.Name, before.Address, after.Address)
		}
		return after, err
	}
	return nil, model.Errorf(model.NotFound,
		"there is no external service %q: add it with muster service register -f", u.file.Name)
}

func (u *serviceUpdate) sendToInstance(ctx context.Context, api *client.Client) (*client.Service, error) {
	instance := u.file.InstanceID
	if !naming.IsInstanceID(string(instance)) && !strings.Contains(string(instance), "/") {
		instance = model.InstanceID(kit.QualifiedName(u.file.Project, string(instance)))
	}
	for s, err := range api.AllServices(ctx, &model.ServiceFilter{Name: &u.file.Name, InstanceID: &instance}) {
		if err != nil {
			return nil, err
		}
		if s.Status != model.ServiceRemoving && s.Status != model.ServiceRemoved {
			u.input.ID = s.ID
			return api.UpdateService(ctx, u.input)
		}
	}
	return nil, model.Errorf(model.NotFound, "instance %s has no service %s: add it with muster service register",
		u.file.InstanceID, u.file.Name)
}
