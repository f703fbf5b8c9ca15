package server_test

import (
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/hostcert"

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/server"
)

// plain is a field whose arguments are the same each time.
func plain(field string) func(*accessCluster) string {
	return func(*accessCluster) string { return field }
}

// about is a field with the id of an object of the cluster.
func about(format, object string) func(*accessCluster) string {
	return func(w *accessCluster) string { return fmt.Sprintf(format, w.ids[object]) }
}

// reading is the rule of what VIEWER, OPERATOR and ADMIN read, each within its scope.
func reading(own, outside func(*accessCluster) string, says string) rule {
	return rule{open: admin + operator + scopedOperator + viewer + scopedViewer, own: own, outside: outside, hidden: scopedOperator + scopedViewer, says: says}
}

// operating is the rule of what OPERATOR and ADMIN change, each within its scope.
func operating(own, outside func(*accessCluster) string) rule {
	return rule{open: admin + operator + scopedOperator, own: own, outside: outside, hidden: scopedOperator, says: "NOT_FOUND"}
}

// planning is the rule of a plan for an instance or a service. A plan changes nothing, so it needs no new instance,
// which would take one of the limited addresses of its node.
func planning(kind, format string) rule {
	return operating(about(format, "own "+kind), about(format, "foreign "+kind))
}

// ofAgents is the rule of what a NODE key does for its own node alone.
func ofAgents(format string) rule {
	return rule{open: admin + node, own: about(format, "own uid"), outside: about(format, "foreign uid"), hidden: node, says: "FORBIDDEN"}
}

// alsoForNodes opens a rule to a NODE key, for the services that its own node registers.
func alsoForNodes(r rule) rule {
	r.open += node
	r.hidden += node
	return r
}

func only(who string, field func(*accessCluster) string) rule { return rule{open: who, own: field} }

// none is only about something that there is not.
func none(who string, field func(*accessCluster) string) rule {
	return rule{open: who, own: field, absent: true}
}

// lookers are those who look up what is registered.
const lookers = admin + operator + scopedOperator + viewer + scopedViewer + registrar

// registering is the rule of what is registered by hand: it is the whole cluster's, and a
// REGISTRAR's within its scope.
func registering(format string, before func(w *accessCluster, entry string)) rule {
	about := func(service string) func(*accessCluster) string {
		return func(w *accessCluster) string {
			entry := fmt.Sprintf(`{cluster: "c", protocol: "http", service: %q, address: "192.0.2.1", port: %d}`, service, w.next())
			before(w, entry)
			return fmt.Sprintf(format, entry)
		}
	}
	return rule{open: admin + operator + registrar, own: about("inside"), outside: about("outside"), hidden: registrar, says: "FORBIDDEN"}
}

func queries() map[string]rule {
	list := func(field string) rule { // what is outside is in the same list, or is not
		name, _, _ := strings.Cut(field, " {")
		return reading(plain(name+" { pageInfo { hasNextPage } }"), plain(field), unseen)
	}
	return map[string]rule{
		"node":            reading(plain(`node(id: "a1") { id }`), plain(`node(id: "b1") { id }`), null),
		"nodes":           list(`nodes(first: 100) { edges { node { uid instances { edges { node { id } } } } } }`),
		"instance":        reading(about(`instance(id: %q) { id }`, "own instance"), about(`instance(id: %q) { id }`, "foreign instance"), null),
		"instances":       list(`instances(first: 100) { edges { node { id node { uid } } } }`),
		"instanceTypes":   reading(plain(`instanceTypes { type }`), nil, ""),
		"clusterHealth":   reading(plain(`clusterHealth { severity }`), nil, ""),
		"image":           none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`image(name: "none") { name }`)),
		"imageTag":        none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`imageTag(name: "none") { digest }`)),
		"storedLayers":    only(admin+operator, plain(`storedLayers(digests: [])`)),
		"registryLogins":  only(admin+operator, plain(`registryLogins { host }`)),
		"images":          reading(plain(`images { totalCount }`), nil, ""),
		"service":         reading(about(`service(id: %q) { id }`, "own service"), about(`service(id: %q) { id }`, "foreign service"), null),
		"services":        list(`services(first: 100) { edges { node { id } } }`),
		"planMaintenance": planning("service", `planMaintenance(input: {serviceIds: [%q]}) { services { id } }`),
		"planInstanceTermination": planning("instance",
			`planInstanceTermination(input: {ids: [%q]}) { instances { id } }`),
		"maintenances": reading(about(`maintenances(serviceId: %q) { totalCount }`, "own service"),
			about(`maintenances(serviceId: %q) { totalCount }`, "foreign service"), "NOT_FOUND"),
		"planServiceRemoval":  planning("service", `planServiceRemoval(input: {ids: [%q]}) { services { id } }`),
		"serviceGroups":       list(`serviceGroups(first: 100) { edges { node { services { edges { node { id } } } } } }`),
		"app":                 none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`app(id: "none") { id }`)),
		"project":             none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`project(name: "none") { name }`)),
		"projects":            reading(plain(`projects { totalCount }`), nil, ""),
		"hosts":               reading(plain(`hosts { totalCount }`), nil, ""),
		"secrets":             reading(plain(`secrets { totalCount }`), nil, ""),
		"encryption":          only(admin, plain(`encryption { status }`)),
		"jobs":                reading(plain(`jobs { totalCount }`), nil, ""),
		"job":                 none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`job(name: "none") { name }`)),
		"host":                none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`host(id: "none") { id }`)),
		"secret":              none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`secret(id: "none") { id }`)),
		"hostCertificates":    reading(plain(`hostCertificates { totalCount }`), nil, ""),
		"forwarding":          only(admin+operator+viewer, plain(`forwarding { mode }`)),
		"ingress":             only(admin+operator+viewer, plain(`ingress { internalRoot }`)),
		"alerting":            reading(plain(`alerting { alertCount }`), nil, ""),
		"reachUrl":            only(admin+operator+viewer, plain(`reachUrl(url: "https://none.internal") { summary }`)),
		"reach":               none(admin+operator, plain(`reach(from: "none", to: "db:1") { summary }`)),
		"lookUpName":          reading(plain(`lookUpName(name: "none") { similarApps }`), nil, ""),
		"apps":                reading(plain(`apps { totalCount }`), nil, ""),
		"planProject":         only(admin+operator, plain(`planProject(input: {name: "whole", apps: {app: {name: "idle", replicas: 0, command: ["x"]}}}) { version }`)),
		"planCompose":         only(admin+operator, plain(`planCompose(input: {name: "pasted", file: "services: {}"}) { name }`)),
		"composeFile":         none(admin+operator, plain(`composeFile(project: "pasted") { text }`)),
		"planProjectCopy":     none(admin+operator, plain(`planProjectCopy(input: {name: "none", as: "try"}) { apps }`)),
		"planProjectRollback": none(admin+operator, plain(`planProjectRollback(input: {name: "none"}) { version }`)),
		"planProjectRemoval":  none(admin+operator, plain(`planProjectRemoval(input: {name: "none"}) { version }`)),
		"appSettings":         none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`appSettings(id: "none") { version }`)),
		"planAppRemoval":      none(admin+operator, plain(`planAppRemoval(input: {id: "none"}) { release }`)),
		"planMutation":        only(admin+operator+scopedOperator, plain(`planMutation(name: "removeSecret", input: {name: "none"})`)),
		"planRollback":        none(admin+operator, plain(`planRollback(input: {id: "none"}) { release }`)),
		"parseVariables":      only(admin+operator+scopedOperator, plain(`parseVariables(text: "A=b") { notes }`)),
		"planApp":             only(admin+operator, plain(`planApp(input: {name: "planned", command: ["x"]}) { release }`)),
		"operations":          reading(plain(`operations { id }`), nil, ""),
		"projectMove":         none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`projectMove(name: "none") { to }`)),
		"projectFollowing":    none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`projectFollowing(name: "none") { project }`)),
		"planProjectMove":     none(admin+operator, plain(`planProjectMove(input: {name: "none", to: "a1"}) { to }`)),
		"rehearsal":           none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`rehearsal(id: "none.1") { id }`)),
		"rehearsals":          none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`rehearsals(project: "none") { id }`)),
		"rehearsalLog":        none(admin+operator+scopedOperator, plain(`rehearsalLog(id: "none.1")`)),
		"planNodeRecovery":    none(admin+operator, plain(`planNodeRecovery(input: {id: "none"}) { node }`)),
		"planMounts":          only(admin+operator+scopedOperator, plain(`planMounts(input: {volumes: []}) { code }`)),
		"planDataMoves":       none(admin+operator, plain(`planDataMoves(id: "none") { to }`)),
		"planDrain":           operating(plain(`planDrain(id: "a1") { action }`), plain(`planDrain(id: "b1") { action }`)),
		"volumeRecord":        none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`volumeRecord(name: "none") { name }`)),
		"backupStatus":        only(admin+operator+viewer, plain(`backupStatus { place }`)),
		"volumeBackupPlace":   only(admin+operator+viewer, plain(`volumeBackupPlace { lines { id } }`)),
		"volumeBackupTarget":  only(admin+operator+viewer, plain(`volumeBackupTarget { place }`)),
		"volumeRecords":       reading(plain(`volumeRecords { totalCount }`), nil, ""),
		"volumeJob":           none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`volumeJob(id: "none") { id }`)),
		"volumeJobs":          reading(plain(`volumeJobs { totalCount }`), nil, ""),
		"registrations":       only(lookers, plain(`registrations { revision }`)),
		"retiredServices":     only(lookers, plain(`retiredServices(ids: [])`)),
		"volumes":             list(`volumes(first: 100) { edges { node { node { uid } } } }`),
		"changes":             list(`changes(first: 100) { edges { node { objectId } } }`),
		"why":                 reading(plain(`why { summary }`), about(`why(id: %q) { summary }`, "foreign service"), null),
		"usageHistory":        reading(plain(`usageHistory(id: "a1") { step }`), plain(`usageHistory(id: "b1") { step }`), "NOT_FOUND"),
		"stateAt": reading(plain(`stateAt(time: "2999-01-01T00:00:00Z") { cursor }`),
			plain(`stateAt(time: "2999-01-01T00:00:00Z") { nodes(first: 100) { edges { node { uid } } } }`), unseen),
		"difference":             reading(plain(`difference(from: {time: "2001-01-01T00:00:00Z"}) { totalCount }`), plain(`difference(from: {time: "2001-01-01T00:00:00Z"}, first: 100) { edges { node { after { objectId } } } }`), unseen),
		"timeline":               reading(plain(`timeline { pageInfo { hasNextPage } }`), plain(`timeline(filter: {text: "b1"}, first: 100) { edges { node { change { objectId } } } }`), unseen),
		"serverInfo":             reading(plain(`serverInfo { version }`), nil, ""),
		"whoami":                 only(strings.Replace(everybody, joining, "", 1), plain(`whoami { id }`)),
		"deployerOperations":     only(strings.Replace(everybody, joining, "", 1), plain(`deployerOperations`)),
		"projectVariables":       only(admin+operator, plain(`projectVariables(project: "none") { pasted }`)),
		"accessKeys":             only(admin, plain(`accessKeys { totalCount }`)),
		"joinTokens":             only(admin, plain(`joinTokens { id }`)),
		"servers":                reading(plain(`servers { name }`), nil, ""),
		"certificateAuthorities": reading(plain(`certificateAuthorities { pin }`), nil, ""),
		"auditLog":               only(admin, plain(`auditLog { pageInfo { hasNextPage } }`)),
		"assignments":            ofAgents(`assignments(uid: %q, incarnation: 1) { epoch }`),
		"peers":                  ofAgents(`peers(uid: %q, incarnation: 1) { tag }`),
		"assignedSecret":         none(node, about(`assignedSecret(uid: %q, incarnation: 1, secret: "none")`, "own uid")),
		"removedAppLogs":         ofAgents(`removedAppLogs(uid: %q, incarnation: 1, keys: [])`),
		"fillManifest":           only(admin+operator, plain(`fillManifest(volume: "none")`)),
		"fillState":              only(admin+operator, plain(`fillState(volume: "none") { obstacle }`)),
		"fillConflicts":          only(admin+operator, plain(`fillConflicts(input: {volume: "none", files: []})`)),
		"assignmentChanges":      ofAgents(`assignmentChanges(uid: %q, incarnation: 1, since: "") { tag }`),
		"peerChanges":            ofAgents(`peerChanges(uid: %q, incarnation: 1, since: "") { tag }`),

		"differingProjectVariables": only(admin+operator,
			plain(`differingProjectVariables(project: "none", checksums: {})`)),
	}
}

// node makes a node for a field that changes it.
func (w *accessCluster) node(prefix string) string {
	id := fmt.Sprintf("%s-%d", prefix, w.next())
	w.join(id)
	return id
}

func (w *accessCluster) removed(prefix string) string {
	id := w.node(prefix)
	w.must(admin, fmt.Sprintf(`mutation { removeNode(input: {id: %q, acknowledge: ["NODE_IN_USE"]}) { revision } }`, id))
	return id
}

// each makes a field about a new object each time.
func each(format string, made func(w *accessCluster) string) func(*accessCluster) string {
	return func(w *accessCluster) string { return fmt.Sprintf(format, made(w)) }
}

func nodes(format string) rule {
	return operating(
		each(format, func(w *accessCluster) string { return w.node("a") }),
		each(format, func(w *accessCluster) string { return w.node("b") }),
	)
}

func instances(format string) rule {
	return operating(
		each(format, func(w *accessCluster) string { return w.launch("a1") }),
		each(format, func(w *accessCluster) string { return w.launch("b1") }),
	)
}

func services(format string) rule {
	return operating(
		each(format, func(w *accessCluster) string { return w.service(w.launch("a1"), "inside") }),
		each(format, func(w *accessCluster) string { return w.service(w.launch("b1"), "outside") }),
	)
}

// maintenances is the rule of an operation on the maintenance of a new service.
func maintenances(format string) rule {
	on := func(node, name string) func(*accessCluster) string {
		return each(format, func(w *accessCluster) string {
			const set = `mutation { setMaintenance(input: {serviceId: %q}) { revision } }`
			service := w.service(w.launch(node), name)
			w.must(admin, fmt.Sprintf(set, service))
			const read = `{ service(id: %q) { maintenance { id } } }`
			return w.must(admin, fmt.Sprintf(read, service), "service", "maintenance", "id")
		})
	}
	return operating(on("a1", "inside"), on("b1", "outside"))
}

// updatingServices first gives the own node the feature that an update needs.
func updatingServices() rule {
	r := services(`updateService(input: {id: %q, stableFor: "1s"}) { revision }`)
	own := r.own
	r.own = func(w *accessCluster) string {
		w.allowServiceUpdates()
		return own(w)
	}
	return r
}

func (w *accessCluster) allowServiceUpdates() {
	w.must(admin, strings.Replace(registration("a1", w.ids["own uid"]), "images:", `features: "service-updates", images:`, 1))
}

func mutations() map[string]rule {
	newKey := func(w *accessCluster) string { return idOf(w.key("VIEWER", "")) }
	newName := func(w *accessCluster) string { return fmt.Sprintf("name-%d", w.next()) }
	within := func(format string) rule { // a new service in an instance
		return operating(
			each(strings.Replace(format, "NAME", "%s", 1), func(w *accessCluster) string { return newName(w) + `", instanceId: "` + w.ids["own instance"] }),
			each(strings.Replace(format, "NAME", "%s", 1), func(w *accessCluster) string { return newName(w) + `", instanceId: "` + w.ids["foreign instance"] }),
		)
	}
	return map[string]rule{
		"registerNode": {
			open: admin + node, own: func(w *accessCluster) string { return registerField("a1", w.ids["own uid"]) },
			outside: func(w *accessCluster) string { return registerField("b1", w.ids["foreign uid"]) }, hidden: node, says: "FORBIDDEN",
		},
		"heartbeat":          ofAgents(`heartbeat(input: {uid: %q, incarnation: 1}) { epoch }`),
		"reportInstances":    ofAgents(`reportInstances(input: {uid: %q, incarnation: 1, sequence: 1, epoch: "", appliedRevision: 0, instances: []}) { revision }`),
		"answerAgentRequest": ofAgents(`answerAgentRequest(input: {uid: %q, incarnation: 1, id: 1}) { wanted }`),
		"renewCertificate": only(node, func(w *accessCluster) string {
			return fmt.Sprintf(`renewCertificate(input: {csr: %q}) { ca }`, w.csr())
		}),
		"joinNode": only(joining, func(w *accessCluster) string {
			return fmt.Sprintf(`joinNode(input: {nodeId: "a-%d", csr: %q}) { nodeUid }`, w.next(), w.csr())
		}),
		"cordonNode":            nodes(`cordonNode(input: {id: %q}) { revision }`),
		"uncordonNode":          nodes(`uncordonNode(input: {id: %q}) { revision }`),
		"drainNode":             nodes(`drainNode(input: {id: %q}) { revision }`),
		"labelNode":             nodes(`labelNode(input: {id: %q, set: {a: "b"}}) { revision }`),
		"removeNode":            nodes(`removeNode(input: {id: %q, acknowledge: ["NODE_IN_USE"]}) { revision }`),
		"forgetNode":            operating(each(`forgetNode(input: {id: %q}) { revision }`, func(w *accessCluster) string { return w.removed("a") }), each(`forgetNode(input: {id: %q}) { revision }`, func(w *accessCluster) string { return w.removed("b") })),
		"releaseBrake":          only(admin+operator, plain(`releaseBrake(input: {}) { revision }`)),
		"launchInstance":        operating(plain(`launchInstance(input: {type: NANO, nodeId: "a1"}) { revision }`), plain(`launchInstance(input: {type: NANO, nodeId: "b1"}) { revision }`)),
		"startInstance":         instances(`startInstance(input: {id: %q}) { revision }`),
		"stopInstance":          instances(`stopInstance(input: {id: %q}) { revision }`),
		"restartInstance":       instances(`restartInstance(input: {id: %q}) { revision }`),
		"updateInstance":        instances(`updateInstance(input: {id: %q, restart: NEVER}) { revision }`),
		"labelInstance":         instances(`labelInstance(input: {id: %q, set: {a: "b"}}) { revision }`),
		"adoptInstance":         instances(`adoptInstance(input: {id: %q}) { revision }`),
		"terminateInstances":    instances(`terminateInstances(input: {ids: [%q]}) { revision }`),
		"terminateInstance":     instances(`terminateInstance(input: {id: %q}) { revision }`),
		"pullImage":             none(admin+operator, plain(`pullImage(input: {reference: "127.0.0.1:1/none"}) { revision }`)),
		"loginRegistry":         only(admin+operator, plain(`loginRegistry(input: {host: "127.0.0.1:1"}) { revision }`)),
		"logoutRegistry":        none(admin+operator, plain(`logoutRegistry(input: {host: "none.example"}) { revision }`)),
		"pruneImages":           only(admin+operator, plain(`pruneImages(input: {plan: true}) { revision }`)),
		"removeImage":           none(admin+operator, plain(`removeImage(input: {name: "none"}) { revision }`)),
		"removeVolume":          operating(plain(`removeVolume(input: {name: "on-a1"}) { revision }`), plain(`removeVolume(input: {name: "on-b1"}) { revision }`)),
		"createVolume":          only(admin+operator, plain(`createVolume(input: {name: "created"}) { revision }`)),
		"acceptVolume":          none(admin+operator, plain(`acceptVolume(input: {name: "none"}) { revision }`)),
		"backUpVolume":          none(admin+operator, plain(`backUpVolume(input: {name: "none"}) { revision }`)),
		"importVolume":          none(admin+operator, plain(`importVolume(input: {name: "none", nodeId: "none"}) { revision }`)),
		"restoreVolume":         only(admin+operator, plain(`restoreVolume(input: {name: "none"}) { revision }`)),
		"verifyVolumeBackup":    only(admin+operator, plain(`verifyVolumeBackup(input: {name: "none"}) { revision }`)),
		"scanVolumeBackups":     only(admin+operator, plain(`scanVolumeBackups(input: {name: "none"}) { revision }`)),
		"cancelOperation":       none(admin+operator, plain(`cancelOperation(input: {id: "none"}) { revision }`)),
		"cancelVolumeJob":       none(admin+operator, plain(`cancelVolumeJob(input: {id: "none"}) { revision }`)),
		"backUpProject":         none(admin+operator, plain(`backUpProject(input: {name: "none"}) { revision }`)),
		"recoverNode":           none(admin+operator, plain(`recoverNode(input: {id: "none"}) { revision }`)),
		"recoverProject":        none(admin+operator, plain(`recoverProject(input: {name: "none"}) { revision }`)),
		"cancelProjectMove":     none(admin+operator, plain(`cancelProjectMove(input: {name: "none"}) { revision }`)),
		"followProject":         none(admin+operator, plain(`followProject(input: {name: "none", schedule: "@daily"}) { revision }`)),
		"unfollowProject":       none(admin+operator, plain(`unfollowProject(input: {name: "none"}) { revision }`)),
		"checkProjectTags":      none(admin+operator, plain(`checkProjectTags(input: {name: "none"}) { revision }`)),
		"moveInstance":          none(admin+operator, plain(`moveInstance(input: {id: "none", to: "a1"}) { revision }`)),
		"backUpInstance":        none(admin+operator, plain(`backUpInstance(input: {id: "none"}) { revision }`)),
		"restoreInstance":       none(admin+operator, plain(`restoreInstance(input: {id: "none"}) { revision }`)),
		"cloneInstance":         none(admin+operator, plain(`cloneInstance(input: {id: "none", name: "b"}) { revision }`)),
		"recoverInstance":       none(admin+operator, plain(`recoverInstance(input: {id: "none"}) { revision }`)),
		"moveProject":           none(admin+operator, plain(`moveProject(input: {name: "none", to: "a1"}) { revision }`)),
		"recoverApp":            none(admin+operator, plain(`recoverApp(input: {id: "none"}) { revision }`)),
		"scheduleVolumeBackups": none(admin+operator, plain(`scheduleVolumeBackups(input: {name: "none", every: "1h"}) { revision }`)),
		"setUpBackups":          only(admin, plain(`setUpBackups(input: {place: ""}) { revision }`)),
		"pruneBackups":          only(admin, plain(`pruneBackups(input: {plan: true}) { revision }`)),
		"retryRecovery":         only(admin, plain(`retryRecovery(input: {}) { revision }`)),
		"setVolumeBackupTarget": only(admin, plain(`setVolumeBackupTarget(input: {place: ""}) { revision }`)),
		"setVolumeBackupKey":    only(admin, plain(`setVolumeBackupKey(input: {replace: true}) { revision }`)),
		"revealVolumeBackupKey": none(admin, plain(`revealVolumeBackupKey(input: {}) { revision }`)),
		"setSecret":             only(admin+operator, plain(`setSecret(input: {name: "s", generate: true}) { revision }`)),
		"removeSecret":          none(admin+operator, plain(`removeSecret(input: {name: "none"}) { revision }`)),
		"enableEncryption":      only(admin, plain(`enableEncryption(input: {}) { revision }`)),
		"deployApp":             only(admin+operator, plain(`deployApp(input: {name: "idle", replicas: 0, command: ["x"]}) { revision }`)),
		"rehearseProject":       none(admin+operator, plain(`rehearseProject(input: {update: {name: "none", apps: []}}) { revision }`)),
		"rehearseCompose":       none(admin+operator, plain(`rehearseCompose(input: {update: {name: "none", file: "services: {idle: {image: minimal, command: x}}"}}) { revision }`)),
		"cancelRehearsal":       none(admin+operator, plain(`cancelRehearsal(input: {id: "none.1"}) { revision }`)),
		"applyCompose":          only(admin+operator, plain(`applyCompose(input: {name: "pasted", file: "services: {idle: {image: minimal, scale: 0, command: x}}"}) { revision }`)),
		"applyProject":          only(admin+operator, plain(`applyProject(input: {name: "whole", apps: {app: {name: "idle", replicas: 0, command: ["x"]}}}) { revision }`)),
		"copyProject":           none(admin+operator, plain(`copyProject(input: {name: "none", as: "try"}) { revision }`)),
		"rollbackProject":       none(admin+operator, plain(`rollbackProject(input: {name: "none"}) { revision }`)),
		"stopProject":           none(admin+operator, plain(`stopProject(input: {name: "none"}) { revision }`)),
		"startProject":          none(admin+operator, plain(`startProject(input: {name: "none"}) { revision }`)),
		"restartProject":        none(admin+operator, plain(`restartProject(input: {name: "none"}) { revision }`)),
		"applyProjectVariables": none(admin+operator, plain(`applyProjectVariables(input: {project: "none"}) { revision }`)),
		"setProjectVariables":   only(admin+operator, plain(`setProjectVariables(input: {project: "whole", variables: {A: "b"}}) { revision }`)),
		"removeProject":         none(admin+operator, plain(`removeProject(input: {name: "none"}) { revision }`)),
		"addHostCertificate": only(admin+operator, func(*accessCluster) string {
			root, _ := hostcert.NewAuthority(time.Now())
			own, _ := root.Issue(time.Now(), "own.internal")
			return fmt.Sprintf(`addHostCertificate(input: {chain: %q, key: %q}) { revision }`, own.Chain, own.Key)
		}),
		"removeHostCertificate": none(admin+operator, plain(`removeHostCertificate(input: {name: "none"}) { revision }`)),
		"renewHostCertificate":  none(admin+operator, plain(`renewHostCertificate(input: {name: "none"}) { revision }`)),
		"addAlertTarget": only(admin, func(w *accessCluster) string {
			return fmt.Sprintf(`addAlertTarget(input: {name: "a", url: %q, after: "24h", replace: true}) { revision }`, inbox.HTTP(w.t).URL)
		}),
		"removeAlertTarget": none(admin, plain(`removeAlertTarget(input: {name: "none"}) { revision }`)),
		"testAlertTarget":   none(admin, plain(`testAlertTarget(input: {name: "none"}) { problem }`)),
		"silenceAlerts":     only(admin+operator, plain(`silenceAlerts(input: {duration: "1h"}) { revision }`)),
		"setConsoleHost":    only(admin, plain(`setConsoleHost(input: {name: ""}) { revision }`)),
		"reportPaths":       ofAgents(`reportPaths(input: {uid: %q, incarnation: 1, data: "eyJrZXkiOiJrIn0="}) { accepted }`),
		"reportIngress":     ofAgents(`reportIngress(input: {uid: %q, incarnation: 1, sequence: 1, applied: 0, problem: ""}) { revision }`),
		"reportDirectory":   ofAgents(`reportDirectory(input: {uid: %q, incarnation: 1, mark: ""}) { revision }`),
		"setForwarding":     only(admin, plain(`setForwarding(input: {mode: ALL}) { revision }`)),
		"isolateProject":    only(admin+operator, plain(`isolateProject(input: {name: "apart"}) { revision }`)),
		"closeProject":      only(admin+operator, plain(`closeProject(input: {name: "empty"}) { revision }`)),
		"openProject":       only(admin+operator, plain(`openProject(input: {name: "main"}) { revision }`)),
		"allowProject":      only(admin+operator, plain(`allowProject(input: {name: "main", add: "blog"}) { revision }`)),
		"scaleApp":          none(admin+operator, plain(`scaleApp(input: {id: "none", replicas: 1}) { revision }`)),
		"rollbackApp":       none(admin+operator, plain(`rollbackApp(input: {id: "none"}) { revision }`)),
		"createJob":         none(admin+operator, plain(`createJob(input: {job: {name: "a", app: "none"}}) { revision }`)),
		"runJob":            none(admin+operator, plain(`runJob(input: {name: "none"}) { revision }`)),
		"cancelJob":         none(admin+operator, plain(`cancelJob(input: {name: "none"}) { revision }`)),
		"removeJob":         none(admin+operator, plain(`removeJob(input: {name: "none"}) { revision }`)),
		"launchOneOff":      none(admin+operator, plain(`launchOneOff(input: {id: "none"}) { revision }`)),
		"restartApp":        none(admin+operator, plain(`restartApp(input: {id: "none"}) { revision }`)),
		"stopApp":           none(admin+operator, plain(`stopApp(input: {id: "none"}) { revision }`)),
		"startApp":          none(admin+operator, plain(`startApp(input: {id: "none"}) { revision }`)),
		"removeApp":         none(admin+operator, plain(`removeApp(input: {id: "none"}) { revision }`)),
		"pauseRollout":      none(admin+operator, plain(`pauseRollout(input: {id: "none"}) { revision }`)),
		"resumeRollout":     none(admin+operator, plain(`resumeRollout(input: {id: "none"}) { revision }`)),
		"deployService":     within(`deployService(input: {command: ["x"], name: "NAME"}) { revision }`),
		"registerService":   alsoForNodes(within(`registerService(input: {name: "NAME"}) { revision }`)),
		"startService":      services(`startService(input: {id: %q}) { revision }`),
		"setMaintenance":    services(`setMaintenance(input: {serviceId: %q}) { revision }`),
		"endMaintenance":    maintenances(`endMaintenance(input: {id: %q}) { revision }`),
		"stopService":       services(`stopService(input: {id: %q}) { revision }`),
		"restartService":    services(`restartService(input: {id: %q}) { revision }`),
		"updateService":     alsoForNodes(updatingServices()),
		"removeService":     alsoForNodes(services(`removeService(input: {id: %q}) { revision }`)),
		"removeServices":    alsoForNodes(services(`removeServices(input: {ids: [%q]}) { revision }`)),
		"reportCheck": {
			open:    admin + operator + scopedOperator + registrar + node,
			own:     about(`reportCheck(input: {serviceId: %q, check: "own", status: OK}) { service { id } }`, "own service"),
			outside: about(`reportCheck(input: {serviceId: %q, check: "own", status: OK}) { service { id } }`, "foreign service"),
			hidden:  scopedOperator + registrar + node, says: "NOT_FOUND",
		},
		"register": registering(`register(input: %s) { revision }`, func(*accessCluster, string) {}),
		"deregister": registering(`deregister(input: %s) { revision }`, func(w *accessCluster, entry string) {
			w.must(admin, fmt.Sprintf(`mutation { register(input: %s) { revision } }`, entry))
		}),
		"createAccessKey": only(admin, each(`createAccessKey(input: {name: %q, role: VIEWER}) { revision }`, newName)),
		"grantAccessKey": only(admin, each(`grantAccessKey(input: {id: %q, add: "port=1"}) { revision }`, func(w *accessCluster) string {
			return idOf(w.keys[deployer])
		})),
		"revokeAccessKey":            only(admin, each(`revokeAccessKey(input: {id: %q}) { revision }`, newKey)),
		"rotateAccessKey":            only(admin, each(`rotateAccessKey(input: {id: %q}) { revision }`, newKey)),
		"verifyFeed":                 only(admin, plain(`verifyFeed(input: {}) { findings { subject } }`)),
		"rotateCertificateAuthority": only(admin, plain(`rotateCertificateAuthority(input: {}) { revision }`)),
		"removeServer": only(admin, each(`removeServer(input: {name: %q}) { revision }`, func(*accessCluster) string {
			return server.Defaults().Several.Name
		})),
		"createJoinToken": only(admin, plain(`createJoinToken(input: {}) { revision }`)),
		"revokeJoinToken": only(admin, each(`revokeJoinToken(input: {id: %q}) { revision }`, func(w *accessCluster) string {
			return idOf(w.must(admin, `mutation { createJoinToken(input: {}) { text } }`, "createJoinToken", "text"))
		})),
		"createSignIn": reading(plain(`createSignIn(input: {}) { path }`), nil, ""),
	}
}

// registerField is the field of registration.
func registerField(id, uid string) string {
	text := registration(id, uid)
	return strings.TrimSuffix(strings.TrimPrefix(text, "mutation {"), "}")
}

func subscriptions() map[string]rule {
	return map[string]rule{
		"healthChanges":       reading(plain(`healthChanges(filter: {nodeId: "a1"}) { type }`), plain(`healthChanges(filter: {nodeId: "b1"}) { type }`), "NOT_FOUND"),
		"nodeChanges":         reading(plain(`nodeChanges { type }`), nil, ""),
		"instanceChanges":     reading(plain(`instanceChanges(filter: {nodeId: "a1"}) { type }`), plain(`instanceChanges(filter: {nodeId: "b1"}) { type }`), "NOT_FOUND"),
		"appChanges":          reading(plain(`appChanges { type }`), nil, ""),
		"serviceChanges":      reading(plain(`serviceChanges(filter: {nodeId: "a1"}) { type }`), plain(`serviceChanges(filter: {nodeId: "b1"}) { type }`), "NOT_FOUND"),
		"registrationChanges": only(lookers, plain(`registrationChanges { type }`)),
		"operations":          reading(plain(`operations { operations { id } }`), nil, ""),
		"overview":            reading(plain(`overview { reset }`), nil, ""),
		"usageHistory":        reading(plain(`usageHistory(id: "a1") { step }`), plain(`usageHistory(id: "b1") { step }`), "NOT_FOUND"),
		"instanceLogs":        reading(about(`instanceLogs(id: %q) { text }`, "own instance"), about(`instanceLogs(id: %q) { text }`, "foreign instance"), "NOT_FOUND"),
		"jobChanges":          reading(plain(`jobChanges { type }`), nil, ""),
		"jobLogs":             none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`jobLogs(name: "none", run: 1) { place }`)),
		"appLogs":             none(admin+operator+scopedOperator+viewer+scopedViewer, plain(`appLogs(id: "none") { place }`)),
		"serviceLogs":         reading(about(`serviceLogs(id: %q) { text }`, "own service"), about(`serviceLogs(id: %q) { text }`, "foreign service"), "NOT_FOUND"),
		"projectMoveChanges":  reading(plain(`projectMoveChanges { type }`), nil, ""),
		"projectChanges":      reading(plain(`projectChanges { type }`), nil, ""),
		"secretChanges":       reading(plain(`secretChanges { type secret { name } }`), nil, ""),
		"hostChanges":         reading(plain(`hostChanges { type }`), nil, ""),
		"routes":              ofAgents(`routes(uid: %q, incarnation: 1) { more }`),
		"pathPlans":           pathPlansRule(),
		"directory":           ofAgents(`directory(uid: %q, incarnation: 1) { more }`),
		"agentRequests":       ofAgents(`agentRequests(uid: %q, incarnation: 1) { id }`),
	}
}
