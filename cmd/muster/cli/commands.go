package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/access"
	"github.com/muster-cloud/muster/cmd/muster/internal/alert"
	"github.com/muster-cloud/muster/cmd/muster/internal/app"
	"github.com/muster-cloud/muster/cmd/muster/internal/cluster"
	"github.com/muster-cloud/muster/cmd/muster/internal/discovery"
	"github.com/muster-cloud/muster/cmd/muster/internal/help"
	"github.com/muster-cloud/muster/cmd/muster/internal/host"
	"github.com/muster-cloud/muster/cmd/muster/internal/image"
	"github.com/muster-cloud/muster/cmd/muster/internal/inspect"
	"github.com/muster-cloud/muster/cmd/muster/internal/instance"
	"github.com/muster-cloud/muster/cmd/muster/internal/job"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/node"
	"github.com/muster-cloud/muster/cmd/muster/internal/project"
	"github.com/muster-cloud/muster/cmd/muster/internal/secret"
	"github.com/muster-cloud/muster/cmd/muster/internal/service"
	"github.com/muster-cloud/muster/cmd/muster/internal/session"
	"github.com/muster-cloud/muster/cmd/muster/internal/stack"
	"github.com/muster-cloud/muster/cmd/muster/internal/volume"
)

// addCommands adds all commands to the root, in the groups of its help.
func addCommands(cli *kit.CLI, root *cobra.Command) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, c := range commands {
			if !c.Hidden {
				c.GroupID = title
			}
		}
		root.AddCommand(commands...)
	}
	ps := app.PsCommand(cli)
	ps.Aliases = []string{"ls"}
	machine := node.MachineCommand(cli)
	machine.AddCommand(cli.Shortcut("list", node.Command(cli), "list"))

	// Some verbs share their code with those of another noun, and are in that noun's package.
	apps := withVerbs(app.Command(cli), inspect.AppLogsCommand(cli))
	nodes := withVerbs(node.Command(cli), inspect.NodeTopCommand(cli), service.NodeMaintenanceCommand(cli))
	instances := withVerbs(instance.Command(cli), inspect.LogsCommand(cli, "INSTANCE"), inspect.InstanceTopCommand(cli),
		volume.InstanceBackupCommand(cli), volume.InstanceRestoreCommand(cli))
	services := withVerbs(service.Command(cli), inspect.LogsCommand(cli, "SERVICE"))

	group("Commands to deploy apps",
		stack.UpCommand(cli), stack.DownCommand(cli), stack.ComposeCommand(cli),
		app.DeployCommand(cli), apps, ps, cli.Shortcut("rm", app.Command(cli), "remove"),
		project.Command(cli), secret.Command(cli),
		host.Command(cli), host.CertCommand(cli), image.Command(cli), volume.Command(cli))
	group("Commands to work with running apps",
		inspect.LogsCommand(cli, "INSTANCE|SERVICE|APP"), inspect.WhyCommand(cli),
		session.ExecCommand(cli), session.RunCommand(cli), session.CopyCommand(cli), session.ForwardCommand(cli),
		project.OperationsCommand(cli), job.Command(cli), access.ConsoleCommand(cli))
	group("Commands to run a cluster", append(daemonCommands(cli),
		node.InitCommand(cli), alert.Command(cli),
		machine, nodes, cluster.Command(cli), cluster.BrakeCommand(cli), cluster.BackupCommand(cli),
		secret.EncryptionCommand(cli))...)
	group("Commands for access",
		access.LoginCommand(cli), access.LogoutCommand(cli), access.ContextCommand(cli), access.WhoamiCommand(cli),
		access.KeyCommand(cli), access.TokenCommand(cli), access.CACommand(cli), access.AuditCommand(cli))
	group("Commands for instances and discovery",
		instances, session.SSHCommand(cli), services, service.MaintenanceCommand(cli),
		inspect.WatchCommand(cli), access.PlaygroundCommand(cli),
		discovery.RegistrationCommand(cli), discovery.RenderCommand(cli), cluster.SimCommand(cli))
	group("Commands about muster itself", help.CompletionCommand(cli), help.ManCommand(), help.VersionCommand(cli))
	root.AddCommand(help.ExitCodesTopic())
}

func withVerbs(noun *cobra.Command, verbs ...*cobra.Command) *cobra.Command {
	noun.AddCommand(verbs...)
	return noun
}

// addSynonyms makes the words work that users know from other programs.
func addSynonyms(root *cobra.Command) {
	synonyms := map[string][]string{"list": {"ls", "ps"}, "remove": {"rm"}, "terminate": {"rm"}}
	for c := range kit.WalkCommands(root) {
		c.Aliases = slices.Concat(c.Aliases, synonyms[c.Name()])
		addFlagSynonym(c.Flags(), "plan", "dry-run")
	}
}

func addFlagSynonym(flags *pflag.FlagSet, name, synonym string) {
	f := flags.Lookup(name)
	if f == nil || flags.Lookup(synonym) != nil {
		return
	}
	f.Usage += "; also --" + synonym
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == synonym {
			given = name
		}
		return pflag.NormalizedName(given)
	})
}
