package graph_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
)

// orderBy sorts a list, and the order holds from page to page. Names are compared without regard to case. Objects that
// are equal in the field of the order keep the order of their creation, which DESC reverses too.
func TestOrder_HoldsAcrossPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t) // with the node n1
		// Each project has an app web. Their replicas are both named web-1: the services svc-1 and svc-2, on the
		// RUNNING instances i-1 and i-2.
		cluster.deployExampleProjects(t, "shop", "blog")
		cluster.addNode(t, "a")
		cluster.mustMutate(t, `launchInstance(input: {type: NANO, name: "Zed"})`)        // i-3, PROVISIONING
		cluster.mustMutate(t, `launchInstance(input: {type: NANO, name: "box"})`)        // i-4, PROVISIONING
		cluster.mustMutate(t, `launchInstance(input: {type: NANO, name: "web"})`)        // i-5, PROVISIONING
		cluster.mustMutate(t, `registerService(input: {instanceId: "box", name: "db"})`) // svc-3

		for _, test := range []struct {
			list    string
			orderBy string
			field   string // that the test reads of each object
			want    []string
		}{
			{list: "nodes", orderBy: "{field: CREATED_AT}", field: "id", want: []string{"n1", "a"}},
			{list: "nodes", orderBy: "{field: NAME}", field: "id", want: []string{"a", "n1"}},
			{
				list:    "instances",
				orderBy: "{field: NAME}",
				field:   "name",
				want:    []string{"box", "web", "web-1", "web-1", "Zed"},
			},
			{
				list:    "instances",
				orderBy: "{field: STATUS}",
				field:   "id",
				want:    []string{"i-3", "i-4", "i-5", "i-1", "i-2"},
			},
			{
				list:    "instances",
				orderBy: "{field: CREATED_AT, direction: DESC}",
				field:   "id",
				want:    []string{"i-5", "i-4", "i-3", "i-2", "i-1"},
			},
			{list: "services", orderBy: "{field: NAME}", field: "id", want: []string{"svc-3", "svc-1", "svc-2"}},
			{list: "apps", orderBy: "{field: NAME, direction: DESC}", field: "project", want: []string{"blog", "shop"}},
		} {
			// Read the list in pages of one object each.
			var got []string
			for after, hasNextPage := "null", true; hasNextPage; {
				page := cluster.mustExecute(t, fmt.Sprintf(
					`{ list: %s(orderBy: %s, first: 1, after: %s) {
						nodes { %s } pageInfo { endCursor hasNextPage }
					} }`,
					test.list, test.orderBy, after, test.field))
				got = append(got, jsonValueAt(t, page, "list.nodes."+test.field))
				after = `"` + jsonValueAt(t, page, "list.pageInfo.endCursor") + `"`
				hasNextPage = jsonValueAt(t, page, "list.pageInfo.hasNextPage") == "true"
			}

			wantEqual(t, test.list+" in the order "+test.orderBy, test.want, got)
		}
	})
}

// A sorted list has only the objects that match its filter, and that the caller may see.
func TestOrder_AppliesAfterTheFilterAndTheScopeOfTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop", "blog") // each has one app, with one RUNNING instance
		// These three stay PROVISIONING, because their node does not report again. Names sort without regard to case.
		for _, name := range []string{"Zed", "box", "web"} {
			cluster.mustMutate(t, `launchInstance(input: {type: NANO, name: "`+name+`"})`)
		}

		filtered := cluster.mustExecute(t, `{
			instances(filter: {status: PROVISIONING}, orderBy: {field: NAME}, first: 2) { totalCount nodes { name } }
		}`)
		wantJSON(t, "the first two new instances",
			`{"instances": {"totalCount": 3, "nodes": [{"name": "box"}, {"name": "web"}]}}`, filtered)

		cluster.caller = model.Principal{Name: "ci", Role: model.Deployer, Scope: model.KeyScope{Project: "shop"}}
		scoped := cluster.mustExecute(t, `{ apps(orderBy: {field: NAME}) { nodes { project } } }`)
		wantJSON(t, "the apps for a key of shop", `{"apps": {"nodes": [{"project": "shop"}]}}`, scoped)
	})
}

// A cursor is a position in one order, so a list in any other order refuses it.
func TestOrder_RefusesTheCursorOfAnotherOrder(t *testing.T) {
	api := newAPI(t)
	api.registerNode(t, "n1")
	api.mustMutate(t, `launchInstance(input: {type: NANO})`)
	page := api.mustExecute(t, `{ instances(orderBy: {field: NAME}) { pageInfo { startCursor } } }`)
	cursorByName := jsonValueAt(t, page, "instances.pageInfo.startCursor")

	for _, test := range []struct {
		name  string
		order *model.Order
	}{
		{name: "the default order", order: nil},
		{name: "another field", order: &model.Order{Field: model.OrderByStatus}},
		{name: "the other direction", order: &model.Order{Field: model.OrderByName, Direction: model.Descending}},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := api.registry.Seen(t.Context()).Instances(nil,
				model.PageInput{After: &cursorByName, OrderBy: test.order})

			wantEqual(t, "the code of the error", model.Invalid, model.CodeOf(err))
		})
	}
}
