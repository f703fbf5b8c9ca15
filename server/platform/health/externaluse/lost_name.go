package externaluse

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// LostName is a feed name that some apps can resolve only as long as one external service exists, although the feed
// has other working entries for the name. Nodes do not get every entry of the feed: see feedName in package traffic.
type LostName struct {
	Host string // the whole domain name
	Apps []*model.App
}

// NamesLostWithout returns the names that running apps in the scope of a view lose if an external service is removed.
// It leaves out the names that nothing else serves, which AppsRelyingOn reports.
func NamesLostWithout(v state.View, service *model.Service) (lost []LostName) {
	if service.External == nil {
		return nil
	}
	index := NewIndex(v)
	for _, name := range feedNamesOf(service) {
		if one := index.findLostName(v, name, service); len(one.Apps) > 0 {
			lost = append(lost, one)
		}
	}
	return lost
}

func (x *Index) findLostName(scoped state.View, name string, leaving *model.Service) LostName {
	lost := LostName{Host: name + "." + directory.FeedDomain}
	hasName := func(use Use) bool { return use.feedName == name }
	for app := range appstate.Apps(scoped) {
		isRunning := app.Desired == model.WantRunning && appstate.CopyNamed(x.view, app.Project) == nil
		if !isRunning || !hasAnyWord(x.view, app, []string{name}) {
			continue
		}
		uses := x.OfApp(app)
		found := slices.IndexFunc(uses, hasName)
		if found < 0 || !uses[found].isServedWithout(x.view, leaving) {
			continue
		}
		left := uses[found].remainderWithout(x.view, leaving, app)
		if !left.hasReplica && !(left.isKeptByNodes && left.hasEntry) {
			lost.Apps = append(lost.Apps, app)
		}
	}
	return lost
}

// remainder is what one app finds under a feed name after an external service has left.
type remainder struct {
	isKeptByNodes bool // another external service or a manual entry makes every node answer for the name
	hasEntry      bool // something works that is no replica
	hasReplica    bool // a replica works whose app has chosen the name, and admits the asking app
}

func (u Use) remainderWithout(v state.View, leaving *model.Service, asker *model.App) (left remainder) {
	names := map[state.EntryName]bool{}
	for _, service := range u.services {
		if service.ID != leaving.ID && !service.Gone() {
			left.isKeptByNodes = true
			left.hasEntry = left.hasEntry || u.works(service)
		}
		for _, spec := range service.RegisterWhenStable {
			if feedNameOf(service, spec) == u.feedName {
				names[state.NameOfSpec(service, spec)] = true
			}
		}
	}
	for name := range names {
		for entry := range state.FreshEntries(v, name) {
			left.addEntry(v, entry, asker)
		}
	}
	return left
}

func (r *remainder) addEntry(v state.View, entry *model.Entry, asker *model.App) {
	if !entry.Own {
		r.hasEntry = true
	}
	for _, owner := range entry.Owners {
		service := v.Service(model.ServiceID(owner))
		switch {
		case owner == model.ManualOwner:
			r.isKeptByNodes, r.hasEntry = true, true
		case service == nil, service.External != nil:
		case service.Replica == nil:
			r.hasEntry = true
		case isResolvedBy(v, service.Replica, asker):
			r.hasReplica = true
		}
	}
}

// isResolvedBy reports whether nodes give the entries of a replica to the instances of an app. They never do that for
// a default entry, or if the app may not connect to the replica. It predicts directory.FeedEntriesFor.
func isResolvedBy(v state.View, replica *model.Replica, asker *model.App) bool {
	app, release := appstate.App(v, replica.AppID), appstate.Release(v, replica.AppID, replica.Release)
	if app == nil || release == nil || release.Settings.RegisterWhenStable == nil {
		return false
	}
	own, other := model.ProjectName(app.Project), model.ProjectName(asker.Project)
	networks := networkGroups(own, release)
	isOfReplica := func(network string) bool { return slices.Contains(networks, network) }
	sharesNetwork := slices.ContainsFunc(networkGroups(other, activeReleases(v, asker)...), isOfReplica)
	project := state.Projects.Get(v, own)
	switch {
	case own == other:
		return sharesNetwork
	case project == nil:
		return true
	case project.Isolated:
		return false
	}
	isAllowed := slices.Contains(project.Allowed, other) ||
		slices.Contains(project.Allowed, other+"/"+strings.ToLower(asker.Name))
	return !project.Closed || isAllowed || sharesNetwork
}

// networkGroups returns the networks of some releases, under names that are unique in the cluster.
func networkGroups(project string, releases ...*model.Release) (groups []string) {
	for _, release := range releases {
		networks := release.Spec.Runtime.Networks
		if len(networks) == 0 {
			networks = []string{model.DefaultNetwork}
		}
		for _, network := range networks {
			groups = append(groups, directory.NetworkGroup(project, strings.ToLower(network)))
		}
	}
	return groups
}
