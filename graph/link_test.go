package graph_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

func TestLinks_LeadBothWays(t *testing.T) {
	const (
		uses  = `inProject { id } usedImage { id } usedSecrets { nodes { id } } usedVolumes { nodes { name } }`
		users = `usedByApps { nodes { id } } usedByJobs { nodes { name } }`
	)
	inShop(t, func(t *testing.T, s *shop) {
		s.want(`{ project(name: "project:shop") { jobs { nodes { id } } hosts { nodes { id } } secrets { nodes { id } }
			images { nodes { id } } volumes { nodes { name } } } }`,
			"job:shop/clean job:shop/report host:shop.internal secret:shop/token image/shop shop-data shop-out")
		s.want(`{ app(id: "shop/web") { `+uses+` jobs { nodes { name } } } }`,
			"project:shop image/shop secret:shop/token shop-data clean")
		s.want(`{ job(name: "job:shop/clean") { `+uses+` ofApp { id } } }`,
			"project:shop image/shop secret:shop/token shop-data app-1")
		s.want(`{ job(name: "blog/report") { `+uses+` ofApp { id } } }`, "project:blog image/blog blog-out")
		s.want(`{ host(id: "host:blog.internal") { ofApp { id } inProject { id } } }`, "app-2 project:blog")
		s.want(`{ secret(id: "secret:shop/token") { inProject { id } `+users+` } }`, "project:shop app-1 clean")
		s.want(`{ image(name: "image/blog") { `+users+` } }`, "app-2 clean report")
		s.want(`{ volumes(first: 2) { nodes { inProject { name } `+users+` } } }`, "blog app-2 clean blog report")
		s.want(`{ app(id: "blog/web") { services { ofApp { id } inProject { name }
			instance { inProject { name } usedImage { id } } } } }`, "app-2 blog blog image/blog")
		s.want(`{ node(id: "n1") { services { nodes { id instance { id } } }
			instances { nodes { node { id } services { nodes { id node { id } } } } } } }`,
			"svc-1 i-1 svc-2 i-2 n1 svc-1 n1 n1 svc-2 n1")
		s.want(`{ host(id: "") { id } secret(id: "none") { id } }`, "")

		s.change(`runJob(input: {name: "shop/report"})`)
		s.run(2)
		s.want(`{ job(name: "shop/report") { lastRun { ofJob { id } node { id } service { inProject { name } } } } }`,
			"job:shop/report n1 shop")
		ids := s.read(`{ project(name: "shop") { id jobs { nodes { id runs { id } } } hosts { nodes { id } }
			secrets { nodes { id } } images { nodes { id } } } }`)
		for id := range strings.FieldsSeq(ids) {
			s.want(fmt.Sprintf(`{ changes(objectId: %q, first: 1) { nodes { objectId } } }`, id), id)
		}
		s.want(`{ host(id: "SHOP.internal") { changes { status } } }`, "READY PENDING")
	})
}

func TestLinks_StayInTheScopeOfTheKey(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.caller = model.Principal{Name: "rack", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}
		const users = `usedByApps { totalCount } usedByJobs { totalCount }`
		s.want(`{ images { nodes { name `+users+` } } }`, "blog 0 0 shop 0 0")
		s.want(`{ volumes(first: 1) { nodes { name inProject { id } `+users+` } } }`, "blog-data 0 0")
		s.want(`{ services { nodes { name ofApp { id } inProject { id } instance { inProject { id } } } } }`,
			"web-1 web-1")
		s.want(`{ host(id: "shop.internal") { id } secret(id: "shop/token") { id } }`, "")
		for list := range projectLists() {
			s.want(`{ `+list+`(filter: {project: "shop"}) { totalCount } }`, "0")
		}
		cursor := s.read(`{ changes { oldest } }`)
		for stream := range projectStreams() {
			for _, from := range []string{"", fmt.Sprintf("since: %q", cursor)} {
				if got := s.subscribe(stream + `(filter: {project: "shop"} ` + from + `) { kind }`)(); len(got) > 0 {
					t.Errorf("%s(%s) delivers %v", stream, from, got)
				}
			}
		}
	})
}

func TestLinks_ShowNothingFromTheNewNodeOfAService(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.addNode("n2")
		cursor := s.read(`{ changes { oldest } }`)
		s.change(`registerService(input: {name: "db", nodeId: "n1", address: "127.0.0.5", port: 1,
			checks: [{name: "up", kind: TTL, interval: "1h"}]})`)
		const report = `mutation { reportCheck(input: {serviceId: "db", check: "up", status: CRITICAL, output: %q}) { service { id } } }`
		s.read(fmt.Sprintf(report, "known"))
		s.change(`updateService(input: {id: "db", nodeId: "n2", address: "127.0.0.6"})`)
		s.read(fmt.Sprintf(report, "private"))

		const service = `address checkResults { output } why { summary because changes { service { address } } }`
		watch := func() string {
			stream := fmt.Sprintf(`serviceChanges(filter: {name: "db"}, since: %q)`, cursor)
			return strings.Join(s.subscribe(stream+` { service { `+service+` changes { service { `+service+` } } } }`)(), " ")
		}
		if got := watch(); !strings.Contains(got, "127.0.0.6") || !strings.Contains(got, "private") {
			t.Fatalf("a key without limits gets %s", got)
		}
		s.caller = model.Principal{Name: "rack", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}
		got := watch()
		if !strings.Contains(got, "127.0.0.5") || strings.Contains(got, "127.0.0.6") || strings.Contains(got, "private") {
			t.Errorf("a key for n1 gets %s", got)
		}
	})
}

// projectLists has the number of objects that each list has of one project, after a backup.
func projectLists() map[string]int {
	return map[string]int{
		"apps": 1, "instances": 1, "services": 1, "jobs": 2, "hosts": 1, "secrets": 1, "images": 1, "volumes": 2,
		"volumeRecords": 2, "volumeJobs": 1,
	}
}

// projectStreams has a selection for each stream that shows the project of an event.
func projectStreams() map[string]string {
	return map[string]string{
		"appChanges":         "app { project }",
		"instanceChanges":    "instance { baseImage }",
		"serviceChanges":     "service { inProject { name } }",
		"projectChanges":     "project { id }",
		"projectMoveChanges": "move { project }",
		"jobChanges":         "job { id } run { id }",
		"hostChanges":        "host { id } certificate { name }",
		"secretChanges":      "secret { id }",
	}
}

func TestProjectFilter_Lists(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.change(`setVolumeBackupKey(input: {})`)
		s.change(`backUpVolume(input: {name: "shop-data"})`)
		s.change(`backUpVolume(input: {name: "blog-data"})`)
		s.run(12)
		for list, count := range projectLists() {
			s.want(fmt.Sprintf(`{ all: %s { totalCount } one: %[1]s(filter: {project: "shop"}) { totalCount }
				none: %[1]s(filter: {project: ""}) { totalCount } }`, list), fmt.Sprint(2*count, count, 0))
		}
		for list, second := range map[string]string{"jobs": "report", "volumes": "blog-out"} {
			page := `{ ` + list + `(filter: {project: "BLOG"}, first: 1 %s) { %s } }`
			after := s.read(fmt.Sprintf(page, "", "pageInfo { endCursor }"))
			s.want(fmt.Sprintf(page, `after: "`+after+`"`, "nodes { name } pageInfo { hasNextPage }"), second+" false")
		}
	})
}

func TestProjectFilter_Streams(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.addNode("n2")
		for _, project := range []string{"shop", "blog"} {
			s.change(`moveProject(input: {name: "` + project + `", to: "n2"})`)
		}
		for stream, selection := range projectStreams() {
			for _, from := range []string{"", fmt.Sprintf("since: %q", s.read(`{ changes { oldest } }`))} {
				got := fmt.Sprint(s.subscribe(stream + `(filter: {project: "shop"} ` + from + `) {` + selection + `}`)())
				if !strings.Contains(got, "shop") || strings.Contains(got, "blog") {
					t.Errorf("%s(%s) delivers %s", stream, from, got)
				}
			}
		}
	})
}

func TestProjectFilter_HostLeavesForAnotherProject(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		events := s.subscribe(`hostChanges(filter: {project: "shop"}, initial: false) { host { name } left }`)
		s.change(`removeApp(input: {id: "shop/web"})`)
		s.change(`deployApp(input: {project: "blog", name: "web", hosts: [{host: "shop.internal"}]})`)
		s.run(3)
		if got := fmt.Sprint(events()[1:]); got != "[shop.internal true]" {
			t.Errorf("events after SYNCED: %s", got)
		}
	})
}

func TestStateAt_LinksStayInThePast(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		const selection = `app(id: "shop/web") { hosts { name status } inProject { apps { name } versions { number }
			hosts { totalCount } secrets { nodes { name } } jobs { nodes { name runs { id } } } } }
			hosts { nodes { name status changes { status } } } jobs { totalCount } secrets { totalCount }
			projects { totalCount }`
		then, cursor := s.read("{"+selection+"}"), s.read(`{ serverInfo { cursor } }`)
		s.change(`deployApp(input: {project: "shop", name: "web", hosts: [{host: "later.internal"}]})`)
		s.change(`deployApp(input: {project: "shop", name: "later", command: ["serve"]})`)
		s.change(`setSecret(input: {name: "shop/later", generate: true})`)
		s.change(`runJob(input: {name: "shop/report"})`)
		s.change(`createJob(input: {job: {name: "later", project: "later", image: "shop", command: ["x"]}})`)
		s.ingressProblem = "port 443 is in use"
		s.run(7)
		s.want(fmt.Sprintf(`{ stateAt(cursor: %q) { %s } }`, cursor, selection), then)
	})
}

func TestCost_IsNamedInARefusal(t *testing.T) {
	a := newAPIWith(t, true, transport.Options{Limits: transport.Limits{Complexity: 10}})
	for query, cost := range map[string]int{
		`{ projects(first: 50) { nodes { apps { name hosts { name status } } } } }`:                                 11101,
		`{ project(name: "a") { jobs(first: 7) { nodes { id } } } }`:                                                16,
		`{ app(id: "a") { inProject { apps { hosts { name } } } } }`:                                                1103,
		`{ project(name: "a") { ...P } app(id: "a") { inProject { ...P } } } fragment P on Project { apps { id } }`: 115,
	} {
		out := a.ask(t, query, nil)
		if len(out.Errors) != 1 || out.Errors[0].Extensions["cost"] != float64(cost) ||
			!strings.Contains(out.Errors[0].Message, fmt.Sprintf("costs %d,", cost)) {
			t.Errorf("%s: %+v, want the cost %d", query, out.Errors, cost)
		}
	}
}
