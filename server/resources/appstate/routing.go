package appstate

import (
	"cmp"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

func routingOf(v View, o *state.Owner) (routing state.Routing) {
	a := appRows.Get(v, o.ID)
	routing.Aliases, routing.Networks = NamesOf(v, a)
	for _, number := range []int{a.CurrentRelease, a.TargetRelease} {
		if release := Release(v, a.ID, number); release != nil {
			drain := cmp.Or(release.Settings.DrainFor, new(model.DefaultDrainFor))
			routing.DrainFor = max(routing.DrainFor, *drain)
		}
	}
	if a.Member == nil {
		return routing
	}
	routing.HasYielded = len(a.Member.YieldsTo) > 0 && a.Status == model.AppStopped
	for _, d := range a.Member.DependsOn {
		routing.Needs = append(routing.Needs, strings.ToLower(d.App))
		if d.Condition == model.DependencyHealthy {
			routing.NeedsHealthy = append(routing.NeedsHealthy, strings.ToLower(d.App))
		}
	}
	return routing
}

// NamesOf returns the aliases and the networks of an app, in lower case and sorted. During a rollout it has those of
// both releases.
func NamesOf(v View, a *model.App) (aliases, networks []string) {
	for _, number := range []int{a.CurrentRelease, cmp.Or(a.TargetRelease, a.LatestRelease)} {
		if release := Release(v, a.ID, number); release != nil {
			aliases = append(aliases, release.Spec.Runtime.Aliases...)
			networks = append(networks, state.NetworksOf(release.Spec.Runtime)...)
		}
	}
	return state.NormalizeNames(aliases), state.NormalizeNames(networks)
}

// fallbackRelease returns the release whose running replicas get the connections while none is published.
func fallbackRelease(a *model.App) int {
	if a.Member != nil && !a.Member.Waits && a.Replicas == 1 && a.Rollout.Surge == 0 {
		return a.TargetRelease // its predecessor ends first, and dependents may wait only for its start
	}
	return cmp.Or(a.CurrentRelease, a.TargetRelease)
}

func choosesEntries(v View, replica *model.Replica) bool {
	release := Release(v, replica.AppID, replica.Release)
	return release != nil && release.Settings.RegisterWhenStable != nil
}
