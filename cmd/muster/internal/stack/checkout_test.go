package stack_test

import (
	"os/exec"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/tier"
)

const wait = " --wait --wait-timeout 1m"

const repository = `services:
  db:
    image: minimal
    command: serve
    environment: {KEY: "${KEY:-development}", PASSED: }
    env_file: [tracked.env, {path: extra.env, required: false}]
    volumes: ["./db.conf:/db.conf:ro", "./conf.d:/conf.d"]
    x-muster: {stable_for: 0s, drain_for: 0s}
-- db.conf --
a
-- conf.d/a.conf --
a
-- tracked.env --
LEVEL=1
-- .gitignore --
.env
extra.env
-- .env --
KEY=hush-hush
PASSED=1
-- extra.env --
EXTRA=1
`

func (c *cluster) sh(script string) {
	c.t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		c.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func TestUp_FromASecondCheckout(t *testing.T) {
	tier.Require(t, tier.Full, tier.ContainerRoot, "git")
	c := newCluster(t, 1)
	c.enter("shop", repository)
	c.sh(`git init; git add .; git -c user.name=u -c user.email=u@shop.test commit -m one
		umask 077; git clone . ../ci/shop; [ $(id -u) != 0 ] || chown -R 70 ../ci`)
	c.muster(exit.OK, "up"+wait)
	t.Chdir("../ci/shop")
	c.muster(exit.Conflict, "up --yes", "needs --acknowledge VARIABLE_UNSET:", "EXTRA, KEY, PASSED")
	c.write("extra.env", "EXTRA=1")
	c.write(".env", "KEY=\nPASSED=2")
	c.muster(exit.Conflict, "up --yes", "VARIABLE_UNSET:KEY,VARIABLE_CHANGED", "none here: KEY to avoid", "development: PASSED")
	c.sh("cp ../../shop/.env .")
	c.muster(exit.OK, "up", "no changes")
	c.muster(exit.OK, "up", "no changes")

	c.sh("chmod 640 db.conf; echo LEVEL=2 >tracked.env")
	c.muster(exit.OK, "up"+wait, "~ mounted files", "~ env.LEVEL")
	c.env["PASSED"] = "from the environment"
	c.muster(exit.OK, "up"+wait, "~ env.PASSED")
	c.sh("rm .env")
	c.muster(exit.Usage, "up --acknowledge ALL", "VARIABLE_UNSET")
	c.muster(exit.OK, "up --acknowledge variable-unset"+wait, "~ env.KEY")
	c.muster(exit.OK, "up", "no changes")
	c.muster(exit.OK, "project rollback shop"+wait)
	c.muster(exit.Conflict, "up", "none here: KEY")
	c.muster(exit.OK, "app restart shop/db", "muster up")

	c.sh("mkdir shop; cp -r compose.yaml *.env db.conf conf.d shop")
	t.Chdir("shop")
	c.muster(exit.Conflict, "up", "TAKE_OVER")
}

func TestUp_AfterTheRepositoryGetsARemote(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", repository)
	c.sh("git init; git add .; git -c user.name=u -c user.email=u@shop.test commit -m one")
	c.muster(exit.OK, "up"+wait)
	c.sh("git remote add origin git@forge.test:shop; mkdir ../ci; cp -a . ../ci/shop")
	c.muster(exit.OK, "up", "no changes")
	t.Chdir("../ci/shop")
	c.muster(exit.OK, "up", "no changes")
}

func TestUp_NamesPathsThatAreNotShared(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("fetch", `services:
  writer: {image: stand-in, volumes: ["./certs:/certs"]}
  proxy: {image: stand-in, volumes: ["./certs/site.pem:/site.pem:ro", "./certs/link.pem:/link.pem:ro"]}
-- certs/site.pem --
a
`)
	c.sh("ln -s site.pem certs/link.pem")
	c.muster(exit.OK, "up", "./certs/site.pem is a part of ./certs", "link.pem is a separate copy", "volume export")
	c.muster(exit.OK, "up -p play --plan", "project fetch has its own copy of ./certs")
	c.muster(exit.Usage, "up --keep-data other", "the project has ./certs")
	c.muster(exit.Usage, "up --keep-data certs/ --replace-data ./certs", "choose one")
}

func TestUp_AsksBeforeASecondCheckoutReplacesASecretFile(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", `services:
  db: {image: minimal, command: serve, secrets: [pw, tracked], x-muster: {stable_for: 0s, drain_for: 0s}}
secrets: {pw: {file: pw.txt}, tracked: {file: tracked.txt}}
-- tracked.txt --
a
`)
	c.sh("git init; git add .; git -c user.name=u -c user.email=u@shop.test commit -m one; git clone . ../ci/shop")
	c.write("pw.txt", "first")
	c.muster(exit.OK, "up"+wait)
	c.write("pw.txt", secret)
	c.muster(exit.OK, "compose restart", "~ secrets")

	t.Chdir("../ci/shop")
	for _, value := range []string{"development", "first", ""} {
		c.write("pw.txt", value)
		c.muster(exit.Conflict, "up --yes", "VARIABLE_CHANGED", "secrets/pw")
		c.muster(exit.Failure, "compose restart", "VARIABLE_CHANGED")
	}
	c.write("pw.txt", secret)
	c.write("tracked.txt", "b")
	c.muster(exit.OK, "up"+wait, "~ secrets")
	c.write("pw.txt", "next")
	c.muster(exit.OK, "up --acknowledge VARIABLE_CHANGED", "~ secrets")
}
