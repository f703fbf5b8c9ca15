package checkout

import (
	"os"
	"regexp"
	"testing"
)

// ReadmeStory returns the README's section "Launch, register, watch", from its first GraphQL operation on.
func ReadmeStory(t *testing.T) string {
	readme, err := os.ReadFile("../../../README.md")
	mustSucceed(t, err)
	story := regexp.MustCompile("(?s)```graphql\n.*?\n## ").FindString(string(readme))
	wantText(t, story, "reportCheck")
	return story
}

// RepeatStoryAfterRestart ends `make run`, starts it again, and runs the tabs on what the README's story has left.
func (c *Checkout) RepeatStoryAfterRestart() {
	c.interrupt()
	clear(c.terminals)
	c.Run("make run")
	p := c.Playground()
	c.events, _ = p.watch("")
	c.events.Await("SYNCED")
	wantText(c.t, p.run("launch", "Launch"), `"status":"RUNNING"`)
	p.run("register", "Register")
	p.run("report", "Report")
	p.awaitFeed("play-api", true)
	p.run("report", "ReportCritical")
}

// EndStory checks what the README's story has left, and removes it.
func (c *Checkout) EndStory() {
	p := c.Playground()
	p.awaitFeed("play-api", false)
	wantText(c.t, c.post(`{ service(id: "play-api") { node { instances { edges { node {
		services(first: 2) { edges { node { name instance { name node { status } } } } } } } } } } }`),
		`{"name":"play-api","instance":{"name":"play-box","node":{"status":"HEALTHY"}}}`)
	// A program may report before the agent has heard of its service.
	c.post(`mutation {
		registerService(input: {instanceId: "play-box", name: "eager", checks: [{name: "a", kind: TTL}]}) { revision }
		reportCheck(input: {serviceId: "eager", check: "a", status: OK}) { service { id } } }`)
	p.run("launch", "Terminate")
	c.events.Await(`"name":"play-box"`, `"status":"TERMINATED"`)
}
