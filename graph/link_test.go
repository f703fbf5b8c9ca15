package graph_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
)

// A link is a field that leads to a related object. Apps, jobs and services link to their project and to what they use,
// and those objects link back to them.
func TestLinks_LeadBothWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		// Each project has an image of its name, the secret token, and:
		//   - the app web, with the domain PROJECT.internal, that image, that secret and the volume PROJECT-data
		//   - the job clean, which uses the settings of that app
		//   - the job report, with that image and the volume PROJECT-out
		// The app of shop is app-1, with the replica svc-1 in the instance i-1 on the node n1. blog has app-2, svc-2
		// and i-2.
		cluster.deployExampleProjects(t, "shop", "blog")

		for _, test := range []struct{ name, query, want string }{
			{
				name: "from a project to its parts",
				query: `{ project(name: "project:shop") {
					jobs { nodes { id } } hosts { nodes { id } } secrets { nodes { id } }
					images { nodes { id } } volumes { nodes { name } }
				} }`,
				want: `{"project": {
					"jobs":    {"nodes": [{"id": "job:shop/clean"}, {"id": "job:shop/report"}]},
					"hosts":   {"nodes": [{"id": "host:shop.internal"}]},
					"secrets": {"nodes": [{"id": "secret:shop/token"}]},
					"images":  {"nodes": [{"id": "image/shop"}]},
					"volumes": {"nodes": [{"name": "shop-data"}, {"name": "shop-out"}]}
				}}`,
			},
			{
				name: "from an app to what it uses",
				query: `{ app(id: "shop/web") {
					inProject { id } usedImage { id } usedSecrets { nodes { id } } usedVolumes { nodes { name } }
					jobs { nodes { name } }
				} }`,
				want: `{"app": {
					"inProject":   {"id": "project:shop"},
					"usedImage":   {"id": "image/shop"},
					"usedSecrets": {"nodes": [{"id": "secret:shop/token"}]},
					"usedVolumes": {"nodes": [{"name": "shop-data"}]},
					"jobs":        {"nodes": [{"name": "clean"}]}
				}}`,
			},
			{
				name: "from the job of an app to what that app uses",
				query: `{ job(name: "job:shop/clean") {
					inProject { id } usedImage { id } usedSecrets { nodes { id } } usedVolumes { nodes { name } }
					ofApp { id }
				} }`,
				want: `{"job": {
					"inProject":   {"id": "project:shop"},
					"usedImage":   {"id": "image/shop"},
					"usedSecrets": {"nodes": [{"id": "secret:shop/token"}]},
					"usedVolumes": {"nodes": [{"name": "shop-data"}]},
					"ofApp":       {"id": "app-1"}
				}}`,
			},
			{
				name: "from a job without an app to what it uses",
				query: `{ job(name: "blog/report") {
					inProject { id } usedImage { id } usedSecrets { nodes { id } } usedVolumes { nodes { name } }
					ofApp { id }
				} }`,
				want: `{"job": {
					"inProject":   {"id": "project:blog"},
					"usedImage":   {"id": "image/blog"},
					"usedSecrets": {"nodes": []},
					"usedVolumes": {"nodes": [{"name": "blog-out"}]},
					"ofApp":       null
				}}`,
			},
			{
				name:  "from a domain to its app",
				query: `{ host(id: "host:blog.internal") { ofApp { id } inProject { id } } }`,
				want:  `{"host": {"ofApp": {"id": "app-2"}, "inProject": {"id": "project:blog"}}}`,
			},
			{
				name: "from a secret to its users",
				query: `{ secret(id: "secret:shop/token") {
					inProject { id } usedByApps { nodes { id } } usedByJobs { nodes { name } }
				} }`,
				want: `{"secret": {
					"inProject":  {"id": "project:shop"},
					"usedByApps": {"nodes": [{"id": "app-1"}]},
					"usedByJobs": {"nodes": [{"name": "clean"}]}
				}}`,
			},
			{
				name:  "from an image to its users",
				query: `{ image(name: "image/blog") { usedByApps { nodes { id } } usedByJobs { nodes { name } } } }`,
				want: `{"image": {
					"usedByApps": {"nodes": [{"id": "app-2"}]},
					"usedByJobs": {"nodes": [{"name": "clean"}, {"name": "report"}]}
				}}`,
			},
			{
				name: "from volumes to their users",
				query: `{ volumes(first: 2) { nodes {
					name inProject { name } usedByApps { nodes { id } } usedByJobs { nodes { name } }
				} } }`,
				want: `{"volumes": {"nodes": [
					{"name": "blog-data", "inProject": {"name": "blog"},
					 "usedByApps": {"nodes": [{"id": "app-2"}]}, "usedByJobs": {"nodes": [{"name": "clean"}]}},
					{"name": "blog-out", "inProject": {"name": "blog"},
					 "usedByApps": {"nodes": []}, "usedByJobs": {"nodes": [{"name": "report"}]}}
				]}}`,
			},
			{
				name: "from a replica and its instance back to the app and the project",
				query: `{ app(id: "blog/web") { services {
					ofApp { id } inProject { name } instance { inProject { name } usedImage { id } }
				} } }`,
				want: `{"app": {"services": [{
					"ofApp":     {"id": "app-2"},
					"inProject": {"name": "blog"},
					"instance":  {"inProject": {"name": "blog"}, "usedImage": {"id": "image/blog"}}
				}]}}`,
			},
			{
				name: "between a node, its instances and its services",
				query: `{ node(id: "n1") {
					services { nodes { id instance { id } } }
					instances { nodes { node { id } services { nodes { id node { id } } } } }
				} }`,
				want: `{"node": {
					"services": {"nodes": [
						{"id": "svc-1", "instance": {"id": "i-1"}},
						{"id": "svc-2", "instance": {"id": "i-2"}}
					]},
					"instances": {"nodes": [
						{"node": {"id": "n1"}, "services": {"nodes": [{"id": "svc-1", "node": {"id": "n1"}}]}},
						{"node": {"id": "n1"}, "services": {"nodes": [{"id": "svc-2", "node": {"id": "n1"}}]}}
					]}
				}}`,
			},
			{
				name:  "an unknown id leads to null",
				query: `{ host(id: "") { id } secret(id: "none") { id } }`,
				want:  `{"host": null, "secret": null}`,
			},
		} {
			wantJSON(t, test.name, test.want, cluster.mustExecute(t, test.query))
		}
	})
}

// The run of a job links to that job, to the node on which it runs, and through its service to the project.
func TestLinks_LeadFromARunToItsJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)                 // with the node n1
		cluster.deployExampleProjects(t, "shop") // has the job report
		cluster.mustMutate(t, `runJob(input: {name: "shop/report"})`)
		cluster.runFor(t, 2*time.Second)

		data := cluster.mustExecute(t,
			`{ job(name: "shop/report") { lastRun { ofJob { id } node { id } service { inProject { name } } } } }`)

		wantJSON(t, "the last run", `{"job": {"lastRun": {
			"ofJob":   {"id": "job:shop/report"},
			"node":    {"id": "n1"},
			"service": {"inProject": {"name": "shop"}}
		}}}`, data)
	})
}

// The id of an object is also its objectId in the change log, so a client can look up the history of whatever it has
// read.
func TestLinks_LeadFromAnObjectToItsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop") // has jobs, a secret, an image and the domain shop.internal
		// One of the jobs also gets a run.
		cluster.mustMutate(t, `runJob(input: {name: "shop/report"})`)
		cluster.runFor(t, 2*time.Second)
		project := cluster.mustExecute(t, `{ project(name: "shop") {
			id jobs { nodes { id runs { id } } } hosts { nodes { id } } secrets { nodes { id } } images { nodes { id } }
		} }`)

		for _, path := range []string{
			"id", "jobs.nodes.id", "jobs.nodes.runs.id", "hosts.nodes.id", "secrets.nodes.id", "images.nodes.id",
		} {
			for _, id := range jsonValuesAt(t, project, "project."+path) {
				changes := cluster.mustExecute(t, `{ changes(objectId: "`+id+`", first: 1) { nodes { objectId } } }`)
				wantEqual(t, "the object of the first change", id, jsonValueAt(t, changes, "changes.nodes.objectId"))
			}
		}

		// The field `changes` of an object has its history too, even if the caller spells the domain in another case.
		// The domain was PENDING until the ingress of its node served it, and the newest change comes first.
		domain := cluster.mustExecute(t, `{ host(id: "SHOP.internal") { changes { status } } }`)
		wantJSON(t, "the domain", `{"host": {"changes": [{"status": "READY"}, {"status": "PENDING"}]}}`, domain)
	})
}

// A key that is limited to a node sees the images, volumes and services there. No link leads from those to projects,
// apps or jobs, which that key may not see.
func TestLinks_StayInTheScopeOfTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		// Each project runs one replica on n1, and has an image, volumes, a domain and a secret that are in use.
		cluster.deployExampleProjects(t, "shop", "blog")
		cluster.caller = model.Principal{Name: "rack", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}

		for _, test := range []struct{ name, query, want string }{
			{
				name:  "images have no users",
				query: `{ images { nodes { name usedByApps { totalCount } usedByJobs { totalCount } } } }`,
				want: `{"images": {"nodes": [
					{"name": "blog", "usedByApps": {"totalCount": 0}, "usedByJobs": {"totalCount": 0}},
					{"name": "shop", "usedByApps": {"totalCount": 0}, "usedByJobs": {"totalCount": 0}}
				]}}`,
			},
			{
				name: "a volume has no project and no users",
				query: `{ volumes(first: 1) { nodes {
					name inProject { id } usedByApps { totalCount } usedByJobs { totalCount }
				} } }`,
				want: `{"volumes": {"nodes": [
					{"name": "blog-data", "inProject": null,
					 "usedByApps": {"totalCount": 0}, "usedByJobs": {"totalCount": 0}}
				]}}`,
			},
			{
				name:  "replicas have no app and no project",
				query: `{ services { nodes { name ofApp { id } inProject { id } instance { inProject { id } } } } }`,
				want: `{"services": {"nodes": [
					{"name": "web-1", "ofApp": null, "inProject": null, "instance": {"inProject": null}},
					{"name": "web-1", "ofApp": null, "inProject": null, "instance": {"inProject": null}}
				]}}`,
			},
			{
				name:  "domains and secrets are not found",
				query: `{ host(id: "shop.internal") { id } secret(id: "shop/token") { id } }`,
				want:  `{"host": null, "secret": null}`,
			},
		} {
			wantJSON(t, test.name, test.want, cluster.mustExecute(t, test.query))
		}
	})
}

// After a service has moved to another node, a key for its previous node can still replay the earlier events. No link
// in those events shows that key the service's new address or the output of its later checks.
func TestLinks_ShowNothingFromTheNewNodeOfAService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const addressOnN1, addressOnN2 = "127.0.0.5", "127.0.0.6"
		cluster := newCluster(t) // with the node n1
		cluster.addNode(t, "n2")
		cluster.mustMutate(t, `registerService(input: {name: "db", nodeId: "n1", address: "`+addressOnN1+`", port: 1,
			checks: [{name: "up", kind: TTL, interval: "1h"}]})`)
		const reportFailure = `mutation($output: String) {
			reportCheck(input: {serviceId: "db", check: "up", status: CRITICAL, output: $output}) { service { id } }
		}`
		cluster.mustExecuteWith(t, reportFailure, map[string]any{"output": "output on n1"})
		cluster.mustMutate(t, `updateService(input: {id: "db", nodeId: "n2", address: "`+addressOnN2+`"})`)
		cluster.mustExecuteWith(t, reportFailure, map[string]any{"output": "output on n2"})
		const details = `address checkResults { output } why { summary because changes { service { address } } }`
		// The subscription replays the whole change log. The fields why and changes link from an old event to others.
		replay := fmt.Sprintf(
			`serviceChanges(filter: {name: "db"}, since: %q) { service { %s changes { service { %s } } } }`,
			cluster.oldestCursor(t), details, details)

		forAdmin := cluster.subscribe(t, replay).eventsAsJSON(t)
		cluster.caller = model.Principal{Name: "rack", Role: model.Viewer, Scope: model.KeyScope{Nodes: []string{"n1"}}}
		forKeyOfN1 := cluster.subscribe(t, replay).eventsAsJSON(t)

		// The administrator's events prove that the selection can reach the later data.
		wantContains(t, forAdmin, addressOnN2)
		wantContains(t, forAdmin, "output on n2")
		wantContains(t, forKeyOfN1, addressOnN1)
		wantNotContains(t, forKeyOfN1, addressOnN2)
		wantNotContains(t, forKeyOfN1, "output on n2")
	})
}

// stateAt answers as the server did at the time of a cursor. Links within that answer stay at that time too. A link is
// a field that leads to a related object, such as inProject.
func TestStateAt_LinksStayInThePast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop") // has the app web, a domain, a secret and jobs
		const selection = `{
			app(id: "shop/web") {
				hosts { name status }
				inProject {
					apps { name } versions { number } hosts { totalCount } secrets { nodes { name } }
					jobs { nodes { name runs { id } } }
				}
			}
			hosts { nodes { name status changes { status } } }
			jobs { totalCount } secrets { totalCount } projects { totalCount }
		}`
		answerThen := cluster.mustExecute(t, selection)
		cursorThen := cluster.currentCursor(t)

		// Everything that the selection reads changes, so any link into the present would show in the answer.
		cluster.mustMutate(t, `deployApp(input: {project: "shop", name: "web", hosts: [{host: "later.internal"}]})`)
		cluster.mustMutate(t, `deployApp(input: {project: "shop", name: "later", command: ["serve"]})`)
		cluster.mustMutate(t, `setSecret(input: {name: "shop/later", generate: true})`)
		cluster.mustMutate(t, `runJob(input: {name: "shop/report"})`)
		cluster.mustMutate(t,
			`createJob(input: {job: {name: "later", project: "later", image: "shop", command: ["x"]}})`)
		cluster.ingressProblem = "port 443 is in use" // changes the status of the domains
		cluster.runFor(t, 7*time.Second)

		got := cluster.mustExecute(t, `{ stateAt(cursor: "`+cursorThen+`") `+selection+` }`)

		wantJSON(t, "the past state", `{"stateAt": `+answerThen+`}`, got)
	})
}
