package stack_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

func TestComposeExec_NamesAnEditThatHasNotArrived(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", threeServices+"-- db.conf --\na\n-- conf/site --\na\n-- conf/other --\na")
	c.write("compose.override.yaml", "services: {db: {volumes: ['./db.conf:/a:ro', './conf:/b:ro', './dumps:/c']}}")
	c.muster(exit.OK, "compose up -d db")
	for _, step := range []struct {
		edit, command string
		noted         bool
	}{
		{"echo b >unmounted", "compose exec db", false},
		{"echo b >db.conf; touch -d 2001-01-01 db.conf", "compose exec -T db", true},
		{"true", "compose exec db", false},
		{"rm conf/other", "exec shop/db", true},
		{"mkdir dumps; mv unmounted dumps/", "compose exec -T db", true},
	} {
		c.sh(step.edit)
		_, said := c.try(step.command + " reload") // a simulated node runs no command
		mentions(t, said, "muster compose restart db", step.noted)
		if step.noted {
			c.muster(exit.OK, "compose restart db")
		}
	}
}

const mountsDumps = `services:
  db:
    image: stand-in
    volumes: ["./backups:/backups", "./init.sql:/init.sql:ro", "./scripts:/srv/scripts:ro"]
    x-muster: {stable_for: 0s, drain_for: 0s}
-- backups/dump.sql --
january
-- backups/other.sql --
january
-- backups/tables/users.sql --
january
-- init.sql --
a
-- scripts/fix.sql --
a
-- scripts/other.sql --
a
`

// A simulated node runs no command, so the test only looks for the refusal.
func TestExec_RefusesACommandLineThatNamesAnUnsentFile(t *testing.T) {
	c, _ := newClusterWithVolumes(t)
	c.enter("shop", mountsDumps)
	c.muster(exit.OK, "compose up -d")
	c.sh(`sleep 0.02; touch backups/other.sql
		for f in backups/dump.sql backups/tables/users.sql init.sql scripts/fix.sql; do echo november >$f; done`)

	for command, wantFile := range map[string]string{
		"compose exec db psql -f /backups/dump.sql":           "/backups/dump.sql",
		"compose exec db psql -f/backups/dump.sql":            "/backups/dump.sql",
		"compose exec db psql --file=/backups/dump.sql":       "/backups/dump.sql",
		"compose exec db sh -c psql</backups/dump.sql":        "/backups/dump.sql",
		"compose exec db sh -c psql>/tmp/log</init.sql":       "/init.sql",
		"compose exec db sh -c cat</backups/d*.sql|psql":      "/backups/dump.sql",
		"compose exec db sh -c cd /backups;psql<dump.sql":     "/backups/dump.sql",
		"compose exec -w /backups db psql -f dump.sql":        "/backups/dump.sql",
		"compose exec db pg_restore /backups/tables":          "/backups/tables/users.sql",
		"compose exec db psql -f /init.sql":                   "/init.sql",
		"compose exec db psql -f /srv/scripts/fix.sql":        "/srv/scripts/fix.sql",
		"exec shop/db -- psql -f /backups/dump.sql":           "/backups/dump.sql",
		"exec shop/db -- psql -f /srv/scripts/fix.sql":        "/srv/scripts/fix.sql",
		"run shop/db -- psql -f /backups/../backups/dump.sql": "/backups/dump.sql",
	} {
		code := exit.ExecFailed
		if strings.HasPrefix(command, "compose") { // it has the exit codes of Docker Compose
			code = exit.Failure
		}
		c.muster(code, command, "needs --acknowledge FILE_NOT_SENT:"+wantFile, "muster compose restart db")
	}
	for _, command := range []string{
		"compose exec db psql",
		"compose exec db ls /backups",
		"compose exec db sh -c pg_dump>/backups/dump.sql",
		"compose exec db psql -f /backups/other.sql",
		"compose exec db psql -f /srv/scripts/other.sql",
		"compose exec db psql -f /tmp/dump.sql",
		"compose exec --acknowledge FILE_NOT_SENT db psql -f /backups/dump.sql",
		"exec shop/db --acknowledge FILE_NOT_SENT:/init.sql -- psql -f /init.sql",
	} {
		_, said := c.try(command)
		mentions(t, said, "FILE_NOT_SENT", false)
		mentions(t, said, "note: the command sees a copy", true)
	}
	c.muster(exit.OK, "project show shop", "not version 2")

	c.muster(exit.OK, "compose restart db")
	_, said := c.try("compose exec db psql -f /backups/dump.sql -f /init.sql")
	mentions(t, said, "lacks the local change", false)
}

// A command cannot read a stale copy of a file that the service lacks, so it may name that file, as a dump does.
// A pattern or a directory would leave the file out silently.
func TestExec_MayNameAFileThatTheServiceLacks(t *testing.T) {
	c, _ := newClusterWithVolumes(t)
	c.enter("shop", mountsDumps)
	c.muster(exit.OK, "compose up -d")
	c.sh("sleep 0.02; echo fetched >backups/tables/new.sql")

	_, said := c.try("compose exec db pg_dump -f /backups/tables/new.sql")

	mentions(t, said, "FILE_NOT_SENT", false)
	c.muster(exit.Failure, "compose exec db pg_restore /backups/tables", "FILE_NOT_SENT:/backups/tables/new.sql")
	c.muster(exit.Failure, "compose exec db sh -c cat</backups/tables/*.sql", "FILE_NOT_SENT:/backups/tables/new.sql")
}

// If the live copy has data too, the advice keeps that, and ends the refusal.
func TestExec_AdvisesNothingThatReplacesLiveData(t *testing.T) {
	c, volumes := newClusterWithVolumes(t)
	c.enter("shop", mountsData)
	c.sh(`mkdir data; printf 'january\0' >data/rows`)
	c.muster(exit.OK, "compose up -d")
	writeLiveData(t, volumes)
	c.sh(`sleep 0.02; printf 'test data\0' >data/rows`)
	const read = "exec shop/db -- cat /data/rows"

	c.muster(exit.ExecFailed, read, "both copies of /data/rows", "muster up --keep-data ./data", "not muster cp")
	c.muster(exit.OK, "compose up -d --keep-data ./data")

	_, said := c.try(read)
	mentions(t, said, "FILE_NOT_SENT", false)
}
