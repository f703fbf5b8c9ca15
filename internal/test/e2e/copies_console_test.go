package e2e_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// diaryFile needs a command of its one-shot.
const diaryFile = `name: diary
services:
  migrate:
    image: ` + diaryImage + `
    command: [sh, -c, '%s']
    volumes: ['data:/data']
  web:
    image: ` + diaryImage + `
    command: busybox httpd -f -p 8080 -h /data
    stop_signal: SIGKILL
    volumes: ['data:/data']
    depends_on: {migrate: {condition: service_completed_successfully}}
    x-muster: {rehearsal_check: [busybox, test, -s, /data/entries]}
volumes: {data: {}}
`

const diaryImage = "127.0.0.1:5000/diary:1"

// diaryUser updates a project whose image comes from a real registry.
type diaryUser struct{ projectUser }

// TestCopies_Console copies a project, rehearses, follows a tag and takes that update back, by keyboard.
func TestCopies_Console(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	site := &appSite{newHostServerFor(t, 1, "--default-registry", "none")}
	site.startLight()
	site.joined()
	u := diaryUser{projectUser{tab: newBrowser(t), console: withConsole(site)}}
	u.do(chromedp.Navigate(u.console.link()))

	u.deployDiary()
	u.makeCopy()
	u.rehearseBadFile()
	u.followTag()
	u.undoUpdate()
}

// pushDiary moves the tag to an image whose migration writes its version to the volume.
func (u diaryUser) pushDiary(version string) {
	busybox, err := os.ReadFile("/bin/busybox")
	must(u.t, err)
	layout, _ := ocitest.Layout(u.t, ocitest.Image{Layers: [][]byte{
		ocitest.Layer(u.t, ocitest.File("bin/busybox", string(busybox)), ocitest.Symlink("bin/sh", "busybox")),
		ocitest.Layer(u.t, ocitest.File("version", version), ocitest.File("migrate", "echo "+version+" >/data/schema")),
	}})
	until(u.t, "the registry takes the image", func() bool {
		return u.console.beside("skopeo", "copy", "--dest-tls-verify=false", "--dest-creds", "deploy:"+harbourPassword,
			"oci:"+layout, "docker://"+diaryImage).Run() == nil
	})
}

// has compares the version of the image, that of the data, and the entries.
func (u diaryUser) has(app model.AppID, want string) {
	u.t.Helper()
	got := u.console.in(app, "busybox cat /version; echo; busybox cat /data/schema /data/entries")
	if got = strings.Join(strings.Fields(got), " "); got != want {
		u.t.Fatalf("%s has %q, want %q", app, got, want)
	}
}

func (u diaryUser) deployDiary() {
	address := resourcePages{consoleSite: u.console}.startRegistry()
	u.pushDiary("v1")
	u.console.ask(new(any), `mutation($host: String!, $password: String!) {
		loginRegistry(input: {host: $host, username: "deploy", password: $password}) { revision }
	}`, map[string]any{"host": address, "password": harbourPassword})
	u.press("Paste a Compose file")
	u.paste("Compose file", fmt.Sprintf(diaryFile, ". /migrate"))
	u.press("Show the plan", "Deploy")
	u.shows(".title", "Running")
	u.console.in("diary/web", "echo ada >/data/entries")
	u.section("Updates")
	u.inspect("updates-empty")
	u.press("Schedule updates", "Save")
	u.shows(".modal .error", "backup setup")
	u.press("Cancel")
	u.section("Data")
	u.press("Set up backups")
	u.fill("Directory", u.t.TempDir())
	u.press("Save")
	u.shows(".modal", "No backup is running")
	u.press("I have stored it")
	u.focus("Restore diary.data")
}

func (u diaryUser) makeCopy() {
	u.section("Copies")
	u.press("Make a copy")
	u.fill("Name of the copy", "diary")
	u.press("Show the plan")
	u.shows(".modal .error", "iary")
	u.fill("Name of the copy", "try")
	u.press("Show the plan")
	u.shows(".modal .facts", "diary.data")
	u.inspect("copy-plan")
	u.press("Make the copy")
	u.shows("main", "Isolated copy of diary")
	u.shows(".title", "Running")
	u.has("try/web", "v1 v1 ada")
	u.inspect("copy")
	for _, page := range []string{"", "apps", "projects"} {
		u.visit(page)
		u.shows("main", "Copy of diary")
		u.shoot("copy-in-" + page)
	}
	u.visit("projects/diary")
	u.section("Copies")
	u.inspect("copies")
	u.confirm("Remove try", "diary and its backups stay", "Remove")
	u.shows("main", "It has no copies")
}

func (u diaryUser) rehearseBadFile() {
	u.press("Edit and deploy")
	u.paste("Compose file", fmt.Sprintf(diaryFile, `busybox rm -f /data/entries; echo "dropped <img src=x>"`))
	u.press("Show the plan")
	u.shows(".plan", "Backed up first")
	u.shoot("rehearsal-plan")
	u.press("Rehearse first")
	u.inspect("rehearsal-dialog")
	u.press("Rehearse")
	u.shows(".project-steps", "Done")
	u.shoot("rehearsal-running")
	u.shows(".title", "Failed")
	u.shows(`tr[data-id^="web COMMAND"]`, "Failed")
	u.showsAsText(".project-log", "dropped ")
	u.focus("Edit and deploy")
	u.inspect("rehearsal")
	u.has("diary/web", "v1 v1 ada")
	u.press("Edit and deploy", "Discard edits")
}

func (u diaryUser) followTag() {
	u.visit("projects/diary")
	u.section("Updates")
	u.press("Schedule updates")
	u.inspect("follow-dialog")
	u.fill("Schedule", "@every 10s")
	u.press("Save")
	u.shows("[aria-label=tags]", diaryImage, "Up to date")
	u.pushDiary("v2")
	u.shows("[aria-label=updates]", "Rehearsal 2", "Passed")
	u.inspect("updates")
	u.t.Log(u.console.prints("--now --apply", "project", "follow", "diary"))
	u.confirm("Stop updates", "The schedule is removed", "Stop updates")
	u.has("diary/web", "v1 v1 ada")
	u.confirm("Apply the update", "deployed if they pass", "Apply")
	u.shows("[aria-label=updates]", "Rehearsal 3", "Version 2", "Applied")
	u.has("diary/web", "v2 v2 ada")
	u.press("Edit and deploy", "Show the plan")
	u.shows(".plan", "No changes", "was updated automatically with the tag")
}

func (u diaryUser) undoUpdate() {
	u.console.in("diary/web", "echo bob >>/data/entries")
	u.visit("projects/diary")
	u.section("Versions")
	u.press("Roll back to version 1")
	u.focus("Also return to the data from before the update")
	u.do(chromedp.KeyEvent(" "))
	u.shows(".modal", "is set aside", "diary.data")
	u.inspect("undo-plan")
	u.press("Roll back with data")
	u.shows("main", "is kept in diary.")
	u.shows(".title", "Version 3", "Running")
	u.has("diary/web", "v1 v1 ada")
	u.t.Log(u.console.prints("not tried again", "project", "follow", "diary", "--now", "--apply"))
	u.section("Updates")
	u.shows("main", "Not tried again", "Rolled back")
	u.inspect("undo")
}
