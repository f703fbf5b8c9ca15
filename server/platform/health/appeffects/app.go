// Package appeffects says in sentences what a request would stop, replace or delete of an app or a project. Package
// effects has the rules for these sentences, and those for nodes, instances and services.
package appeffects

import (
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/effects"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// RestartApp describes restartApp. Without a surge, as for an app with volumes, a replica stops before its replacement
// starts.
func RestartApp(v state.View, app *model.App) effects.Sentences {
	path := appstate.AppPath(app)
	replacement := "the replicas of " + path + " are replaced by identical ones"
	sentences := effects.Sentences{replacement + ", as in a rollout"}
	if app.Rollout.Surge == 0 {
		sentences = effects.Sentences{replacement + "; each stops before its replacement starts"}
	}
	if app.Rollout.Surge == 0 && app.Replicas <= app.Rollout.Unavailable {
		sentences = append(sentences, "the app "+path+" answers no requests meanwhile")
	}
	return sentences.Naming("it runs", replicasOf(v, app))
}

// RollbackApp describes the return of an app to a release.
func RollbackApp(app *model.App, release int) effects.Sentences {
	return effects.Sentences{
		fmt.Sprintf("the replicas of %s are replaced by those of release %d", appstate.AppPath(app), release),
		"the data in volumes stays as it is",
	}
}

// StopApp describes stopApp.
func StopApp(v state.View, app *model.App) effects.Sentences {
	return effects.Sentences{"the app " + appstate.AppPath(app) + " answers no requests until it is started again"}.
		Naming("these replicas are deleted", replicasOf(v, app)).
		Naming("these apps depend on it", dependentsOf(v, app))
}

// RemoveApp describes removeApp.
func RemoveApp(v state.View, app *model.App) effects.Sentences {
	var jobs []string
	for _, job := range appstate.Jobs.Tagged(v, state.OfOwner.Is(string(app.ID))) {
		jobs = append(jobs, job.Path())
	}
	return effects.Sentences{"the app " + appstate.AppPath(app) + " is deleted with its releases; volumes stay"}.
		Naming("these replicas are deleted", replicasOf(v, app)).
		Naming("these domains are removed", effects.DomainsOf(v, string(app.ID))).
		Naming("these jobs are deleted with their history", jobs).
		Naming("these apps depend on it", dependentsOf(v, app))
}

// RecoverProject describes recoverProject.
func RecoverProject(name string) effects.Sentences {
	return effects.Sentences{
		"the lost apps of " + name + " start on another node, without what they wrote after their last backups",
		"keep a lost node off until it can reach the server, or it may run the apps a second time",
	}
}

func replicasOf(v state.View, app *model.App) (names []string) {
	for replica := range v.ReplicasOf(app.ID) {
		if !replica.Gone() {
			names = append(names, replica.Name)
		}
	}
	return names
}

// dependentsOf returns the apps whose Compose service has an app in its depends_on.
func dependentsOf(v state.View, app *model.App) (paths []string) {
	namesApp := func(d model.Dependency) bool { return d.App == app.Name }
	for other := range appstate.AppsIn(v, app.Project) {
		if other.Member != nil && slices.ContainsFunc(other.Member.DependsOn, namesApp) {
			paths = append(paths, appstate.AppPath(other))
		}
	}
	return paths
}

// DomainsOfProject returns the domains of all apps of a project.
func DomainsOfProject(v state.View, project string) (names []string) {
	for app := range appstate.AppsIn(v, project) {
		names = append(names, effects.DomainsOf(v, string(app.ID))...)
	}
	return names
}
