package e2e_test

import (
	"testing"

	"github.com/chromedp/chromedp"
)

func TestConsole_ProjectHasTheVolumesOfItsJobs(t *testing.T) {
	site := &appSite{newHostServerFor(t, 1, "--default-registry", "none")}
	console, browser := withConsole(site), newBrowser(t)
	var created any
	console.ask(&created, `mutation {
		createVolume(input: {name: "reports"}) { revision }
		createJob(input: {job: {name: "nightly", project: "shop", image: "minimal", command: ["true"],
			volumes: [{name: "reports", path: "/out"}]}}) { revision }
	}`, nil)
	browser.do(chromedp.Navigate(console.link()))
	browser.await(`document.querySelector("nav")`)
	browser.visit("projects/shop")
	browser.section("Data")
	browser.shows("main", "reports")
}
