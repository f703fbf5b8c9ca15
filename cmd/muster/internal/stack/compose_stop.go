package stack

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

func stopCommand(cc *composeCLI) *cobra.Command {
	var grace graceFlag
	c := &cobra.Command{
		Use:         "stop [SERVICE...]",
		Short:       "Stop services; all their files stay",
		Annotations: kit.Ignores("output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			p, apps, err := cc.openApps(c.Context(), args)
			if err != nil {
				return err
			}
			if err := p.stopApps(c.Context(), apps, grace); err != nil {
				return err
			}
			p.noteLiveData(c.Context(), apps)
			return nil
		},
	}
	grace.declare(c.Flags())
	cc.Consent.DeclareInterruption(c.Flags())
	return c
}

func (p *liveProject) stopApps(ctx context.Context, apps []*liveApp, grace graceFlag) error {
	if len(apps) == 0 {
		return nil
	}
	in := model.ProjectAppsInput{Name: p.name, Apps: namesOf(apps), Grace: grace.duration(), ResumeAfter: p.resumeAfter}
	err := p.Consent.SendInterrupting(ctx, func(interrupts bool) error {
		in.InterruptMigration = interrupts
		_, err := p.api.StopProject(ctx, in)
		return err
	})
	if err != nil {
		return err
	}
	return p.awaitEach(ctx, apps, "Stopped", func(a *liveApp) bool {
		for _, s := range a.replicas {
			hasRunHook := hasStopHook(s) && s.StartedAt != nil
			if a.Status == model.AppStopped && hasRunHook && s.StatusReason != "" {
				p.Notify("%s: %s", s.Name, output.OneLine(s.StatusReason)) // it names a hook that has failed
			}
		}
		return a.Status != model.AppStopping
	})
}

// noteLiveData says where the data of stopped services is.
func (p *liveProject) noteLiveData(ctx context.Context, stopped []*liveApp) {
	if len(stopped) > 0 {
		localpath.NoteStopped(ctx, p.CLI, p.api, p.name, namesOf(stopped))
	}
}

func hasStopHook(s *client.Service) bool { return len(s.Runtime.PreStop) > 0 }

type composeStart struct {
	composeRestart
	wait    bool
	seconds int
}

func startCommand(cc *composeCLI) *cobra.Command {
	s := &composeStart{}
	c := &cobra.Command{
		Use:         "start [SERVICE...]",
		Short:       "Start stopped services and their dependencies, with their edited local files",
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return s.start(c.Context(), cc, args) },
	}
	s.flags.declareQuestions(cc.CLI, c.Flags())
	c.Flags().BoolVar(&s.wait, "wait", false, "wait until the services are healthy")
	c.Flags().IntVar(&s.seconds, "wait-timeout", 0, "maximum `SECONDS` to wait")
	return c
}

func (r *composeStart) start(ctx context.Context, cc *composeCLI, services []string) error {
	p, apps, err := cc.openStartable(ctx, services)
	if err != nil {
		return err
	}
	if len(apps) == 0 {
		return model.Errorf(model.NotFound, "%s has no container to start: run muster compose up -d", p.name)
	}
	apps = p.withRelated(apps, func(chosen, other *liveApp) bool { return chosen.dependencyOn(other) != nil })
	s := p.newStartup(namesOf(apps))
	s.healthy = r.wait
	stopped := slices.DeleteFunc(slices.Clone(apps), (*liveApp).mayWrite)
	in := model.ProjectAppsInput{Name: p.name, Apps: namesOf(apps), NoDeps: true}
	if mounting := p.withLocalFiles(stopped); len(mounting) > 0 { // only a restart takes files
		restart := model.ProjectAppsInput{Name: p.name, Apps: namesOf(stopped), NoDeps: true}
		err = r.restartWithFiles(ctx, s, mounting, restart)
		in.Apps = without(in.Apps, restart.Apps)
	}
	var started []string
	if err == nil && len(in.Apps) > 0 {
		started, err = p.api.StartProject(ctx, in)
	}
	if err != nil {
		return err
	}
	s.noteEnded(apps, started)
	if err := s.await(ctx, r.seconds); err != nil {
		return err
	}
	return r.checkFills(ctx)
}

// withRelated adds the apps that are related to a chosen one, and those that are related to these.
func (p *liveProject) withRelated(apps []*liveApp, related func(chosen, other *liveApp) bool) []*liveApp {
	for k := 0; k < len(apps); k++ {
		for _, other := range p.apps {
			if other.exists() && related(apps[k], other) && !slices.Contains(apps, other) {
				apps = append(apps, other)
			}
		}
	}
	return apps
}

// dependencyOn returns nil if an app does not depend on the other.
func (a *liveApp) dependencyOn(other *liveApp) *model.Dependency {
	for _, d := range a.member.DependsOn {
		if d.App == other.Name {
			return &d
		}
	}
	return nil
}

// noteEnded says what happens to the completed ones of some apps. started has the apps that run without a plan.
func (s *startup) noteEnded(apps []*liveApp, started []string) {
	for _, a := range apps {
		if a.Status != model.AppCompleted {
			continue
		}
		isPlanned := func(p model.PlannedApp) bool { return p.Name == a.Name && p.Action != model.ActionKeep }
		if slices.Contains(started, a.Name) || slices.ContainsFunc(s.plan.Apps, isPlanned) {
			if !a.member.OneShot { // a migration is expected to run again
				s.Notify("note: %s had exited, and runs in a new instance: only the files in its volumes are left",
					a.service)
			}
			continue
		}
		s.Notify("note: %s does not run again, because the data may be newer than its code, or a running service "+
			"would have to stop; muster app restart %s runs it", a.service, model.AppPath(a.Project, a.Name))
	}
}

// openStartable is openApps that fails for a named service without a container.
func (cc *composeCLI) openStartable(ctx context.Context, services []string) (*liveProject, []*liveApp, error) {
	p, apps, err := cc.openApps(ctx, services)
	for _, name := range services {
		if err == nil && !p.app(name).exists() {
			err = model.Errorf(model.NotFound, "service %q has no container to start: run muster compose up -d %[1]s", name)
		}
	}
	return p, apps, err
}

const restartLong = `Stop and start services. All their files stay, and edits of the local files that they mount
arrive. Other changes of the Compose file, such as environment variables, need
muster compose up.`

type composeRestart struct {
	deployment
	grace graceFlag
	alone bool
}

func restartCommand(cc *composeCLI) *cobra.Command {
	r := &composeRestart{}
	c := &cobra.Command{
		Use:         "restart [SERVICE...]",
		Short:       "Restart services with their edited local files",
		Long:        restartLong,
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, args []string) error { return r.restart(c.Context(), cc, args) },
	}
	r.grace.declare(c.Flags())
	r.flags.declareQuestions(cc.CLI, c.Flags())
	c.Flags().BoolVar(&r.alone, "no-deps", false, "do not restart the services that have depends_on.restart")
	return c
}

func (r *composeRestart) restart(ctx context.Context, cc *composeCLI, services []string) error {
	p, apps, err := cc.openStartable(ctx, services)
	if err != nil || len(apps) == 0 {
		return err
	}
	apps = p.withRelated(apps, func(chosen, other *liveApp) bool {
		d := other.dependencyOn(chosen)
		return !r.alone && d != nil && d.Restart
	})
	in := model.ProjectAppsInput{Name: p.name, Apps: namesOf(apps), NoDeps: true, Grace: r.grace.duration()}
	s := p.newStartup(in.Apps)
	clear(s.running)
	s.outdated = map[model.ServiceID]int64{}
	for _, a := range p.apps {
		for _, replica := range a.replicas {
			s.outdated[replica.ID] = replica.Generation
		}
	}
	mounting := p.withLocalFiles(apps)
	var started []string
	err = p.Consent.SendInterrupting(ctx, func(interrupts bool) (err error) {
		in.InterruptMigration = interrupts
		if len(mounting) > 0 {
			return r.restartWithFiles(ctx, s, mounting, in)
		}
		started, err = p.api.RestartProject(ctx, in)
		return err
	})
	if err != nil {
		return err
	}
	s.noteEnded(apps, started)
	for _, a := range apps {
		p.report(a, "Restarting")
	}
	if err := s.await(ctx, 0); err != nil {
		return err
	}
	return r.checkFills(ctx)
}

// withLocalFiles returns the services that may mount something from this computer.
func (p *liveProject) withLocalFiles(apps []*liveApp) (services []string) {
	for _, a := range apps {
		if p.files != nil {
			s := p.files.Project.AllServices()[a.service]
			if len(s.Volumes)+len(s.VolumesFrom)+len(s.Configs)+len(s.Secrets) > 0 {
				services = append(services, a.service)
			}
		} else if slices.ContainsFunc(a.replicas, mountsLocalFiles) {
			p.Notify("note: %s keeps its copies of local files; to send edits, name the Compose file with -f", a.service)
		}
	}
	return services
}

func mountsLocalFiles(s *client.Service) bool {
	return len(s.Runtime.MountFiles)+len(s.Runtime.VolumeFills)+len(s.Runtime.Secrets) > 0
}

func (r *composeRestart) restartWithFiles(
	ctx context.Context, s *startup, services []string, restart model.ProjectAppsInput,
) error {
	r.flags.noBuild = true
	r.flags.noDeps = true
	r.restarts = true
	r.amend = func(in *model.ApplyProjectInput) {
		in.Restart = &restart
		in.Prune = false
	}
	if err := r.read(ctx, s.composeCLI, services); err != nil {
		return err
	}
	if len(r.project.Files.Project.Configs) == 0 { // only their content can lose a variable in a restart
		r.Consent.Accept(model.WarnVariableUnset)
	}
	if err := r.deploy(ctx, func(context.Context) error { return nil }); err != nil {
		return err
	}
	s.plan = r.result.Plan
	s.hide = r.project.HideSecrets
	return nil
}
