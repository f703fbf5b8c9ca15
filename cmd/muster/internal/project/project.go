package project

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const closeLong = `Make a project private: its instances accept connections only from apps in the same network
of the project, and from the callers that muster project allow has named. Nodes and
forwarded ports still get through, and open connections continue. Nothing is restarted.
A project can be made private before its first app is deployed. For machines outside
the cluster, see muster cluster forwarding.`

const allowLong = `Let other projects or single apps connect to all apps of a project while it is
private. A caller is PROJECT or PROJECT/APP, and need not exist yet. It uses full names,
such as db.shop.internal. Services and instances outside of apps belong to the project
main. An IPv4 address or network, such as 192.168.1.0/24, admits machines outside the
cluster.`

// Command returns `muster project`.
func Command(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("PROJECT", completeProjects)
	closing := verbCommand(cli, "close", "Refuse connections from other projects", (*client.Client).CloseProject)
	closing.Long = closeLong
	return kit.NewGroup("project", "Projects: apps that belong together, and who may connect to them",
		listCommand(cli),
		verbCommand(cli, "show", "Show the status and names of a project, and who gets in", (*client.Client).Project),
		historyCommand(cli), rollbackCommand(cli), envCommand(cli),
		backupCommand(cli), recoverCommand(cli), moveCommand(cli),
		closing,
		verbCommand(cli, "open", "Accept connections from every instance again", (*client.Client).OpenProject),
		allowCommand(cli), isolateCommand(cli), copyCommand(cli), rehearsalCommand(cli), followCommand(cli))
}

func completeProjects(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteObjects(ctx, cli, prefix, (*client.Client).AllProjects,
		func(p *client.Project) cobra.Completion { return p.Name })
}

func listCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List projects",
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			list := func(api *client.Client, ctx context.Context) ([]*client.Project, error) {
				return kit.Collect(api.AllProjects(ctx))
			}
			return kit.PrintQuery(c.Context(), cli, list, func(w io.Writer, all []*client.Project) {
				t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
				t.AddRow("NAME", "ACCESS", "APPS", "STATUS", "ALLOWED")
				for _, p := range all {
					t.AddRow(p.Name, describeAccess(p), strconv.Itoa(len(p.Apps)), stateOf(p), strings.Join(p.Allowed, ", "))
					t.ShowSeverity(p.Severity, 3)
				}
				t.Print(w)
			})
		},
	}
}

type projectCall func(api *client.Client, ctx context.Context, name string) (*client.Project, error)

// verbCommand returns a command that makes one call and shows the project.
func verbCommand(cli *kit.CLI, verb, short string, call projectCall) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " PROJECT",
		Short: short,
		Args:  kit.ExactArgs(1, "the name of a project"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			p, err := call(api, c.Context(), args[0])
			if err != nil {
				return err
			}
			return cli.PrintResult(p, func(w io.Writer) {
				printProject(c.Context(), cli, api, w, withState(p))
				if all, err := api.Operations(c.Context(), p.Name); err == nil && len(all) > 0 {
					_, _ = fmt.Fprintln(w)
					printOperations(cli, w, all)
				}
				if f, err := api.ProjectFollowing(c.Context(), p.Name); err == nil && f != nil && f.NextAt != nil {
					_, _ = fmt.Fprintln(w)
					printSchedule(w, f)
				}
			})
		},
	}
}

func allowCommand(cli *kit.CLI) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:     "allow PROJECT CALLER...",
		Short:   "Let other projects, apps or networks connect to a private project",
		Long:    allowLong,
		Example: "  muster project allow shop monitoring blog/web\n  muster project allow shop blog/web --remove",
		Args:    kit.MinimumArgs(2, "a project, and the projects or apps that may connect to it"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			in := model.AllowProjectInput{Name: args[0], Add: args[1:]}
			if remove {
				in = model.AllowProjectInput{Name: args[0], Remove: args[1:]}
			}
			p, err := api.AllowProject(c.Context(), in)
			if err != nil {
				return err
			}
			for _, caller := range in.Add {
				if isUnknownCaller(c.Context(), api, caller) {
					cli.Notify("%s does not exist yet; if that is a mistake, repeat the command with --remove", caller)
				}
			}
			if !p.Closed && !p.Isolated {
				cli.Notify("%s is open to every instance; the list applies after muster project close %[1]s", p.Name)
			}
			return cli.PrintResult(p, func(w io.Writer) { printProject(c.Context(), cli, api, w, p) })
		}),
	}
	c.Flags().BoolVar(&remove, "remove", false, "remove the callers from the list instead")
	return c
}

// isUnknownCaller reports whether the server says that it has no such PROJECT or PROJECT/APP.
func isUnknownCaller(ctx context.Context, api *client.Client, caller string) bool {
	if _, isNetwork := model.CallerNetwork(caller); isNetwork {
		return false
	}
	var err error
	if strings.Contains(caller, "/") {
		_, err = api.App(ctx, model.AppID(caller))
	} else {
		_, err = api.Project(ctx, caller)
	}
	return model.CodeOf(err) == model.NotFound
}

func describeAccess(p *client.Project) string {
	if p.Copy != nil {
		return "copy of " + p.Copy.CopyOf
	}
	if p.Isolated {
		return "isolated"
	}
	if p.Closed {
		return "private"
	}
	return "open"
}

func printAccess(w io.Writer, p *client.Project) {
	if p.Copy != nil {
		printCopy(w, p.Copy)
	}
	if p.Isolated {
		_, _ = fmt.Fprintf(w, "%s is isolated. Its apps connect only to each other; reach them with muster forward "+
			"and muster exec.\n", p.Name)
		return
	}
	callers := []string{"every instance of the cluster"}
	if p.Closed {
		callers = append([]string{"its own apps, within their networks"}, p.Allowed...)
	}
	for _, caller := range p.Allowed {
		if _, isNetwork := model.CallerNetwork(caller); isNetwork && !p.Closed {
			callers = append(callers, caller)
		}
	}
	_, _ = fmt.Fprintf(w, "%s is %s. It accepts connections from:\n", p.Name, describeAccess(p))
	for _, caller := range append(callers, p.Exceptions...) {
		_, _ = fmt.Fprintln(w, "  "+output.OneLine(caller))
	}
	if !p.Closed && len(p.Allowed) > 0 {
		_, _ = fmt.Fprintf(w, "Once private, it allows %s.\n", strings.Join(p.Allowed, ", "))
	}
}

func printProject(ctx context.Context, cli *kit.CLI, api *client.Client, w io.Writer, p *client.Project) {
	if p.Applied != nil {
		shown := *p
		shown.Applied = describe.WithoutUndoneVersion(ctx, api, p.Name, p.Applied)
		printApplied(ctx, cli, api, w, &shown)
	}
	printAccess(w, p)
	_, _ = fmt.Fprintln(w)
	if len(p.Apps) == 0 {
		_, _ = fmt.Fprintln(w, "It has no apps.")
		return
	}
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 2}}
	t.AddRow("APP", "FULL NAME", "ADDRESS", "NETWORKS")
	for _, a := range p.Apps {
		var networks []string
		for _, n := range p.Networks {
			if slices.Contains(n.Apps, a.Name) {
				networks = append(networks, n.Name)
			}
		}
		t.AddRow(a.Name, a.DomainName, cmp.Or(a.Address, "none"), strings.Join(networks, ", "))
	}
	t.Print(w)
}

// stateOf returns the word that `muster why` has for a project, or else its status.
func stateOf(p *client.Project) string {
	switch {
	case p.State != "":
		return p.State
	case p.Applied != nil:
		return string(p.Applied.Status)
	case p.Copy != nil:
		return string(p.Copy.Status)
	}
	return ""
}

// withState returns a project for printing, with its state in place of its status, which counts only replicas.
func withState(p *client.Project) *client.Project {
	if p.Applied == nil || p.StateReason == "" || p.State == string(p.Applied.Status) {
		return p
	}
	shown := new(*p)
	shown.Applied = new(*p.Applied)
	shown.Applied.Status = model.ProjectStatus(p.State)
	shown.Applied.StatusReason = p.StateReason + "; see muster why " + p.Name
	return shown
}

const isolateLong = `Isolate a project before its first app is deployed. Its instances then connect only to each
other: not to the outside, their machine, forwarded ports, domains or other projects. Their DNS
forwards nothing, and only muster forward and muster exec reach them.
The isolation outlasts muster down. It can be turned off while the project has no apps.`

func isolateCommand(cli *kit.CLI) *cobra.Command {
	var remove bool
	c := &cobra.Command{
		Use:     "isolate PROJECT",
		Short:   "Allow no connections into or out of a new project",
		Long:    isolateLong,
		Example: "  muster project isolate trial\n  muster up -p trial",
		Args:    kit.ExactArgs(1, "the name of a project"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, args []string) error {
			p, err := api.IsolateProject(c.Context(), args[0], !remove)
			if err != nil {
				return err
			}
			return cli.PrintResult(p, func(w io.Writer) { printProject(c.Context(), cli, api, w, p) })
		}),
	}
	c.Flags().BoolVar(&remove, "remove", false, "turn the isolation off instead")
	return c
}
