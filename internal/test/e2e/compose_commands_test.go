package e2e_test

import (
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

const commandsProject = `
name: shop
x-base: &base {image: toolbox, stop_grace_period: 1s, x-muster: {stable_for: 0s}}
services:
  db: {<<: *base, command: sleep 1d, volumes: ["data:/data", "./both:/both", "./rows:/rows"]}
  web:
    <<: *base
    entrypoint: [env, VIA=entrypoint]
    command: sh -c "grep -qv broken /conf && exec sleep 1d"
    restart: "no"
    x-muster: {stable_for: 2s}
    environment: {V: "${V:-old}", UNSET: null}
    ports: ["127.0.0.1:8000:80"]
    depends_on: [db]
    volumes: ["data:/data", "./conf:/conf:ro", "only:/only", "./both:/both"]
  cache: {<<: *base, image: redis, command: sleep 1d, volumes: [/own]}
  setup: {<<: *base, profiles: [setup], volumes: ["only:/only"]}
  tests: {<<: *base, profiles: [tools], command: 'sh -c "echo tested; exit ${CODE:-3}"'}
  seed: {<<: *base, profiles: [tools], command: echo seeded, depends_on: [cache]}
  after: {<<: *base, profiles: [tools], depends_on: {tests: {condition: service_completed_successfully}}}
volumes: {data: {}, only: {}}
`

func TestComposeCommands(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	site := newAppSite(t, 1)
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	site.mustCLI("image", "import", "redis", stackLayout(t, "redis"))
	runComposeSteps(t, site, commandsProject, []composeStep{
		{`echo first | tee both >conf; c run --rm web sh -c 'echo $VIA >/data/a; exit 4'`, 4 /* the command's own */, "shop-db-1 Started"},
		{`echo dump | c exec -T db cat /data/a -`, exitOK, "entrypoint\ndump"},
		{`c run --rm -e UNSET=given web env`, exitOK, "UNSET=given"},
		{`c exec web true`, exitFailure, "not running"},
		{`c up -d && V=new c run --rm web sh -c 'echo $V' && c exec web sh -c 'echo $V'`, exitOK, "new\nold"},
		{`muster project rollback shop --plan || echo none`, exitOK, "none"},
		{`c port web 80`, exitOK, "127.0.0.1:8000"},
		{`c cp conf web:kept && echo second >conf && c restart web && c exec web cat /kept /conf`, exitOK, "first\nsecond"},
		{`echo broken >conf; c restart web`, exitFailure, "of web has failed"},
		{`c stop web && echo third >conf && c start && c exec web cat /conf`, exitOK, "third"},
		{`c exec cache touch /data/live /own/live && c run --rm cache sh -c '! ls /*/live'`, exitOK, "No such file"},
		{`c run --rm setup touch /only/a && V=next c up -d web && echo V=next >.env`, exitOK, "shop-web-1 Started"},
		{`echo edited >both; c restart web`, exitFailure, "db can write to it too"},
		{`c up --exit-code-from tests tests`, 3 /* that of tests */, "tests-1  | tested"},
		{`c up --attach-dependencies seed`, exitOK, "| seeded"},
		{`c up -d after`, exitFailure, "dependency failed to start"},
		{`CODE=0 c up tests && CODE=3 c up -d after`, exitFailure, "dependency failed to start"},
		{`for _ in $(seq 60); do c ps -a tests | grep Exited: && break; sleep 1; done`, exitOK, "status 3"},
		{`c exec db sh -c 'echo row >/rows/a' && c --profile tools down -v -y`, exitOK, "muster volume remove shop.bind-both"},
		{`c up --dry-run`, exitOK, "./rows is missing or empty here"},
	})
}

// The migration fails if anything writes beside it.
const migratedProject = `
name: shop
x-base: &base {image: toolbox, stop_grace_period: 1s, volumes: ["data:/data"], environment: [V], x-muster: {stable_for: 0s}}
services:
  migrate: {<<: *base, command: 'sh -c "rm -f /data/row; sleep 2; test ! -e /data/row -a $$V != bad"'}
  web:
    <<: *base
    command: sh -c "while sleep 0.1; do touch /data/row; done"
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {data: {}}
`

func TestComposeCommands_AMigrationHasNoOtherWriter(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	site := newAppSite(t, 1)
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	runComposeSteps(t, site, migratedProject, []composeStep{
		{`V=1 c up -d`, exitOK, "shop-web-1 Started"},
		{`V=2 c up -d && c exec web env`, exitOK, "V=2"},
		{`V=bad c up -d`, exitFailure, "dependency failed to start"},
		{`for _ in $(seq 120); do c exec web env && break; sleep 1; done`, exitOK, "V=2"},
	})
}

// composeStep is a line for the shell, in which c is muster compose.
type composeStep struct {
	line string
	code int
	want string
}

func runComposeSteps(t *testing.T, site *appSite, file string, steps []composeStep) {
	dir := t.TempDir()
	check(t, os.WriteFile(dir+"/compose.yaml", []byte(file), 0o644))
	for _, step := range steps {
		shell := site.beside("sh", "-c", `cd "$0"; c() { timeout 180 muster compose "$@"; }; `+step.line, dir)
		out, _ := shell.CombinedOutput()
		t.Logf("%s\n%s", step.line, out)
		if code := shell.ProcessState.ExitCode(); code != step.code || !strings.Contains(string(out), step.want) {
			t.Fatalf("%s ended with %d, want %d and %q:\n%s", step.line, code, step.code, step.want, out)
		}
	}
}
