package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

const readsVariables = `services:
  web:
    image: minimal
    command: serve
    env_file: .env
    environment: {URL: "db://${USER_NAME:-shop}:${KEY}@db", FIXED: own}
    x-muster: {stable_for: 0s, drain_for: 0s}
  worker:
    image: minimal
    command: serve
    environment: ["DEBUG=${DEBUG:-0}", PASSED, "BOTH=${LOCAL}-${LATER:-}"]
    x-muster: {stable_for: 0s, drain_for: 0s}
  db: {image: minimal, command: serve, secrets: [token], x-muster: {stable_for: 0s, drain_for: 0s}}
secrets: {token: {environment: TOKEN}}
`

// TestVariables_ApplyAsTheNextUpWould takes muster up as the oracle: after each change it must find nothing to do.
func TestVariables_ApplyAsTheNextUpWould(t *testing.T) {
	c := newCluster(t, 1)
	c.env["LOCAL"] = "here"
	c.enter("shop", readsVariables)
	c.sh("git init -q; " + commit + "one; git clone -q . ../ci/shop")
	c.muster(exit.OK, "project env set shop KEY=one TOKEN=one")
	c.muster(exit.OK, "up"+wait)
	t.Chdir("../ci/shop")
	for _, step := range []struct{ change, replaced string }{
		{"set shop KEY=two", "web"},
		{"set shop NEW=1 FIXED=other", "web"},
		{"set shop DEBUG=1 PASSED=1", "web and worker"},
		{"set shop USER_NAME=", "web"},
		{"set shop TOKEN=two", "db and web"},
		{"unset shop NEW DEBUG PASSED", "web and worker"},
	} {
		c.muster(exit.OK, "project env "+step.change+" --apply", ": "+step.replaced+" to replace", "is RUNNING")
		c.muster(exit.OK, "project env list", "not PENDING")
		c.muster(exit.OK, "up", "no changes")
	}
	c.muster(exit.OK, "project env set shop --apply", "no running app")
	c.muster(exit.OK, "project history", "(clean) one")

	c.muster(exit.Conflict, "project env set shop LATER=1 --apply", "reads LATER together with LOCAL")
	c.muster(exit.OK, "project env unset shop LATER KEY")
	c.muster(exit.Conflict, "project env set shop --apply", "VARIABLE_UNSET:KEY")
	c.muster(exit.OK, "up"+wait, "- env.KEY", "not warning: environment variables")
	c.muster(exit.Conflict, "project env unset shop TOKEN --apply", "TOKEN is required")
}

// Whoever removes a variable with --apply has said that its readers are to lose the value.
func TestVariables_UnsetWithApplyNeedsNoFurtherConsent(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", readsVariables)
	c.muster(exit.OK, "project env set shop KEY=one TOKEN=one")
	c.muster(exit.OK, "up"+wait)

	c.muster(exit.OK, "project env unset shop KEY --apply", "removed KEY", ": web to replace", "not warning")
}

func TestVariables_ReachAnAppThatWasStopped(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", readsVariables)
	c.muster(exit.OK, "project env set shop KEY=one TOKEN=one")
	c.muster(exit.OK, "up"+wait)
	c.muster(exit.OK, "app stop shop/db"+wait)
	c.muster(exit.OK, "app stop shop/worker"+wait)
	c.muster(exit.OK, "project env set shop TOKEN=two PASSED=1 --apply", "stopped apps keep their values")
	c.muster(exit.OK, "project env list", "TOKEN PENDING")
	c.muster(exit.OK, "app start shop/db"+wait)
	c.muster(exit.OK, "app start shop/worker"+wait)
	c.muster(exit.OK, "project env set shop --apply", ": db and worker to replace")
	c.muster(exit.OK, "project env list", "not PENDING")
	c.muster(exit.OK, "up", "no changes")
}
