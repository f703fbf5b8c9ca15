package stack_test

import (
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// On a simulated node, the migration never ends.
const withMigration = `x-base: &base
  image: stand-in
  healthcheck: {disable: true}
  x-muster: {stable_for: 0s, drain_for: 0s}
services:
  web: {<<: *base, environment: {V: "${V:-1}"}}
-- migrate.yaml --
services:
  migrate: {image: stand-in, healthcheck: {disable: true}}
  web:
    depends_on: {migrate: {condition: service_completed_successfully}}
`

func TestComposeUp_LetsTheServerStopWritersAndAsksBeforeAnInterruption(t *testing.T) {
	const files = "-f compose.yaml -f migrate.yaml"
	c := newCluster(t, 1)
	c.enter("shop", withMigration)
	c.muster(0, "compose up -d")
	c.env["V"] = "2"
	c.muster(0, "compose "+files+" up --check", "nothing refused")
	c.muster(0, "up "+files+" --plan", "not stops before")
	c.muster(0, "compose "+files+" up --plan", "it stops before migrate")
	c.muster(1, "compose "+files+" up -d --wait-timeout 1", "the server continues")
	c.until(func() bool { return strings.Contains(c.muster(0, "app show shop/migrate"), "its command runs") })
	c.muster(0, "compose -p shop ps --services", "migrate", "not web")

	for _, line := range []string{"project rollback shop", "down --yes", "app stop shop/migrate"} {
		c.muster(4, line, "--acknowledge MIGRATION_INTERRUPTED")
	}
	c.muster(1, "compose -p shop stop", "--acknowledge MIGRATION_INTERRUPTED")
	c.muster(2, "project rollback shop --acknowledge YES", "is not the code of a confirmation")
	c.muster(2, "project rollback shop --to undo-1", "needs --with-data")
	c.muster(4, "project rollback shop --with-data --to undo-1", "has no backup")
	const interrupt = "with muster project rollback shop --acknowledge MIGRATION_INTERRUPTED"
	c.muster(4, "operations rollout:shop/web --cancel", interrupt)
	id := regexp.MustCompile(`migration:\S+`).FindString(c.muster(0, "operations"))
	c.muster(4, "operations "+id+" --cancel", interrupt)
	c.muster(0, "project rollback shop --plan", "the migration migrate has begun and not completed")
	c.onTerminal(4, "project rollback shop", "n\n", "half-migrated", "Interrupt it now?")
	c.onTerminal(0, "app stop shop/migrate", "y\n", "Interrupt it now?")
	c.muster(0, "project rollback shop --acknowledge migration-interrupted --wait")
	c.muster(0, "compose -p shop ps --services", "web", "not migrate")
}

func TestUp_ShowsTheTagsOfAnImageThatAVariableNames(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", "services:\n  web: {image: '${IMAGE}', command: serve, scale: 0}\n")
	c.env["IMAGE"] = "minimal"
	c.muster(0, "up")
	c.env["IMAGE"] = "stand-in"
	c.muster(0, "up --plan", "~ image: minimal -> stand-in")
}

func TestUp_BuildsForThePlatformOfTheNodes(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  web: {build: .}
  arm: {build: ., platform: linux/arm/v7}
-- Dockerfile --
FROM scratch
`)
	tools := t.TempDir()
	check(t, os.WriteFile(tools+"/docker", []byte("#!/bin/sh\necho \"for $DOCKER_DEFAULT_PLATFORM: $*\"; exit 1\n"), 0o755))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	t.Setenv("DOCKER_DEFAULT_PLATFORM", "linux/s390x")
	c.muster(2, "up web --builder docker", "for linux/"+runtime.GOARCH+": build", "not s390x")
	c.muster(2, "image build . --builder docker", "for linux/"+runtime.GOARCH+": build")
	c.muster(2, "up arm --builder docker", "--platform=linux/arm/v7")
}
