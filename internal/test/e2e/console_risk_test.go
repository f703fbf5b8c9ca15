package e2e_test

import (
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// The console shows the risks for which the server has refused a request. It sends the request again only after the
// user has accepted them.
func TestConsole_Risks(t *testing.T) {
	site := &appSite{newHostServerFor(t, 1, "--default-registry", "none")}
	site.startLight()
	site.joined()
	console, b := withConsole(site), newBrowser(t)
	console.mustCLI("deploy", "db", "--volume", "rows:/data", "--", "sleep", "1d")
	// With the image of admin, front would count as having the same pages, and no consent would allow the removal.
	other := t.TempDir()
	command(t, "mkdir", other+"/usr")
	console.mustCLI("image", "import", "other", other)
	console.mustCLI("deploy", "front", "--image", "other", "--skip-image-check", "--replicas", "0",
		"--host", "a.internal,port=80", "--", "serve")
	console.mustCLI("deploy", "admin", "--replicas", "0", "--host", "a.internal/admin,port=80,allow-from=192.0.2.1",
		"--", "serve")
	b.do(chromedp.Navigate(console.link()))
	b.await(`document.querySelector("nav")`)

	b.run("a dialog with a form", func(t *testing.T) {
		scaleToTwo := func() {
			b.visit("apps/db")
			b.press("Scale")
			b.fill("Replicas", "2")
			b.press("Scale")
			b.shows("[role=alertdialog]", "Continue despite this risk?", "write to the same files", "To avoid that")
		}
		scaleToTwo()
		b.inspect("risk")
		b.press("Continue anyway") // without the tick
		b.press("Cancel")
		b.shows(".modal [role=alert]", "Nothing has changed")
		b.await(`document.querySelector("[name=replicas]").value === "2"`)
		b.press("Cancel")
		b.lacks(".modal")
		says(t, console.mustCLI("app", "show", "db", "-o", "json"), `"replicas": 1`)

		scaleToTwo()
		b.acceptRisk()
		b.lacks(".modal")
		says(t, console.mustCLI("app", "show", "db", "-o", "json"), `"replicas": 2`)
	})

	b.run("a mutation whose input has no field acknowledge", func(t *testing.T) {
		b.visit("jobs")
		b.press("Create job")
		b.fill("Name", "reports/export")
		b.fill("Image", "minimal")
		b.fill("Command", "true")
		evaluate[bool](b, `document.querySelector(".modal details").open = true`)
		b.press("Add a volume")
		b.fill("Volume", "rows")
		b.fill("Mounted at", "/data")
		b.press("Create")
		b.shows("[role=alertdialog]", "Continue despite this risk?")
		b.inspect("risk-of-job")
		b.acceptRisk("rows")
		b.lacks(".modal")
		says(t, console.mustCLI("job", "list"), "reports/export")
	})

	b.run("a button", func(*testing.T) {
		b.visit("apps/admin")
		b.press("More actions", "Remove admin", "Remove")
		b.acceptRisk("a.internal/admin loses its allowed networks")
		b.shows("main", "does not exist, or no longer")
	})

	b.run("a Compose file", func(t *testing.T) {
		const file = `name: shop
services: {db: {image: minimal, command: sleep 1d, scale: 2, volumes: ["rows:/data"]}}
volumes: {rows: {}}`
		b.visit("new-project")
		b.fill("Compose file", "")
		_, err := chromedp.Call(b.ctx, input.InsertText, input.InsertTextParams{Text: file})
		must(t, err)
		b.press("Show the plan")
		b.shows(".plan", "write to the same files")
		b.press("Deploy")
		b.acceptRisk("shop.rows")
		b.shows(".toast", "Deploying version 1 of shop")
	})
}
