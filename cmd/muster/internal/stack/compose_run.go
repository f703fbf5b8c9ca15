package stack

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
)

const composeRunLong = `Run a command in a new instance of a service, as the files describe it now: through its
entrypoint, and after its dependencies have started. It needs no muster compose up before
it, and the deployed replicas of the service stay as they are.

Once backups are set up, the project is backed up before the first command with a new image.
After the update to that image, muster project rollback --with-data returns to this backup.

The instance is always removed afterwards, as with --rm. The exit code is that of the command.`

type composeRun struct {
	deployment
	commandFlags
	entrypoint                 string
	volumes, labels, add, drop []string
	given                      model.Map // the variables of the flags
	removes, quiet, tty        bool
	isPrepared                 bool // the command is about to run
}

func runCommand(cc *composeCLI) *cobra.Command {
	r := &composeRun{}
	c := &cobra.Command{
		Use:         "run SERVICE [COMMAND...]",
		Short:       "Run a one-off command in a new instance of a service",
		Long:        composeRunLong,
		Example:     "  muster compose run --rm web ./manage migrate\n  muster compose run --rm --entrypoint sh web",
		Args:        kit.MinimumArgs(1, "a service"),
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return r.launch(c.Context(), cc, c.Flags(), args) },
	}
	f := c.Flags()
	r.declare(f)
	r.declareFlags(cc.CLI, f)
	f.BoolVarP(&r.tty, "tty", "t", false, "give the command a terminal; if unset, it gets one when this command has one")
	f.StringVar(&r.entrypoint, "entrypoint", "", "`COMMAND` in place of the entrypoint")
	f.StringArrayVar(&r.envFiles, "env-from-file", nil, "`FILE` with further environment variables; may be repeated")
	f.StringArrayVarP(&r.volumes, "volume", "v", nil,
		"also mount `VOLUME:PATH[:ro]`, or a relative or absolute bind mount; may be repeated")
	f.StringArrayVarP(&r.labels, "label", "l", nil, "label `KEY=VALUE`; may be repeated")
	f.StringSliceVar(&r.add, "cap-add", nil, "add this `CAPABILITY`; may be repeated")
	f.StringSliceVar(&r.drop, "cap-drop", nil, "drop this `CAPABILITY`; may be repeated")
	f.BoolVar(&r.removes, "rm", false, "omit the note that the instance is removed")
	f.BoolVarP(&r.quiet, "quiet", "q", false, "print no progress")
	refuseFlags(f, "publish,p= service-ports,P use-aliases name=", "a one-off instance has neither ports nor names; "+
		"give the command a service with a profile, and start that with muster compose up SERVICE")
	return c
}

func (r *composeRun) launch(ctx context.Context, cc *composeCLI, f *pflag.FlagSet, args []string) error {
	if f.Changed("tty") && !f.Changed("no-tty") {
		_ = f.Set("no-tty", strconv.FormatBool(!r.tty)) // cannot fail
	}
	if r.quiet {
		cc.progress = "quiet"
	}
	command, err := r.streams(cc.Std, f)
	if err != nil {
		return err
	}
	if err := r.read(ctx, cc, args[:1]); err != nil {
		return err
	}
	if r.given, err = r.variables(r.project.Files.Variable); err != nil {
		return err
	}
	s := r.project.Service(args[0])
	if _, err := r.settings(ctx, s, f, args[1:]); err != nil { // before anything changes
		return err
	}
	if err := r.prepareProject(ctx, s); err != nil {
		return err
	}
	r.isPrepared = true
	settings, err := r.settings(ctx, s, f, args[1:])
	if err != nil {
		return err
	}
	app := model.AppID(model.AppPath(r.live.name, s.App.Name))
	oneOff, err := r.launchAfterBackup(ctx, app, settings)
	if err != nil {
		return err
	}
	if !r.removes {
		r.Notify("note: the instance is removed afterwards, as with --rm")
	}
	command.Command = oneOff.Command
	command.Paths = localpath.Options{App: app, Fresh: true}
	return command.RunOnce(ctx, r.CLI, r.api, oneOff)
}

// launchAfterBackup launches the instance after the undo point that a new image needs. If that fails, it only warns.
func (r *composeRun) launchAfterBackup(
	ctx context.Context, id model.AppID, settings model.DeployAppInput,
) (*client.Service, error) {
	if wanted := r.flags.backup.value; wanted != nil && !*wanted {
		return r.api.LaunchOneOffWith(ctx, id, settings)
	}
	launch, err := r.api.LaunchOneOffAfterBackup(ctx, id, settings)
	if err != nil {
		return nil, err
	}
	consent.PrintWarnings(r.CLI, launch.Warnings)
	if launch.Service != nil {
		return launch.Service, nil
	}
	printLine(r.live.progressWriter(), "backing up %s first, because the command uses a new image", r.live.name)
	for _, job := range launch.BackupJobs {
		j, err := r.api.VolumeJob(ctx, job)
		if err == nil {
			_, err = await.VolumeJob(ctx, r.live.reporter(), r.api, j)
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			r.Notify("warning: the command runs without a backup, so no rollback undoes it: %v", err)
			break
		}
	}
	return r.api.LaunchOneOffWith(ctx, id, settings)
}

// prepareProject starts the dependencies of a service. If the service is not deployed, it becomes an app without
// replicas, hosts and jobs, which owns its volumes and has its place in the project's networks.
func (r *composeRun) prepareProject(ctx context.Context, s *compose.Service) error {
	a := r.live.app(s.Name)
	s.Skip = a.exists()
	s.App.Replicas = new(0)
	if !r.isScaledToZero(s) {
		s.App.Labels[naming.RunOnlyLabel] = "true"
	}
	awaitsFirstUp := a != nil && a.CurrentRelease == 0 && !r.isScaledToZero(s)
	if a == nil || awaitsFirstUp {
		s.App.Hosts = nil
		r.amend = func(in *model.ApplyProjectInput) {
			in.Jobs = slices.DeleteFunc(slices.Clone(in.Jobs), func(j model.JobInput) bool { return j.App == s.App.Name })
		}
	}
	r.onlyChanges = true
	r.avoidsRejected = !r.flags.build
	prepareImages := func(ctx context.Context) error {
		if err := r.checkLocalChanges(s); err != nil {
			return err
		}
		return r.prepareImages(ctx)
	}
	if err := r.deploy(ctx, prepareImages); err != nil {
		return err
	}
	start := r.newStartup()
	start.pending = slices.DeleteFunc(start.pending, func(name string) bool { return name == s.App.Name })
	start.needs = s.DependsOn
	return start.await(ctx, 0)
}

// isScaledToZero reports whether the files give a service no replicas, as one that only has jobs.
func (r *composeRun) isScaledToZero(s *compose.Service) bool {
	written := r.project.Files.Project.Services[s.Name]
	return written.GetScale() == 0
}

// checkLocalChanges refuses to run on outdated files. A volume is changed only while its writers are stopped.
func (r *composeRun) checkLocalChanges(s *compose.Service) error {
	for b, fill := range r.fills {
		mounts := slices.ContainsFunc(s.App.Volumes, func(m model.VolumeMount) bool { return m.Name == b.Volume })
		changesLiveCopy := b.Remembered && !fill.First && fill.HasChanges()
		if s.Skip && mounts && changesLiveCopy {
			return model.Errorf(model.Conflict, "the command would not see the local changes of %s, because it shares "+
				"their copy with the deployed %s: first send them with muster compose restart %[2]s, or remove that "+
				"with muster compose down %[2]s", nameFiles(b, slices.Concat(fill.Changed, fill.Removed)), s.Name)
		}
	}
	return nil
}

// settings returns those of a service with the flags applied.
func (r *composeRun) settings(
	ctx context.Context, s *compose.Service, f *pflag.FlagSet, command []string,
) (model.DeployAppInput, error) {
	in := model.DeployAppInput{Name: s.App.Name, AppSettings: s.App.AppSettings, Env: model.Map{}}
	maps.Copy(in.Env, s.App.Env)
	maps.Copy(in.Env, r.given)
	in.Runtime.UnsetEnv = without(in.Runtime.UnsetEnv, slices.Collect(maps.Keys(r.given)))
	if f.Changed("entrypoint") {
		var words types.ShellCommand
		if err := words.DecodeMapstructure(r.entrypoint); err != nil {
			return in, exit.UsageError("--entrypoint: %w; check its quotes", err)
		}
		in.Command = nil
		if in.Entrypoint = words; len(words) == 0 {
			in.Entrypoint = []string{""}
		}
	}
	if len(command) > 0 {
		in.Command = command
	}
	if r.user != "" {
		in.User = &r.user
	}
	if r.dir != "" {
		in.Dir = &r.dir
	}
	in.Capabilities = append(without(in.Capabilities, r.drop), r.add...)
	in.Runtime.CapDrop = append(without(in.Runtime.CapDrop, r.add), r.drop...)
	in.Labels = maps.Clone(in.Labels)
	for _, label := range r.labels {
		name, value, _ := strings.Cut(label, "=")
		in.Labels[name] = value
	}
	err := r.addVolumes(ctx, &in)
	return in, err
}

func without(list, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(word string) bool { return slices.Contains(removed, word) })
}
