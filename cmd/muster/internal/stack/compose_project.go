package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// liveProject is a deployed project, with the names that its Compose files use.
type liveProject struct {
	*composeCLI
	api     *client.Client
	name    string
	files   *composefile.Files    // nil: the project is known by its name only
	apps    []*liveApp            // sorted by name
	applied *model.AppliedProject // the zero value for none
	// resumeAfter, unless nil, limits the time of its stops.
	resumeAfter *time.Duration
}

// liveApp is the app of a service.
type liveApp struct {
	*client.App
	member   *model.Member
	service  string
	replicas []*client.Service // sorted by number
}

// openProject reads the selected project. Like Compose, it looks for no file if only a name is given.
func (cc *composeCLI) openProject(ctx context.Context) (_ *liveProject, err error) {
	p := &liveProject{composeCLI: cc, name: strings.ToLower(cc.source.Name)}
	if p.name == "" || len(cc.source.Files) > 0 {
		if err := p.readFiles(ctx); err != nil {
			return nil, err
		}
	}
	if p.api, err = cc.Connect(); err != nil {
		return nil, err
	}
	return p, p.refresh(ctx)
}

func (p *liveProject) readFiles(ctx context.Context) error {
	source, err := p.source.Source(p.CLI)
	if name, _ := p.Std.LookupEnv("COMPOSE_PROJECT_NAME"); name != "" && errors.Is(err, composefile.ErrNoFile) {
		p.name = name
		p.source.Name = name
		return nil
	} else if err != nil {
		return err
	}
	source.Profiles = p.profiles
	if complete, err := withServerVariables(ctx, p.CLI, source); err == nil { // a VIEWER cannot read them
		source = complete
	}
	files := composefile.Load(ctx, source)
	if files.Project != nil {
		p.name = files.Name
		p.files = files
		return nil
	}
	if p.name, err = composefile.ProjectName(source); err != nil {
		return exit.UsageError("%w; or name the project with -p alone", err)
	}
	p.Notify("note: the files do not load here (see muster compose config), so all deployed services of %s count", p.name)
	return nil
}

// refresh reads the apps that were applied with the project, and their replicas.
func (p *liveProject) refresh(ctx context.Context) error {
	p.applied = &model.AppliedProject{}
	project, err := p.api.Project(ctx, p.name)
	if model.CodeOf(err) == model.NotFound {
		p.apps = nil
		return nil
	} else if err != nil {
		return err
	}
	if err := checkCopyNamed(p.CLI, p.source.Name, project.Copy); err != nil {
		return err
	}
	p.applied = cmp.Or(project.Applied, p.applied)
	apps, appsErr := kit.Collect(p.api.AllApps(ctx, &model.AppFilter{Project: &p.name}))
	services, servicesErr := kit.Collect(p.api.AllServices(ctx, &model.ServiceFilter{Project: &p.name}))
	if err := cmp.Or(appsErr, servicesErr); err != nil {
		return err
	}
	members, replicas := map[string]*model.Member{}, map[model.AppID][]*client.Service{}
	for _, a := range project.Apps {
		members[a.Name] = a.Member
	}
	services = slices.DeleteFunc(services, func(s *client.Service) bool {
		return s.Replica == nil || s.Replica.Number == 0 || s.Status == model.ServiceRemoved
	})
	slices.SortStableFunc(services, func(a, b *client.Service) int { return a.Replica.Number - b.Replica.Number })
	for _, s := range services {
		replicas[s.Replica.AppID] = append(replicas[s.Replica.AppID], s)
	}
	p.apps = nil
	written := p.writtenNames()
	for _, o := range apps {
		if members[o.Name] != nil {
			p.apps = append(p.apps, &liveApp{o, members[o.Name], cmp.Or(written[o.Name], o.Name), replicas[o.ID]})
		}
	}
	slices.SortFunc(p.apps, func(a, b *liveApp) int { return strings.Compare(a.Name, b.Name) })
	return nil
}

// writtenNames returns the services of the files, of all profiles, by the names of their apps.
func (p *liveProject) writtenNames() map[string]string {
	names := map[string]string{}
	if p.files != nil {
		for name := range p.files.Project.AllServices() {
			names[model.AppNameOf(name)] = name
		}
	}
	return names
}

// app returns the app of a service, or nil.
func (p *liveProject) app(service string) *liveApp {
	name := model.AppNameOf(service)
	if k := slices.IndexFunc(p.apps, func(a *liveApp) bool { return a.Name == name }); k >= 0 {
		return p.apps[k]
	}
	return nil
}

// exists reports whether Docker would have a container for an app, which may be nil.
func (a *liveApp) exists() bool { return a != nil && (a.Replicas > 0 || len(a.replicas) > 0) }

func (p *liveProject) isOrphan(a *liveApp) bool {
	return p.files != nil && p.writtenNames()[a.Name] == ""
}

func (p *liveProject) isActive(a *liveApp) bool {
	return p.files == nil || p.files.Project.Services[a.service].Name != ""
}

// selectApps returns the existing apps of some services or, without names, of the active ones.
func (p *liveProject) selectApps(services []string) (selected []*liveApp, _ error) {
	known := p.writtenNames()
	for _, a := range p.apps {
		known[a.Name] = a.service
		named := slices.ContainsFunc(services, func(name string) bool { return model.AppNameOf(name) == a.Name })
		isDefault := len(services) == 0 && p.isActive(a)
		if a.exists() && (named || isDefault) {
			selected = append(selected, a)
		}
	}
	for _, name := range services {
		if known[model.AppNameOf(name)] == "" {
			return nil, compose.UnknownService(name, slices.Sorted(maps.Values(known)))
		}
	}
	return selected, nil
}

// openApps is openProject and selectApps.
func (cc *composeCLI) openApps(ctx context.Context, services []string) (*liveProject, []*liveApp, error) {
	p, err := cc.openProject(ctx)
	if err != nil {
		return nil, nil, err
	}
	apps, err := p.selectApps(services)
	return p, apps, err
}

// openReplicas returns the running replicas of a service: at least one. index is 0 for all.
func (cc *composeCLI) openReplicas(
	ctx context.Context, service string, index int,
) (_ *liveProject, running []*client.Service, _ error) {
	p, apps, err := cc.openApps(ctx, []string{service})
	if err != nil {
		return nil, nil, err
	}
	for _, a := range apps {
		running = slices.DeleteFunc(slices.Clone(a.replicas), func(s *client.Service) bool {
			isOther := index != 0 && s.Replica.Number != index
			return s.Status != model.ServiceRunning || isOther
		})
	}
	if len(running) > 0 {
		return p, running, nil
	}
	which := ""
	if index != 0 {
		which = fmt.Sprintf(" container #%d", index)
	}
	return nil, nil, model.Errorf(model.Conflict, "service %q is not running%s: see muster compose ps -a, or use "+
		"muster compose run", service, which)
}

func namesOf(apps []*liveApp) (names []string) {
	for _, a := range apps {
		names = append(names, a.Name)
	}
	return names
}

// containerName returns the name that Docker Compose gives a replica.
func (p *liveProject) containerName(a *liveApp, number int) string {
	name := fmt.Sprintf("%s-%s-%d", p.name, a.service, number)
	if p.files != nil && a.Replicas <= 1 {
		return cmp.Or(p.files.Project.AllServices()[a.service].ContainerName, name)
	}
	return name
}

// report prints the progress of each replica of an app.
func (p *liveProject) report(a *liveApp, event string) {
	for number := range a.Replicas {
		printLine(p.progressWriter(), " Container %s %s", p.containerName(a, number+1), event)
	}
}

// poll reads the project again and again, until step is done or fails.
func (p *liveProject) poll(ctx context.Context, step func() (done bool, err error)) error {
	pauses := delay.Backoff{First: 100 * time.Millisecond, Max: time.Second}
	for {
		if err := p.refresh(ctx); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if done, err := step(); done || err != nil {
			return err
		}
		if !delay.Sleep(ctx, pauses.Next()) {
			return ctx.Err()
		}
	}
}

// checkCopyNamed refuses a copy whose name comes from a directory or its files, which may have it by chance. flag is the
// value of -p, and o may be nil.
func checkCopyNamed(cli *kit.CLI, flag string, o *model.ProjectCopy) error {
	if variable, _ := cli.Std.LookupEnv("COMPOSE_PROJECT_NAME"); o == nil || flag != "" || variable == o.Name {
		return nil
	}
	return model.Errorf(model.Conflict, "%s is a copy of %s that %s has made, and is deleted with its data at %s: give "+
		"your project another name with -p, or add -p %[1]s if you mean the copy",
		o.Name, o.CopyOf, o.Actor, o.ExpiresAt.UTC().Format(time.RFC3339))
}
