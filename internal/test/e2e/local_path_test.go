package e2e_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// ledgerFile has a second writer, which the dependency would keep running while the data is replaced.
const ledgerFile = `services:
  db:
    image: postgres
    volumes: ["./pg:/data"]
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 1s, start_period: 2m}
    x-muster: {stable_for: 0s}
  archiver:
    image: postgres
    command: busybox sleep 1d
    stop_grace_period: 2s
    volumes: ["./pg:/data"]
    healthcheck: {disable: true}
    depends_on: [db]
    x-muster: {stable_for: 0s}
`

// ledger is a project with PostgreSQL in a local path.
type ledger struct {
	*appSite
	top string
}

// run runs a script in the directory of the project. It must end with a code, and print all parts.
func (l ledger) run(code int, script string, parts ...string) string {
	l.t.Helper()
	process := l.beside("sh", "-ec", `cd "$0"/*/;`+script, l.top)
	out, _ := process.CombinedOutput()
	l.t.Logf("%s\n%s", script, out)
	if got := process.ProcessState.ExitCode(); got != code {
		l.t.Fatalf("it ended with %d, want %d", got, code)
	}
	says(l.t, string(out), parts...)
	return string(out)
}

func (l ledger) query(sql, want string) {
	l.t.Helper()
	db, err := l.api.Instance(l.t.Context(), l.replicas("ledger/db")[0].InstanceID)
	check(l.t, err)
	got := command(l.t, "nsenter", "--net=/run/netns/"+l.net.host(l.light[0].k),
		"psql", "-XqAt", "-U", "postgres", "-h", db.Addr, "-c", sql)
	if strings.TrimSpace(got) != want {
		l.t.Fatalf("%s: got %q, want %s", sql, got, want)
	}
}

func TestLocalPath_WithPostgreSQL(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	const add, count = "insert into rows select generate_series(1, 1000);", "select count(*) from rows"
	l := ledger{newAppSite(t, 1), t.TempDir()}
	l.mustCLI("image", "import", "postgres", postgresLayout(t))
	check(t, os.Mkdir(l.top+"/ledger", 0o755))
	check(t, os.WriteFile(l.top+"/ledger/compose.yaml", []byte(ledgerFile), 0o644))
	l.run(exitOK, "install -d -o 999 -g 999 -m 700 pg; muster up --wait", "muster volume export ledger.bind-pg")
	l.query("create table rows(n int);"+add+count, "1000")
	l.run(exitOK, "muster down; muster volume export ledger.bind-pg backup; muster up --wait")
	l.query(add+count, "2000")

	l.run(exitConflict, "rmdir pg; cp -a backup pg; muster up --yes", "--keep-data ./pg", "--replace-data ./pg")
	l.run(exitOK, "muster up --keep-data pg --wait", "withheld")
	l.run(exitOK, "echo work_mem=7MB >>pg/postgresql.conf; muster up --wait", "withheld", `to copy: "pg/postgresql.conf"`)
	l.query("select count(*), current_setting('work_mem') from rows", "2000|7MB")
	l.run(exitOK, "muster project rollback ledger --wait", "postgresql.conf", "--kept")
	l.query("select count(*), current_setting('work_mem') from rows", "2000|4MB")
	l.run(exitOK, "muster volume export ledger.bind-pg aside --kept; grep 7MB aside/*/postgresql.conf")

	kept := regexp.MustCompile(`ledger\.bind-pg\.kept-\S+`).FindString(l.run(exitOK, "muster up --replace-data pg --wait"))
	l.query(count, "1000")
	export := "muster volume export " + kept + " - | "
	l.run(exitConflict, export+"muster volume import ledger.bind-pg -", "muster app stop")
	l.run(exitConflict, "muster down;"+export+"head -c 1M | muster volume import ledger.bind-pg -", "nothing has changed")
	l.run(exitOK, export+"muster volume import ledger.bind-pg -", "is kept as")

	l.run(exitConflict, "mv ../ledger ../books; cd ../books; muster up --yes", "DIRECTORY_RENAMED", "muster up -p ledger")
	l.run(exitConflict, "rm -r pg/global; cp -a backup/global pg; muster up -p ledger", "./pg was replaced")
	l.run(exitOK, "muster up -p ledger --keep-data pg --wait")
	l.query(count, "2000")
	l.run(exitOK, "muster down -p ledger")
}

const sharedPathFile = `x-base: &base {image: minimal, user: root, restart: "no", stop_grace_period: 1s, volumes: ["./data:/data"]}
services:
  worker:
    <<: *base
    command: sleep 1d
    x-muster: {stable_for: 0s}
  app:
    <<: *base
    command: [sh, -c, "date >>/data/log && ! grep bad /data/*.yml && exec sleep 1d"]
    depends_on: [worker]
    healthcheck: {test: "! grep bad /data/*.yml", interval: 1s}
    x-muster: {stable_for: 0s}
`

func TestLocalPath_OfSeveralServices(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	l := ledger{newAppSite(t, 1), t.TempDir()}
	check(t, os.MkdirAll(l.top+"/shop/data/img", 0o755))
	check(t, os.WriteFile(l.top+"/shop/compose.yaml", []byte(sharedPathFile), 0o644))
	l.run(exitOK, `echo good >data/a.yml; printf '\0' >data/img/logo; muster up --wait`)
	l.run(exitWait, "echo bad | tee data/a.yml data/b.yml; muster up --wait")
	l.run(exitOK, "muster app restart shop/worker --wait")
	l.run(exitOK, "muster job create shop/check --app worker -- sh -c '! grep bad /data/*.yml'; muster job run shop/check")
	l.run(exitOK, "muster app restart shop/app --wait")

	l.run(exitOK, "echo good | tee data/a.yml data/b.yml; echo new >>data/img/logo")
	l.run(exitOK, "muster instance launch --name other --type NANO --volume shop.bind-data:/v:shared --wait -- sleep 1d")
	l.run(exitConflict, "muster up --yes", "can write to files that would be replaced")
	l.run(exitOK, "muster instance terminate other --wait; muster up --wait; muster exec shop/app grep new /data/img/logo")
}

const exporterFile = `services:
  app:
    image: minimal
    user: root
    command: sleep 1d
    stop_grace_period: 1s
    volumes: ["./data:/data", "./html:/www"]
    x-muster: {stable_for: 0s}
`

func TestLocalPath_CopiesSayWhereTheDataIs(t *testing.T) {
	tier.Require(t, tier.All, tier.Root, "git")
	const lacks = "./data is not the live data, and lacks"
	l := ledger{newAppSite(t, 1), t.TempDir()}
	check(t, os.MkdirAll(l.top+"/shop/html", 0o755))
	check(t, os.WriteFile(l.top+"/shop/compose.yaml", []byte(exporterFile), 0o644))
	l.run(exitOK, "echo a | tee html/index html/draft; git init; git add .; muster up --wait")
	l.run(exitOK, "muster compose exec -T app sh -c 'echo 1 >/data/rows'", lacks)
	l.run(exitOK, `test "$(muster compose exec -T app cat /data/rows 2>&1)" = 1`)
	l.run(exitOK, "git rm -f html/draft; muster exec shop/app true", "lacks the local change of", "html/draft")
	l.run(exitOK, "muster up --wait; muster exec shop/app test ! -e /www/draft", "removed from the live data")
	l.run(exitOK, "muster compose stop", lacks)
	l.run(exitOK, "muster compose up -d", "warning: ./data is missing or empty here")
	l.run(exitConflict, "mv ../shop ../moved; cd ../moved; muster up --yes", "DIRECTORY_RENAMED", "./data was copied for project shop")
	l.run(exitOK, "muster down -p shop", lacks)
}
