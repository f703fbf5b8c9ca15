package e2e_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// settings has the values of a GraphQL answer by their paths, such as job.volumes.0.path.
type settings map[string]string

// editingDialog is a dialog of the console that edits an object.
type editingDialog struct {
	component string   // its name in the console's source
	page      string   // from which it opens
	buttons   []string // that open it
	object    string   // the query for all settings of the object
	theirs    string   // a mutation that changes another setting while the dialog is open
	field     string   // the label of the field that the user edits
	value     string
	want      settings // all that saving changes
}

const (
	editedInstance = `instance(id: "box") { cpuLimit memLimitMb nextSize { cpuLimit } restart stopGrace protected nesting
		labels volumes { name path } }`
	editedService = `service(id: "shop") { address port stableFor removeAfter labels requireReachable hasDefaultEntries
		registerWhenStable { cluster protocol } maintenance { reason since until }
		checks { name kind port path tls status body interval timeout tries pause failAfter passAfter headers { name value } } }`
	hostSettings = `{ name path port protocol stripPath redirectTo allowHttp users allowFrom headers redirects rateLimit
		rateBurst forwardAuth authHeaders sticky noCompression requestGrace pinned waived }`
	editedJob = `job(name: "report") { app image command user schedule timeZone timeLimit startWithin retries overlap cpuLimit
		memLimitMb userNamespace secrets secretEnv envNames volumes { name path readOnly shared subpath noCopy } }`
	reportJob = `name: "report", image: "minimal", command: ["echo", "a && b"], env: {TOKEN: "t"}, cpuLimit: 25,
		volumes: [{name: "out", path: "/out", shared: true, noCopy: true}]`
)

func editingDialogs() []editingDialog {
	return []editingDialog{
		{
			component: "InstanceSettings", page: "instances/i-1", buttons: []string{"Settings"},
			object: editedInstance,
			theirs: `updateInstance(input: {id: "box", protected: true, restart: ALWAYS})`,
			field:  "Memory in MiB", value: "96",
			want: settings{"instance.memLimitMb": "96"},
		},
		{
			component: "EditServiceDialog", page: "services/svc-1", buttons: []string{"Edit shop"},
			object: editedService,
			theirs: `updateService(input: {id: "shop", checks: [{name: "a", kind: HTTP, path: "/new"}, {name: "b", kind: TCP, tries: 2}]})`,
			field:  "Interval", value: "3s", // of the check a
			want: settings{"service.checks.0.interval": "3s", "service.checks.0.timeout": "3s"},
		},
		{
			component: "MaintenanceForm", page: "services/svc-1", buttons: []string{"Maintenance"},
			object: editedService,
			theirs: `setMaintenance(input: {serviceId: "shop", reason: "dsik", duration: "72h"})`,
			field:  "Reason", value: "disk",
			want: settings{"service.maintenance.reason": "disk"},
		},
		{
			component: "HostDialog", page: "hosts", buttons: []string{"Edit a.internal"},
			object: `host(id: "a.internal") ` + hostSettings,
			theirs: `deployApp(input: {name: "web", hosts: [{host: "a.internal", logins: ["ann", "eve:e"], sticky: true}]})`,
			field:  "Rate limit", value: "100/1m",
			want: settings{"host.rateLimit": "100/1m"},
		},
		{
			component: "ConsoleHostDialog", page: "hosts", buttons: []string{"Domain of the console"},
			object: `hosts { nodes ` + hostSettings + ` }`,
			theirs: `setConsoleHost(input: {name: "ops.internal", allowFrom: ["192.0.2.1"]})`,
			field:  "Domain", value: "ops2.internal",
			want: settings{"hosts.nodes.2.name": "ops2.internal"},
		},
		{
			component: "JobDialog", page: "jobs/report", buttons: []string{"Edit report"},
			object: editedJob,
			theirs: `createJob(input: {job: {` + reportJob + `, retries: 2}, replace: true})`,
			field:  "Schedule", value: "0 0 1 1 *",
			want: settings{"job.schedule": "0 0 1 1 *"},
		},
		{
			component: "AlertTargetDialog", page: "alerts", buttons: []string{"Edit hook"},
			object: `alerting { targets { name service after heartbeatEvery } }`,
			theirs: `addAlertTarget(input: {name: "hook", url: "http://127.0.0.1:1/a", after: "2h", replace: true})`,
			field:  "URL", value: "http://127.0.0.1:1/b",
			want: settings{}, // no query returns the URL
		},
		{
			component: "FollowDialog", page: "projects/blog?tab=updates", buttons: []string{"Change the schedule"},
			object: `projectFollowing(name: "blog") { schedule timeZone apply }`,
			theirs: `followProject(input: {name: "blog", schedule: "0 4 1 1 *", timeZone: "Asia/Tokyo", apply: true})`,
			field:  "Schedule", value: "0 5 1 1 *",
			want: settings{"projectFollowing.schedule": "0 5 1 1 *"},
		},
		{
			component: "NodeLabelsDialog", page: "nodes/light1", buttons: []string{"Labels"},
			object: `node(id: "light1") { labels }`,
			theirs: `labelNode(input: {id: "light1", set: {zone: "b"}})`,
			field:  "Value of the label", value: "8",
			want: settings{"node.labels.rack": "8"},
		},
		{
			component: "MountsDialog", page: "instances/i-1", buttons: []string{"More actions", "Volumes"},
			object: editedInstance,
			theirs: `updateInstance(input: {id: "box", volumes: [{name: "data", path: "/srv"}]})`,
			want:   settings{},
		},
	}
}

// savesOneValue lists the dialogs that save something, but show no stored setting that they could send back.
var savesOneValue = map[string]string{
	"GrantsDialog":   "sends the grants to add and those to remove",
	"ScheduleDialog": "has only the interval of backups",
	"SecretDialog":   "has only the new value",
	"SetDialog":      "has only the variables to set",
	"TargetDialog":   "has only the new destination of backups",
}

// A new dialog with a button Save needs a row in editingDialogs.
func TestConsole_EveryEditingDialogIsTested(t *testing.T) {
	want := slices.Collect(maps.Keys(savesOneValue))
	for _, dialog := range editingDialogs() {
		want = append(want, dialog.component)
	}
	var found []string
	function, source := regexp.MustCompile(`(?ms)^(?:export )?function (\w+)\(.*?^}$`), os.DirFS("../../../server/console/ui/console")
	must(t, fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".tsx") {
			return err
		}
		text, err := fs.ReadFile(source, path)
		for _, match := range function.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(match[0], `"Save"`) || strings.Contains(match[0], `'Save'`) {
				found = append(found, match[1])
			}
		}
		return err
	}))
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(found))); diff != "" {
		t.Errorf("the dialogs (-tested +in the console):\n%s", diff)
	}
}

// editPages is a cluster with one object of each kind, and a browser that is signed in to it.
type editPages struct {
	*consoleSite
	b *tab
}

// A dialog changes only what the user has changed, also if somebody else changes the object while the dialog is open.
func TestConsole_Edits(t *testing.T) {
	c := newEditPages(t)
	c.mustCLI("instance", "launch", "--name", "box", "--type", "NANO", "--wait", "--", "sh", "-c", waits)
	c.mustCLI("instance", "stop", "box", "--wait")
	c.mutate(`registerService(input: {name: "shop", address: "127.0.0.1", port: 1,
		checks: [{name: "a", kind: HTTP, path: "/old"}, {name: "b", kind: TCP}]})`)
	c.mutate(`setMaintenance(input: {serviceId: "shop", reason: "dsik", duration: "48h"})`)
	c.mutate(`deployApp(input: {name: "web", replicas: 0, command: ["sleep", "1d"], port: 80,
		hosts: [{host: "a.internal", logins: ["ann:a"]}, {host: "gone.internal", logins: ["ann:a"]}]})`)
	c.mutate(`setConsoleHost(input: {name: "ops.internal"})`)
	c.mutate(`labelNode(input: {id: "light1", set: {rack: "7"}})`)
	c.mutate(`createJob(input: {job: {` + reportJob + `}})`)
	c.mutate(`addAlertTarget(input: {name: "hook", url: "http://127.0.0.1:1/a", after: "1h"})`)
	registry := resourcePages{consoleSite: c.consoleSite}.startRegistry() // only an image with a tag can be followed
	c.mutate(`loginRegistry(input: {host: "` + registry + `", username: "deploy", password: "` + harbourPassword + `"})`)
	c.mustCLI("image", "pull", registry+"/tool:1")
	c.mutate(`applyProject(input: {name: "blog", apps: [{app: {name: "page", replicas: 0, image: "` + registry + `/tool:1",
		skipImageCheck: true}}]})`)
	c.mutate(`followProject(input: {name: "blog", schedule: "0 4 1 1 *"})`)

	for _, dialog := range editingDialogs() {
		c.step(dialog.component, c.b, func(t *testing.T) {
			c.open(dialog.page)
			c.b.press(dialog.buttons...)
			c.b.shows(".modal", "Save")
			c.b.inspect("edit-" + dialog.component)
			opened := c.read(dialog.object)
			c.mutate(dialog.theirs)
			before := c.read(dialog.object)
			if maps.Equal(opened, before) {
				t.Fatal("the other change has no effect, so the test proves nothing")
			}

			if dialog.field != "" {
				c.b.fill(dialog.field, dialog.value)
			}
			c.b.press("Save")
			c.b.await(`!document.querySelector(".modal button.primary")`)

			maps.Copy(before, dialog.want)
			c.wantSettings(dialog.object, before)
		})
	}
	c.step("the same field", c.b, c.editTheSameField)
	c.step("a change just before the request", c.b, c.loseARace)
	c.step("a shorter interval", c.b, c.shortenTheInterval)
	c.step("logins", c.b, c.editLogins)
	c.step("a removed domain", c.b, c.editARemovedDomain)
	c.step("a bypass", c.b, c.addABypass)
	c.step("a stopped app", c.b, c.removeTheDomainOfAStoppedApp)
	c.step("commands", c.b, c.typeCommands)
	c.step("the command of a launch", c.b, c.launchAScript)
	c.mustCLI("instance", "update", "box", "--protected=false") // so that the clean-up can terminate it
}

// open shows a page with its present data, and without a dialog that an earlier step has left open.
func (c editPages) open(page string) {
	c.t.Helper()
	c.b.visit("secrets")
	c.b.visit(page)
}

func (c editPages) mutate(field string) {
	c.t.Helper()
	var answer any
	c.ask(&answer, "mutation { "+field+" { revision } }", nil)
}

func (c editPages) read(object string) settings {
	c.t.Helper()
	var answer any
	c.ask(&answer, "{ "+object+" }", nil)
	all := settings{}
	var add func(path string, value any)
	add = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, member := range value {
				add(path+"."+name, member)
			}
		case []any:
			for index, element := range value {
				add(fmt.Sprint(path, ".", index), element)
			}
		default:
			all[path[1:]] = fmt.Sprint(value)
		}
	}
	add("", answer)
	return all
}

func (c editPages) wantSettings(object string, want settings) {
	c.t.Helper()
	if diff := cmp.Diff(want, c.read(object)); diff != "" {
		c.t.Errorf("the settings (-want +got):\n%s", diff)
	}
}

func (c editPages) save() {
	c.t.Helper()
	c.b.press("Save")
	c.b.lacks(".modal")
}

func (c editPages) editTheSameField(*testing.T) {
	const size = `instance(id: "box") { cpuLimit memLimitMb }`
	c.open("instances/i-1")
	c.b.press("Settings")
	c.b.fill("Memory in MiB", "100")
	c.mutate(`updateInstance(input: {id: "box", memLimitMb: 200, cpuLimit: 30})`)

	c.b.press("Save")

	c.b.shows(".modal [role=alert]", "“Memory in MiB” to 200")
	c.b.await(`["cpuLimit", "memLimitMb"].map(name => document.getElementsByName(name)[0].value).join() === "0.3,100"`)
	c.b.inspect("edit-conflict")
	c.wantSettings(size, settings{"instance.cpuLimit": "30", "instance.memLimitMb": "200"})
	c.save()
	c.wantSettings(size, settings{"instance.cpuLimit": "30", "instance.memLimitMb": "100"})
}

// loseARace holds the dialog's request back until somebody else has changed the job. The request has all settings of the
// job, so only the server's refusal keeps it from undoing that change.
func (c editPages) loseARace(*testing.T) {
	c.open("jobs/report")
	c.b.press("Edit report")
	c.b.fill("Schedule", "0 0 2 1 *")
	c.b.holdNextRequest("createJob")
	c.b.press("Save")
	c.b.await(`window.release`)
	c.mutate(`createJob(input: {job: {` + reportJob + `, schedule: "0 0 1 1 *", retries: 5}, replace: true})`)

	evaluate[bool](c.b, `release(), true`)

	c.b.lacks(".modal")
	c.wantSettings(`job(name: "report") { schedule retries }`, settings{"job.schedule": "0 0 2 1 *", "job.retries": "5"})
}

func (c editPages) shortenTheInterval(t *testing.T) {
	c.open("services/svc-1")
	c.b.press("Edit shop")
	c.b.fill("Interval", "2s")
	c.save()
	says(t, c.read(editedService)["service.checks.0.timeout"], "2s")
}

func (c editPages) editLogins(*testing.T) {
	const users = `host(id: "gone.internal") { users }`
	addLogin := func(row int, user string) {
		c.b.press("Add a login")
		c.b.paste(fmt.Sprint("logins.", row, ".user"), user, fmt.Sprint("logins.", row, ".password"), "a-password")
	}
	c.open("hosts")
	c.b.press("Edit gone.internal")
	addLogin(1, "bob")
	c.save()
	c.wantSettings(users, settings{"host.users.0": "ann", "host.users.1": "bob"})

	// If the user removes one login and somebody else the other, the domain must not become public.
	c.open("hosts")
	c.b.press("Edit gone.internal", "Remove ann")
	c.mutate(`deployApp(input: {name: "web", hosts: [{host: "gone.internal", logins: ["ann"]}]})`)
	c.b.press("Save")
	c.b.shows(".modal [role=alert]", "“Logins” to ann")
	c.wantSettings(users, settings{"host.users.0": "ann"})

	c.b.press("Remove bob")
	addLogin(0, "carl")
	c.save()
	c.wantSettings(users, settings{"host.users.0": "carl"})
}

func (c editPages) editARemovedDomain(*testing.T) {
	c.open("hosts")
	c.b.press("Edit gone.internal")
	c.b.fill("Rate limit", "100/1m")
	c.mutate(`deployApp(input: {name: "web", removeHosts: ["gone.internal"]})`)

	c.b.press("Save")

	c.b.shows(".modal [role=alert]", "no longer exists")
	c.b.press("Cancel")
	c.wantSettings(`host(id: "gone.internal") { name }`, settings{"host": "<nil>"})
}

func (c editPages) addABypass(*testing.T) {
	c.open("hosts")
	c.b.press("Add domain")
	c.b.fill("Domain", "b.internal")
	c.b.choose("App or instance", "web")
	c.b.fill("Allowed networks", "192.0.2.0/24")
	c.b.inspect("add-domain")
	c.b.press("Add")
	c.b.shows(".modal", "b.internal serves pages of a.internal without its logins")
	c.b.press("Close")
}

func (c editPages) removeTheDomainOfAStoppedApp(*testing.T) {
	c.open("hosts")
	c.mustCLI("app", "stop", "web", "--wait")

	c.b.press("Remove b.internal", "Remove")

	c.b.lacks(".modal")
	c.wantSettings(`app(id: "web") { desired hosts { name } }`, settings{"app.desired": "STOPPED", "app.hosts.0.name": "a.internal"})
}

func (c editPages) typeCommands(t *testing.T) {
	for typed, want := range map[string][]string{
		"echo a && false":   {"/bin/sh", "-c", "echo a && false"},
		"echo a\nfalse":     {"/bin/sh", "-c", "echo a\nfalse"},
		`echo "$HOME"`:      {"/bin/sh", "-c", `echo "$HOME"`},
		"MODE=full env":     {"/bin/sh", "-c", "MODE=full env"},
		"ls ~":              {"/bin/sh", "-c", "ls ~"},
		"ls a?":             {"/bin/sh", "-c", "ls a?"},
		"true # don't":      {"/bin/sh", "-c", "true # don't"},
		"env MODE=größe":    {"env", "MODE=größe"},
		`echo 'a && $b' \;`: {"echo", "a && $b", ";"},
	} {
		c.open("jobs/report")
		c.b.press("Edit report")
		c.b.paste("command", typed)
		c.save()
		var got struct{ Job struct{ Command []string } }
		c.ask(&got, `{ job(name: "report") { command } }`, nil)
		if !slices.Equal(got.Job.Command, want) {
			t.Errorf("the command %q is stored as %q, want %q", typed, got.Job.Command, want)
		}
	}
}

func (c editPages) launchAScript(t *testing.T) {
	c.open("hosts")
	c.b.search("launch", "Launch an instance")
	c.b.fill("Command", "echo a && exit 3")
	c.b.press("Launch")
	c.b.shows(state("Failed"))
	says(t, c.mustCLI("instance", "list", "-o", "json"), `"exitCode": 3`)
}
