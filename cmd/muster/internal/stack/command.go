package stack

import (
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
)

const upLong = `Deploy a Compose file as a project. Each service becomes the app PROJECT/SERVICE.
With names, only these services and their dependencies change.

The default is the compose.yaml or docker-compose.yml of this directory or one above it,
with its override file and .env. Images are built on this machine, and files and
directories with relative paths are copied from it, unless --in-place mounts them.

Each key of the file is honoured, ignored, noted or refused. If anything is refused,
nothing changes. --check lists the notes and refusals, and needs no server.

The server starts the services in the order of depends_on, also after this command has
exited. The same file again changes nothing, and muster project rollback undoes a change.`

const upExamples = `  muster up --check
  muster up --wait
  muster up --rehearse --wait
  muster up -f compose.yaml -f live.yaml -p shop --plan
  muster up --host web=shop.example --wait`

const waitTimeout = 30 * time.Minute

type upFlags struct {
	projectdir.Flags
	wait                         kit.WaitFlags
	profiles, hosts, removeHosts []string
	keepData, replaceData        []string
	pruneFiles                   []string
	inPlace                      optionalBool
	consent                      consentFlags
	builder                      string
	backup                       optionalBool
	rehearsal                    rehearsalFlags

	check, plan, prune, open, pull, noBuild, verbose bool

	services []string // empty: all that are active
	noDeps   bool
	// These are flags of muster compose only.
	build, noRecreate bool
}

// UpCommand returns `muster up`.
func UpCommand(cli *kit.CLI) *cobra.Command {
	u := &up{CLI: cli, style: musterStyle()}
	c := &cobra.Command{
		Use:     "up [SERVICE...]",
		Short:   "Deploy a Compose file as a project",
		Long:    upLong,
		Example: upExamples,
		RunE: func(c *cobra.Command, args []string) error {
			u.flags.services = args
			return u.run(c.Context())
		},
	}
	f, flags := c.Flags(), &u.flags
	flags.Declare(f)
	f.StringArrayVar(&flags.profiles, "profile", nil, "also deploy the services of this `PROFILE`; may be repeated")
	f.BoolVar(&flags.check, "check", false, "only list the keys that are noted or refused")
	f.BoolVar(&flags.plan, "plan", false, "only show what would change; nothing is built, pulled or copied")
	f.BoolVar(&flags.verbose, "verbose", false, "also print what does not change, and the notes of earlier versions")
	f.BoolVar(&flags.prune, "prune", false, "remove the services that are no longer in the file; volumes stay")
	flags.declareQuestions(cli, f)
	flags.declareBackup(f)
	flags.declareInPlace(f)
	flags.rehearsal.declare(f)
	f.BoolVar(&flags.noDeps, "no-deps", false, "leave the dependencies of the named services as they are")
	f.BoolVar(&flags.open, "open", false, "at the first deployment, let other projects connect to this one")
	f.BoolVar(&flags.pull, "pull", false, "pull the images again, as with pull_policy: always")
	f.BoolVar(&flags.noBuild, "no-build", false, "use the images that were built before")
	f.StringVar(&flags.builder, "builder", "",
		"`PROGRAM` to build with: docker, podman or buildah; if unset, the first found")
	flags.declareHosts(f)
	f.BoolVar(&flags.wait.Wanted, "wait", false, "show each step until all services run, or one has failed")
	f.DurationVar(&flags.wait.Timeout, "wait-timeout", waitTimeout, "maximum time for --wait")

	f.BoolP("detach", "d", false, "has no effect: the services always run in the background")
	f.Bool("build", false, "has no effect: images are built unless --no-build is given")
	f.BoolVar(&flags.prune, "remove-orphans", false, "the same as --prune")
	for _, name := range []string{"detach", "build", "remove-orphans"} { // habits from Docker Compose
		f.Lookup(name).Hidden = true
	}
	return c
}

func (flags *upFlags) declareHosts(f *pflag.FlagSet) {
	f.StringArrayVar(&flags.hosts, "host", nil,
		"serve `SERVICE=NAME[/PATH]` by HTTPS from now on, as muster deploy --host does; may be repeated")
	f.StringArrayVar(&flags.removeHosts, "remove-host", nil, "forget the domain `SERVICE=NAME[/PATH]`; may be repeated")
}

func (flags *upFlags) declareQuestions(cli *kit.CLI, f *pflag.FlagSet) {
	flags.consent.declare(cli, f,
		"do not ask before taking a project over or making it private, a large copy, or replacing another "+
			"checkout's mounted files")
	f.StringArrayVar(&flags.keepData, "keep-data", nil,
		"from now on, withhold the changes of this local `PATH` that endanger its live data; may be repeated")
	f.StringArrayVar(&flags.replaceData, "replace-data", nil,
		"replace all live data of this local `PATH` by the local copy, and keep the old data; may be repeated")
	f.StringArrayVar(&flags.pruneFiles, "prune-files", nil,
		"set aside the live files that are deleted from this local `PATH`, if that is safe; may be repeated")
}

func noServices(advice string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return exit.UsageError("%s is for a whole project, and takes no arguments; %s", c.CommandPath(), advice)
		}
		return nil
	}
}

// optionalBool is a flag that the server decides unless it is given.
type optionalBool struct{ value *bool }

func (o *optionalBool) Type() string { return "bool" }

func (o *optionalBool) String() string { return strconv.FormatBool(o.value != nil && *o.value) }

func (o *optionalBool) Set(text string) error {
	value, err := strconv.ParseBool(text)
	o.value = &value
	return err
}

func (flags *upFlags) declareBackup(f *pflag.FlagSet) {
	f.Var(&flags.backup, "backup",
		"back the project up first, for rollback --with-data; after backup setup, =false skips the backup")
	f.Lookup("backup").NoOptDefVal = "true"
}
