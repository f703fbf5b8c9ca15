package stack

import (
	"cmp"
	"path"
	"path/filepath"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/attach"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// commandFlags are the flags that exec and run share.
type commandFlags struct {
	user, dir     string
	env, envFiles []string
	stdin, noTTY  bool
}

func (e *commandFlags) declare(f *pflag.FlagSet) {
	f.SetInterspersed(false)
	f.SetNormalizeFunc(renameFlags("no-TTY", "no-tty", "volumes", "volume", "labels", "label"))
	f.StringVarP(&e.user, "user", "u", "", "`USER` to run as, with an optional :GROUP")
	f.StringVarP(&e.dir, "workdir", "w", "", "absolute `PATH` of the working directory")
	f.StringArrayVarP(&e.env, "env", "e", nil,
		"environment variable `KEY=VALUE`; KEY alone copies it from here; may be repeated")
	f.BoolVarP(&e.stdin, "interactive", "i", true, "pass standard input to the command")
	f.BoolVarP(&e.noTTY, "no-tty", "T", false, "give the command no terminal")
	refuseFlags(f, "detach,d",
		"a command is killed when its connection closes; end the line with &, or use muster job create")
}

// streams returns a command that says only what becomes of the terminal and the input.
func (e *commandFlags) streams(std kit.Std, f *pflag.FlagSet) (c attach.Command, _ error) {
	c.Stdin = e.stdin
	c.Terminal = output.IsTerminal(std.In) && output.IsTerminal(std.Out)
	if f.Changed("no-tty") {
		c.Terminal = !e.noTTY
	}
	if c.Terminal && c.Stdin && !output.IsTerminal(std.In) {
		return c, exit.UsageError("the input is not a terminal; use -T")
	}
	return c, nil
}

// variables returns those of the flags. A name without a value anywhere is left out.
func (e *commandFlags) variables(lookup func(string) (string, bool)) (model.Map, error) {
	env, err := composefile.ReadVariables(e.envFiles, lookup)
	for _, entry := range e.env {
		name, value, isSet := strings.Cut(entry, "=")
		if !isSet {
			value, isSet = lookup(name)
		}
		if isSet {
			env[name] = value
		}
	}
	return env, err
}

// localVariables looks in the environment and the env files. Only the server knows the values of its own variables.
func localVariables(std kit.Std, files *composefile.Files) func(string) (string, bool) {
	return func(name string) (string, bool) {
		if files == nil || files.IsOnServer(name) {
			return std.LookupEnv(name)
		}
		return files.Variable(name)
	}
}

func execCommand(cc *composeCLI) *cobra.Command {
	var e commandFlags
	var index int
	var tools bool
	c := &cobra.Command{
		Use:         "exec SERVICE COMMAND...",
		Short:       "Run a command in a running service",
		Example:     "  muster compose exec web sh\n  muster compose exec -T db psql -U postgres <dump.sql",
		Args:        kit.MinimumArgs(2, "a service and a command"),
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			command, err := e.streams(cc.Std, c.Flags())
			if err != nil {
				return err
			}
			p, replicas, err := cc.openReplicas(c.Context(), args[0], index)
			if err != nil {
				return err
			}
			if command.Env, err = e.variables(localVariables(cc.Std, p.files)); err != nil {
				return err
			}
			if command.Command = args[1:]; args[1] == "--" {
				command.Command = args[2:]
			}
			command.User, command.Dir, command.Tools = e.user, e.dir, tools
			command.Paths = p.describeLocalPaths(args[0])
			return command.Exec(c.Context(), cc.CLI, p.api, replicas)
		},
	}
	e.declare(c.Flags())
	localpath.DeclareConsent(cc.CLI, c.Flags())
	ignoreFlags(c.Flags(), "tty,t") // as Compose does
	declareIndex(c.Flags(), &index)
	c.Flags().BoolVar(&tools, "tools", false, "add the node's busybox at the end of PATH, for an image without a shell")
	refuseFlags(c.Flags(), "privileged", "use -u root, or muster compose run --cap-add")
	return c
}

func cpCommand(cc *composeCLI) *cobra.Command {
	var index int
	c := &cobra.Command{
		Use:         "cp SOURCE DESTINATION",
		Short:       "Copy files from a running service, or to all its replicas",
		Example:     "  muster compose cp db:/tmp/dump.sql .\n  muster compose cp ./pictures/. web:/data",
		Args:        kit.ExactArgs(2, "a source and a destination"),
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			files, err := attach.ParseCopy(args[0], args[1])
			if err != nil {
				return err
			}
			p, replicas, err := cc.openReplicas(c.Context(), files.Service, index)
			if err != nil {
				return err
			}
			if files.From == "-" && len(replicas) > 1 {
				return exit.UsageError("standard input can go to one replica only; choose it with --index")
			}
			files.Paths = p.describeLocalPaths(files.Service)
			for _, s := range replicas {
				if err := files.Run(c.Context(), cc.CLI, p.api, s); err != nil || !files.Inward {
					return err
				}
			}
			return nil
		},
	}
	declareIndex(c.Flags(), &index)
	refuseFlags(c.Flags(), "archive,a", "copies belong to the service's user; a tar file as - keeps its owners")
	refuseFlags(c.Flags(), "follow-link,L", "name the target of the link")
	refuseFlags(c.Flags(), "all", "all replicas get the copy without it; for a one-off instance, use muster cp")
	cc.SetCompletionIn(c, "SOURCE", kit.CompleteFiles)
	cc.SetCompletionIn(c, "DESTINATION", kit.CompleteFiles)
	return c
}

// describeLocalPaths returns what the files say of the local paths of a service.
func (p *liveProject) describeLocalPaths(service string) (o localpath.Options) {
	if p.files == nil {
		return o
	}
	o.Dir = p.files.Dir()
	o.Mounted = map[string]string{}
	add := func(source, target string) {
		if local, err := p.files.LocalPath(source); err == nil && source != "" {
			o.Mounted[target] = local
		}
	}
	s := p.files.Project.AllServices()[service]
	for _, m := range s.Volumes {
		if m.Type == types.VolumeTypeBind && !filepath.IsAbs(m.Source) {
			add(m.Source, path.Clean(m.Target))
		}
	}
	for _, ref := range s.Configs {
		add(p.files.Project.Configs[ref.Source].File, path.Join("/", cmp.Or(ref.Target, ref.Source)))
	}
	for _, ref := range s.Secrets {
		target := cmp.Or(ref.Target, ref.Source)
		if !path.IsAbs(target) {
			target = path.Join("/run/secrets", target)
		}
		add(p.files.Project.Secrets[ref.Source].File, target)
	}
	return o
}
