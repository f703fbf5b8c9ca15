package stack_test

import (
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

// An app file returns what it lacks to the default. That must not silently drop what came from outside of the file.
func TestAppFile_KeepsDomainsFromFlagsAndAsksForVariablesFromEnvFiles(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("web", `
-- app.yaml --
name: web
image: stand-in
replicas: 0
env: {MODE: live}
-- plain.yaml --
name: web
image: stand-in
replicas: 0
-- live.env --
ADMIN_PASSWORD=correct-horse
`)
	c.muster(exit.OK, "deploy -f app.yaml --env-file live.env")
	c.muster(exit.OK, "deploy web --host shop.internal --env DEBUG=1")

	c.muster(exit.Conflict, "deploy -f app.yaml", "VARIABLE_UNSET:ADMIN_PASSWORD", "not DEBUG", "not correct-horse")

	c.muster(exit.OK, "deploy -f plain.yaml --env-file live.env")
	c.muster(exit.OK, "host list", "shop.internal")

	c.muster(exit.OK, "deploy -f plain.yaml --remove-env ADMIN_PASSWORD")
	c.muster(exit.OK, "deploy -f app.yaml")
}

// After a rollback, the app runs without the variable that the update has added, so its file may drop that variable.
func TestAppFile_AsksNothingAboutTheVariableOfARolledBackRelease(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("web", "")
	c.write("app.yaml", "{name: web, command: [serve], stableFor: 0s, drainFor: 0s}")
	c.write("live.env", "PASSWORD=a\n")
	c.write("next.env", "PASSWORD=a\nFEATURE=on\n")
	c.muster(exit.OK, "deploy -f app.yaml --env-file live.env --wait")
	c.muster(exit.OK, "deploy -f app.yaml --env-file next.env --wait")
	c.muster(exit.Conflict, "deploy -f app.yaml --env-file live.env", "VARIABLE_UNSET:FEATURE")

	c.muster(exit.OK, "app rollback web --wait")

	c.muster(exit.Conflict, "deploy -f app.yaml", "VARIABLE_UNSET:PASSWORD", "not FEATURE")
	c.muster(exit.OK, "deploy -f app.yaml --env-file live.env")
}

// muster job update changes one setting, and keeps all others, also those that no flag of that command names.
func TestJobUpdate_KeepsTheOtherSettings(t *testing.T) {
	c := newCluster(t, 1)
	const create = "job create tidy --image stand-in --retries 2 --env PASSWORD --volume rows:/rows:shared"
	c.muster(exit.OK, create)

	c.muster(exit.OK, "job update tidy --user-namespace")

	c.muster(exit.Conflict, create, "exists with other settings")
	c.muster(exit.OK, create+" --user-namespace")
}

// A script whose variable is not set passes an empty value. That must not count as the absence of the flag.
func TestEmptyFlag_DoesNotWidenARequest(t *testing.T) {
	c := newCluster(t, 0)

	c.muster(exit.Usage, "volume restore rows --as=", "--as", "it is empty")
	c.muster(exit.Usage, "volume restore rows --backup=", "--backup", "it is empty")
	c.muster(exit.Usage, "project move shop --to n0 --from=", "--from", "it is empty")
	c.muster(exit.Usage, "key create ci --role operator --node=", "an empty list would be no limit")
}
