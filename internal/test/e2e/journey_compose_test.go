package e2e_test

import "strings"

// tryComposeFile deploys the example from the laptop, and finds its data again after down and up.
func (j *journey) tryComposeFile() {
	const file = "--file=../../../examples/counter/compose.yaml"
	state := j.t.TempDir()
	j.muster("image", "build-minimal", "--state-dir", state)
	j.muster("image", "import", "minimal", state+"/images/minimal")
	visit := func() string {
		return j.muster("exec", "counter/page", "--", "wget", "-q", "-O", "-", "http://127.0.0.1:8080/")
	}
	says(j.t, j.muster("up", file, "--wait"), "2 to create", "after store", "address of page: http://counter.localhost")
	says(j.t, visit(), "Welcome, visitor 1")
	says(j.t, j.muster("up", file), "no changes")
	until(j.t, "the project's log has both services", func() bool {
		log := j.muster("logs", "--project", "counter")
		return strings.Contains(log, "page-1 | ") && strings.Contains(log, "store-1 | ")
	})
	says(j.t, j.muster("down", file), "counter.visits  is kept")
	j.muster("up", file, "--wait")
	says(j.t, visit(), "Welcome, visitor 2")
	says(j.t, j.muster("down", file, "--volumes"), "counter.visits  is deleted")
}
