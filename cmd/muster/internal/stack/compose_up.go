package stack

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/model"
)

const composeUpLong = `Deploy the services, or the named ones with their dependencies, as muster up does. Images
are built only if the cluster lacks them, or with --build. Services that have exited run again.

Without -d, it follows the logs until these services have exited. Ctrl-C only detaches.
With -d, it returns when new services have started and updates have completed. It fails
if a dependency or an update has failed.

The server does all steps of an update, also after this command has exited. It stops the
changed services that wait for a migration first, unless x-muster.migrations is beside.`

// deployment is the part of up that the commands of `muster compose` share.
type deployment struct {
	up
	live *liveProject
	pull string
}

func (d *deployment) declareFlags(cli *kit.CLI, f *pflag.FlagSet) {
	f.BoolVar(&d.flags.build, "build", false, "build the images again")
	f.StringVar(&d.pull, "pull", "", "`POLICY` in place of pull_policy: always, missing or never")
	f.BoolVar(&d.flags.noDeps, "no-deps", false, "leave the dependencies as they are")
	f.BoolVar(&d.flags.prune, "remove-orphans", false, "remove the services that are no longer in the file")
	d.flags.declareQuestions(cli, f)
	d.flags.declareBackup(f)
	d.flags.declareInPlace(f)
	ignoreFlags(f, "quiet-pull quiet-build")
}

// read translates the files for some services, and reads the project. A refusal is an error. With --check, it
// only prints the findings.
func (d *deployment) read(ctx context.Context, cc *composeCLI, services []string) error {
	if err := checkChoice("--pull", d.pull, "always", "missing", "never", "policy"); err != nil {
		return err
	}
	d.CLI = cc.CLI
	d.flags.Flags = cc.source
	d.flags.profiles = cc.profiles
	d.flags.services = services
	d.flags.plan = cc.dryRun
	d.flags.verbose = cc.verbose
	d.style = composeStyle()
	d.style.migrations = "" // only up stops services
	d.flags.pull = d.pull == "always"
	if err := d.readProject(ctx); err != nil {
		return err
	}
	files := d.project.Files
	if files.Refusals() > 0 || d.flags.check {
		return d.reportCheck()
	}
	d.flags.prune = d.flags.prune || isOn(files.Variable("COMPOSE_REMOVE_ORPHANS"))
	if isOn(files.Variable("COMPOSE_COMPATIBILITY")) {
		d.Notify("note: COMPOSE_COMPATIBILITY has no effect; for a name with underscores, add an alias")
	}
	for _, s := range d.project.Services {
		if d.pull != "" && d.pull != "policy" {
			willBuild := d.flags.build && isBuilt(s)
			s.Image.Pull = d.pull != "never" && s.Image.Reference != "" && !willBuild
			s.Image.MaxAge = nil
		} else if d.flags.build && isBuilt(s) {
			s.Image.Pull = false
		}
	}
	d.live = &liveProject{composeCLI: cc, api: d.api, name: files.Name, files: files}
	return d.live.refresh(ctx)
}

// newStartup follows the selected services after the deployment.
func (d *deployment) newStartup() *startup {
	var names []string
	for _, s := range d.project.InOrder() {
		names = append(names, s.App.Name)
	}
	s := d.live.newStartup(names)
	s.plan = d.result.Plan
	s.hide = d.project.HideSecrets
	return s
}

// composeUp is one run of `muster compose up`.
type composeUp struct {
	deployment
	attach      attachFlags
	scales      []string
	waitSeconds int

	detach, onlyScales            bool
	recreate, recreateDeps, renew bool
}

func composeUpCommand(cc *composeCLI) *cobra.Command {
	u := &composeUp{}
	c := &cobra.Command{
		Use:         "up [SERVICE...]",
		Short:       "Deploy and start services",
		Long:        composeUpLong,
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return u.start(c.Context(), cc, args) },
	}
	f := c.Flags()
	u.declareFlags(cc.CLI, f)
	u.flags.declareHosts(f)
	u.attach.declare(f)
	f.BoolVarP(&u.detach, "detach", "d", false, "do not follow the logs")
	f.BoolVar(&u.flags.wait.Wanted, "wait", false, "like -d, and wait until the services are healthy")
	f.IntVar(&u.waitSeconds, "wait-timeout", 0, "maximum `SECONDS` to wait")
	f.BoolVar(&u.flags.noBuild, "no-build", false, "build no image, even if it is missing")
	f.BoolVar(&cc.dryRun, "dry-run", false, "only show what would change")
	f.BoolVar(&cc.dryRun, "plan", false, "the same as --dry-run")
	f.BoolVar(&u.flags.check, "check", false, "only list the keys that are noted or refused")
	u.flags.rehearsal.declare(f)
	f.BoolVar(&u.recreate, "force-recreate", false, "replace the replicas, even if nothing has changed")
	f.BoolVar(&u.recreateDeps, "always-recreate-deps", false, "replace the replicas of the dependencies too")
	f.BoolVar(&u.flags.noRecreate, "no-recreate", false, "only start the services that exist, with their present settings")
	f.BoolVarP(&u.renew, "renew-anon-volumes", "V", false, "start with new anonymous volumes; the old ones are kept")
	f.StringArrayVar(&u.scales, "scale", nil, "run `SERVICE=NUMBER` replicas; may be repeated")
	refuseFlags(f, "no-start", missingCommands()["create"])
	refuseFlags(f, "watch,w", missingCommands()["watch"])
	ignoreFlags(f, "menu")
	return c
}

func scaleCommand(cc *composeCLI) *cobra.Command {
	u := &composeUp{detach: true, onlyScales: true, attach: attachFlags{grace: graceFlag{-1}}}
	c := &cobra.Command{
		Use:         "scale SERVICE=NUMBER...",
		Short:       "Deploy services with a number of replicas (up -d --scale)",
		Args:        kit.MinimumArgs(1, "SERVICE=NUMBER"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			var services []string
			for _, given := range args {
				name, _, _ := strings.Cut(given, "=")
				services = append(services, name)
			}
			u.scales = args
			u.avoidsRejected = !u.flags.build
			return u.start(c.Context(), cc, services)
		},
	}
	u.declareFlags(cc.CLI, c.Flags())
	return c
}

func (u *composeUp) checkCombination() error {
	a := &u.attach
	detaches := u.detach || u.flags.wait.Wanted
	attaches := a.aborts() || a.dependencies || len(a.only) > 0
	recreates := u.recreate || u.recreateDeps || u.renew
	switch {
	case detaches && attaches:
		return exit.UsageError("-d and --wait do not follow the services; omit them, or the flags that attach or abort")
	case u.flags.noRecreate && recreates:
		return exit.UsageError("--no-recreate contradicts the flags that recreate or renew; choose one")
	case u.flags.build && u.flags.noBuild:
		return exit.UsageError("--build contradicts --no-build; choose one")
	case a.grace.duration() != nil && !a.aborts():
		return exit.UsageError("--timeout is not supported for updates: set stop_grace_period, or first run " +
			"muster compose stop --timeout")
	}
	return nil
}

func (u *composeUp) start(ctx context.Context, cc *composeCLI, services []string) error {
	if err := u.checkCombination(); err != nil {
		return err
	}
	if err := u.read(ctx, cc, services); err != nil || u.flags.check {
		return err
	}
	u.style = composeStyle()
	u.style.repeatsCompleted = !u.onlyScales
	if err := u.keepCompletedAfterRollback(ctx); err != nil {
		return err
	}
	u.chooseReplacements()
	u.flags.wait.Timeout = cmp.Or(toDuration(max(u.waitSeconds, 0)), waitTimeout)
	if err := u.applyScales(); err != nil {
		return err
	}
	applies := !u.flags.plan && !u.flags.rehearsal.only
	if applies && !u.detach && !u.flags.wait.Wanted {
		return u.deployAttached(ctx)
	}
	return u.runSteps(ctx, u)
}

func (u *composeUp) isNamed(s *compose.Service) bool {
	named := u.flags.services
	return len(named) == 0 || slices.Contains(named, s.Name) || slices.Contains(named, s.App.Name)
}

// keepCompletedAfterRollback keeps the migration of an older version from running on the data of a newer one.
func (u *composeUp) keepCompletedAfterRollback(ctx context.Context) error {
	hasCompleted := func(s *compose.Service) bool {
		a := u.live.app(s.Name)
		return a != nil && a.Status == model.AppCompleted
	}
	if u.onlyScales || u.flags.build || !slices.ContainsFunc(u.project.Services, hasCompleted) {
		return nil
	}
	versions, err := u.api.ProjectVersions(ctx, u.live.name)
	if err != nil {
		return err
	}
	u.style.repeatsCompleted = len(versions) == 0 || versions[0].RollbackOf == 0
	return nil
}

func (u *composeUp) chooseReplacements() {
	for _, s := range u.project.Services {
		a := u.live.app(s.Name)
		if a == nil {
			continue
		}
		s.Skip = u.flags.noRecreate && a.exists() && a.TargetRelease > 0
		s.RenewVolumes = u.renew && (u.isNamed(s) || u.recreateDeps)
		isAskedFor := len(u.flags.services) > 0 && u.isNamed(s)
		ended := (u.style.repeatsCompleted || isAskedFor) && a.Status == model.AppCompleted
		isForced := u.recreateDeps
		if u.isNamed(s) {
			isForced = u.recreate
		}
		s.Recreate = !s.Skip && (ended || isForced)
	}
}

func (u *composeUp) applyScales() error {
	for _, given := range u.scales {
		name, number, _ := strings.Cut(given, "=")
		replicas, err := strconv.Atoi(number)
		s := u.project.Service(name)
		if err != nil || replicas < 0 || s == nil {
			return exit.UsageError("%s is not SERVICE=NUMBER for a selected service; write for example %s=2",
				output.Quote(given), u.project.Services[0].Name)
		}
		if s.Skip {
			return exit.UsageError("--scale is not supported with --no-recreate: all replicas have the same settings; "+
				"use muster app scale %s/%s %d", u.live.name, s.App.Name, replicas)
		}
		s.App.Replicas = &replicas
	}
	return nil
}

func (u *composeUp) awaitRollout(ctx context.Context) error {
	if err := u.startKept(ctx); err != nil {
		return err
	}
	s := u.newStartup()
	s.healthy = u.flags.wait.Wanted
	err := s.await(ctx, u.waitSeconds)
	u.state = u.live.applied
	return err
}

// startKept starts the services that --no-recreate leaves as they are.
func (u *composeUp) startKept(ctx context.Context) error {
	kept := model.ProjectAppsInput{Name: u.live.name, NoDeps: true}
	for _, s := range u.project.Services {
		if s.Skip {
			kept.Apps = append(kept.Apps, s.App.Name)
		}
	}
	if len(kept.Apps) == 0 {
		return nil
	}
	_, err := u.api.StartProject(ctx, kept)
	return err
}

// findAddresses also prints them.
func (u *composeUp) findAddresses(ctx context.Context) {
	for _, s := range u.project.Services {
		if a := u.live.app(s.Name); a.exists() && a.Status == model.AppRunning {
			for _, url := range u.awaitHosts(ctx, a.App) {
				printLine(u.live.progressWriter(), "address of %s: %s", s.Name, url)
			}
		}
	}
}

func (u *composeUp) printResult() error { return u.PrintResult(u.result, func(io.Writer) {}) }
