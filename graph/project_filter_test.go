package graph_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// listWithProjectFilter is a query whose filter has the field project.
type listWithProjectFilter struct {
	name       string
	perProject int // the number of objects that it has of an example project after one backup
}

func listsWithProjectFilter() []listWithProjectFilter {
	return []listWithProjectFilter{
		{name: "apps", perProject: 1},
		{name: "instances", perProject: 1},
		{name: "services", perProject: 1},
		{name: "jobs", perProject: 2},
		{name: "hosts", perProject: 1},
		{name: "secrets", perProject: 1},
		{name: "images", perProject: 1},
		{name: "volumes", perProject: 2},
		{name: "volumeRecords", perProject: 2},
		{name: "volumeJobs", perProject: 1},
	}
}

// streamWithProjectFilter is a subscription whose filter has the field project.
type streamWithProjectFilter struct {
	name              string
	fieldsWithProject string // a selection whose values contain the name of an example project
}

func streamsWithProjectFilter() []streamWithProjectFilter {
	return []streamWithProjectFilter{
		{name: "appChanges", fieldsWithProject: "app { project }"},
		{name: "instanceChanges", fieldsWithProject: "instance { baseImage }"},
		{name: "serviceChanges", fieldsWithProject: "service { inProject { name } }"},
		{name: "projectChanges", fieldsWithProject: "project { id }"},
		{name: "projectMoveChanges", fieldsWithProject: "move { project }"},
		{name: "jobChanges", fieldsWithProject: "job { id } run { id }"},
		{name: "hostChanges", fieldsWithProject: "host { id } certificate { name }"},
		{name: "secretChanges", fieldsWithProject: "secret { id }"},
	}
}

// With the filter project, each list has only the objects of that project. An empty name does not mean all projects.
func TestProjectFilter_SelectsOneProjectInEachList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop", "blog") // both have the same number of objects of each kind
		// A backup, which needs a key, gives each project an object in the list volumeJobs.
		cluster.mustMutate(t, `setVolumeBackupKey(input: {})`)
		cluster.mustMutate(t, `backUpVolume(input: {name: "shop-data"})`)
		cluster.mustMutate(t, `backUpVolume(input: {name: "blog-data"})`)
		cluster.runFor(t, 12*time.Second)

		// The cases are the lists that have this filter, each with the number of objects that one project has there.
		for _, list := range listsWithProjectFilter() {
			got := cluster.mustExecute(t, `{
				both:  `+list.name+` { totalCount }
				shop:  `+list.name+`(filter: {project: "shop"}) { totalCount }
				empty: `+list.name+`(filter: {project: ""}) { totalCount }
			}`)

			want := fmt.Sprintf(`{"both": {"totalCount": %d}, "shop": {"totalCount": %d}, "empty": {"totalCount": 0}}`,
				2*list.perProject, list.perProject)
			wantJSON(t, list.name, want, got)
		}
	})
}

// The filter project ignores case, and also holds on later pages: the list ends with the last object of that project.
func TestProjectFilter_HoldsAcrossPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		// Each project has the jobs clean and report, and the volumes PROJECT-data and PROJECT-out.
		cluster.deployExampleProjects(t, "shop", "blog")

		for _, test := range []struct{ list, wantSecond string }{
			{list: "jobs", wantSecond: "report"},
			{list: "volumes", wantSecond: "blog-out"},
		} {
			firstPage := cluster.mustExecute(t,
				`{ list: `+test.list+`(filter: {project: "BLOG"}, first: 1) { pageInfo { endCursor } } }`)
			cursor := jsonValueAt(t, firstPage, "list.pageInfo.endCursor")

			secondPage := cluster.mustExecute(t, `{
				list: `+test.list+`(filter: {project: "BLOG"}, first: 1, after: "`+cursor+`") {
					nodes { name } pageInfo { hasNextPage }
				}
			}`)

			wantJSON(t, "the second page of "+test.list,
				`{"list": {"nodes": [{"name": "`+test.wantSecond+`"}], "pageInfo": {"hasNextPage": false}}}`,
				secondPage)
		}
	})
}

// With the filter project, each subscription delivers only the objects of that project, both in the present state and
// when it replays the change log.
func TestProjectFilter_SelectsOneProjectInEachStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop", "blog")
		cluster.addNode(t, "n2")
		cluster.mustMutate(t, `moveProject(input: {name: "shop", to: "n2"})`) // gives projectMoveChanges its events
		cluster.mustMutate(t, `moveProject(input: {name: "blog", to: "n2"})`)
		presentState := `filter: {project: "shop"}`
		replay := `filter: {project: "shop"}, since: "` + cluster.oldestCursor(t) + `"`

		// The cases are the subscriptions that have this filter, each with fields whose values contain the name of the
		// object's project.
		for _, stream := range streamsWithProjectFilter() {
			for _, arguments := range []string{presentState, replay} {
				field := stream.name + "(" + arguments + ") { " + stream.fieldsWithProject + " }"

				events := cluster.subscribe(t, field).eventsAsJSON(t)

				if !strings.Contains(events, "shop") || strings.Contains(events, "blog") {
					t.Errorf("%s delivers %s, want events of shop and none of blog", field, events)
				}
			}
		}
	})
}

// A key that is limited to a node may not learn what belongs to a project. So the filter project matches nothing for
// that key, even if the whole project runs on its node.
func TestProjectFilter_MatchesNothingForTheKeyOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop") // on n1
		cluster.caller = model.Principal{Name: "rack", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}

		for _, list := range listsWithProjectFilter() {
			got := cluster.mustExecute(t, `{ list: `+list.name+`(filter: {project: "shop"}) { totalCount } }`)
			wantJSON(t, list.name, `{"list": {"totalCount": 0}}`, got)
		}

		presentState := `filter: {project: "shop"}`
		replay := `filter: {project: "shop"}, since: "` + cluster.oldestCursor(t) + `"`
		for _, stream := range streamsWithProjectFilter() {
			for _, arguments := range []string{presentState, replay} {
				field := stream.name + "(" + arguments + ") { kind }"
				events := cluster.subscribe(t, field).eventsAsJSON(t)
				wantEqual(t, "the kinds of objects from "+field, nil, jsonValuesAt(t, events, "kind"))
			}
		}
	})
}

// If another project takes over a domain, a subscriber of the previous project gets one event, which says that the
// domain has left the filter.
func TestProjectFilter_ReportsADomainThatLeavesForAnotherProject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop", "blog") // shop/web has the domain shop.internal
		// With initial: false, the subscription skips the present state, and begins with the event SYNCED.
		ofShop := cluster.subscribe(t,
			`hostChanges(filter: {project: "shop"}, initial: false) { type host { name } left }`)

		// The takeover has two steps, because a domain belongs to one app at a time: shop gives it up, and blog adds
		// it.
		cluster.mustMutate(t, `removeApp(input: {id: "shop/web"})`)
		cluster.mustMutate(t, `deployApp(input: {project: "blog", name: "web", hosts: [{host: "shop.internal"}]})`)
		cluster.runFor(t, 3*time.Second)

		wantJSON(t, "the events", `[
			{"type": "SYNCED", "host": null, "left": false},
			{"type": "CHANGE", "host": {"name": "shop.internal"}, "left": true}
		]`, ofShop.eventsAsJSON(t))
	})
}
