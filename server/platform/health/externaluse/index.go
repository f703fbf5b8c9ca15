package externaluse

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Index finds the uses in one view, whatever its scope. It reads the external services once, when it first needs them,
// and is not safe for concurrent use.
type Index struct {
	view       state.View
	byFeedName map[string][]*model.Service // nil until it is loaded
	byAddress  map[string][]*model.Service
}

// NewIndex returns the index of a view.
func NewIndex(v state.View) *Index {
	return &Index{view: v.Unrestricted()}
}

func (x *Index) load() {
	if x.byFeedName != nil {
		return
	}
	x.byFeedName, x.byAddress = map[string][]*model.Service{}, map[string][]*model.Service{}
	for service := range state.ExternalServices(x.view) {
		x.add(service)
	}
	for lease := range state.LostLeases(x.view) {
		if lease.External != nil && feedname.IsLostLease(x.view, lease) {
			x.add(lease)
		}
	}
}

func (x *Index) add(service *model.Service) {
	address := canonicalHost(service.Address())
	x.byAddress[address] = append(x.byAddress[address], service)
	for _, name := range feedNamesOf(service) {
		x.byFeedName[name] = append(x.byFeedName[name], service)
	}
}

// feedNamesOf returns the names of a service as SERVICE.CLUSTER.
func feedNamesOf(service *model.Service) (names []string) {
	for _, spec := range service.RegisterWhenStable {
		if name := feedNameOf(service, spec); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func feedNameOf(service *model.Service, spec model.RegistrationSpec) string {
	return directory.FeedName(spec.Cluster, cmp.Or(spec.Service, service.Name))
}

// OfRelease returns the uses of a release in a project, each once. release may be nil.
func (x *Index) OfRelease(project string, release *model.Release) []Use {
	if release == nil {
		return nil
	}
	env := maps.Clone(release.Env)
	maps.DeleteFunc(env, func(name, _ string) bool { return slices.Contains(release.Spec.Runtime.UnsetEnv, name) })
	owner := project
	if app := appstate.App(x.view, release.AppID); app != nil { // it may be in a copy, which has its own stored values
		owner = app.Project
	}
	return x.ofVariables(project, owner, env)
}

// OfJob returns the uses of a job's own variables, and those behind its app.
func (x *Index) OfJob(job *appstate.Job) []Use {
	var env model.Map
	if row := appstate.Jobs.Row(x.view, job.Key()); row != nil {
		_ = json.Unmarshal(row.Sealed, &env) // variables that were lost with the encryption key name no service
	}
	return appendNew(x.ofVariables(job.Project, job.Project, env), x.Behind(appstate.App(x.view, job.AppID))...)
}

// ofVariables returns the uses of some variables in a project. owner is the project whose stored values they may have.
func (x *Index) ofVariables(project, owner string, env model.Map) (uses []Use) {
	if len(env) == 0 {
		return nil
	}
	x.load()
	if len(x.byAddress) == 0 {
		return nil
	}
	plain := x.match(project, env)
	filled, hasStoredValues := withStoredValues(x.view, model.ProjectName(owner), env)
	if !hasStoredValues {
		return plain
	}
	for _, use := range x.match(project, filled) {
		if !hasTarget(plain, use.Target) {
			use.conceal()
		}
		uses = appendNew(uses, use)
	}
	return uses
}

// match returns the uses that the text of some variables names.
func (x *Index) match(project string, env model.Map) (uses []Use) {
	mentions, numbers := findMentions(env)
	for _, found := range mentions {
		if name := directory.FeedNameIn(found.host); len(x.byFeedName[name]) > 0 {
			uses = appendNew(uses, x.useOfName(name))
		}
		for _, services := range x.findAtAddress(project, found, numbers) {
			uses = appendNew(uses, x.useOfAddress(project, services))
		}
	}
	monitorsOwnSite := func(service *model.Service) bool { return x.monitorsOwnSite(project, service) }
	return slices.DeleteFunc(uses, func(use Use) bool { return slices.ContainsFunc(use.services, monitorsOwnSite) })
}

// findAtAddress returns the services that a mention means, grouped by their port.
func (x *Index) findAtAddress(project string, found mention, numbers []int) (groups [][]*model.Service) {
	all := x.byAddress[found.host]
	if len(all) == 0 || isLoopback(found.host) || appstate.AppAt(x.view, model.AppPath(project, found.host)) != nil {
		return nil
	}
	if found.port != 0 {
		numbers = []int{found.port}
	} else if len(all) == 1 {
		return [][]*model.Service{all}
	}
	for _, port := range numbers {
		hasPort := func(service *model.Service) bool { return port != 0 && service.Port == port }
		if group := slices.Collect(state.Where(slices.Values(all), hasPort)); len(group) > 0 {
			groups = append(groups, group)
		}
	}
	return groups
}

func (x *Index) useOfName(name string) Use {
	use := Use{Target: name + "." + directory.FeedDomain, feedName: name, services: x.byFeedName[name]}
	service, _, _ := strings.Cut(name, ".")
	use.Label = "the external service " + service
	use.judge(x.view)
	return use
}

func (x *Index) useOfAddress(project string, services []*model.Service) Use {
	use := Use{Target: naming.Endpoint(services[0].Address(), services[0].Port), services: services}
	use.Label = "the external service at " + use.Target
	ofProject := x.view
	ofProject.Scope = state.ProjectScope(model.KeyScope{Project: strings.ToLower(cmp.Or(project, model.DefaultProject))})
	if ofProject.SeesService(services[0]) {
		use.Label = "the external service " + services[0].Name + " at " + use.Target
	}
	use.judge(x.view)
	return use
}

func hasTarget(uses []Use, target string) bool {
	return slices.ContainsFunc(uses, func(use Use) bool { return use.Target == target })
}

func appendNew(uses []Use, more ...Use) []Use {
	for _, use := range more {
		if !hasTarget(uses, use.Target) {
			uses = append(uses, use)
		}
	}
	return uses
}

// OfApp returns the uses of the release that an app runs, and of the one that it rolls out. app may be nil.
func (x *Index) OfApp(app *model.App) (uses []Use) {
	if app == nil {
		return nil
	}
	for _, release := range activeReleases(x.view, app) {
		uses = appendNew(uses, x.OfRelease(app.Project, release)...)
	}
	return uses
}

func activeReleases(v state.View, app *model.App) (releases []*model.Release) {
	for _, number := range slices.Compact([]int{app.CurrentRelease, cmp.Or(app.TargetRelease, app.LatestRelease)}) {
		if release := appstate.Release(v, app.ID, number); release != nil {
			releases = append(releases, release)
		}
	}
	return releases
}

// Behind returns the uses on which the pages of an app depend: its own, and those of its dependencies. app may be nil.
func (x *Index) Behind(app *model.App) (uses []Use) {
	for _, reached := range WithDependencies(x.view, app) {
		uses = appendNew(uses, x.OfApp(reached)...)
	}
	return uses
}

// WithDependencies returns an app, and the apps on which it depends directly or through others. app may be nil.
func WithDependencies(v state.View, app *model.App) []*model.App {
	if app == nil {
		return nil
	}
	all := []*model.App{app}
	for k := 0; k < len(all); k++ {
		if all[k].Member == nil {
			continue
		}
		for _, dependency := range all[k].Member.DependsOn {
			other := appstate.AppAt(v, model.AppPath(app.Project, dependency.App))
			if other != nil && !slices.Contains(all, other) {
				all = append(all, other)
			}
		}
	}
	return all
}

// AppsRelyingOn returns the running apps in the scope of a view that use an external service, and have no other one
// in its place.
func AppsRelyingOn(v state.View, service *model.Service) (apps []*model.App) {
	if service.External == nil {
		return nil
	}
	index := NewIndex(v)
	isLast := func(use Use) bool { return use.reliesOn(index.view, service) }
	words := append(feedNamesOf(service), canonicalHost(service.Address()))
	for app := range appstate.Apps(v) {
		isCandidate := app.Desired == model.WantRunning && appstate.CopyNamed(index.view, app.Project) == nil
		if isCandidate && hasAnyWord(v, app, words) && slices.ContainsFunc(index.OfApp(app), isLast) {
			apps = append(apps, app)
		}
	}
	return apps
}

// hasAnyWord is much cheaper than parsing the variables of an app.
func hasAnyWord(v state.View, app *model.App, words []string) bool {
	for _, release := range activeReleases(v, app) {
		env, _ := withStoredValues(v, model.ProjectName(app.Project), release.Env)
		for _, value := range env {
			lower := strings.ToLower(value)
			if slices.ContainsFunc(words, func(word string) bool { return strings.Contains(lower, word) }) {
				return true
			}
		}
	}
	return false
}
