package stack_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

const mountsData = `services:
  db:
    image: stand-in
    volumes: ["./data:/data"]
    x-muster: {stable_for: 0s, drain_for: 0s}
`

// writeLiveData writes to the volume of ./data, as its service would.
func writeLiveData(t *testing.T, volumes string) {
	t.Helper()
	check(t, os.WriteFile(filepath.Join(volumes, "shop.bind-data/files/rows"), []byte("live\x00"), 0o644))
}

func TestUp_AsksOnceWhichDataToUseAfterARestoreOrADeletion(t *testing.T) {
	const seed = `mkdir data; printf 'good\0' >data/rows; cp -a data backup`
	for _, test := range []struct{ name, before, change, wantEvent string }{
		{"a restored directory", seed, "mv data old; cp -a backup data", "replaced"},
		{"a restored file", seed, "sleep 0.02; cp backup/rows data/", "replaced"},
		{"other files", seed, "mv data old; mkdir data; echo a >data/notes", "replaced"},
		{"an emptied directory", seed, "rm data/*", "deleted or emptied"},
	} {
		for _, answer := range []string{"--keep-data", "--replace-data"} {
			t.Run(test.name+" with "+answer, func(t *testing.T) {
				c, volumes := newClusterWithVolumes(t)
				c.enter("shop", mountsData)
				c.sh(test.before)
				c.muster(exit.OK, "compose up -d")
				writeLiveData(t, volumes)
				c.muster(exit.OK, "compose stop")
				c.sh(test.change)

				advice := []string{"./data was " + test.wantEvent, "--keep-data ./data", "--replace-data ./data"}
				c.muster(exit.Conflict, "up --yes", advice...)
				c.muster(exit.Conflict, "up --plan", advice...)
				c.muster(exit.Failure, "compose up -d", advice...)
				c.muster(exit.Failure, "compose start", advice...)

				c.muster(exit.OK, "compose up -d "+answer+" ./data")
				writeLiveData(t, volumes)
				c.muster(exit.OK, "compose down")
				c.muster(exit.OK, "compose up -d")
			})
		}
	}
}

// The first answer was about the deletion. It must not make muster ignore a backup that is put there later.
func TestUp_AsksAgainAfterAnotherRestore(t *testing.T) {
	c, volumes := newClusterWithVolumes(t)
	c.enter("shop", mountsData)
	c.sh(`mkdir data; printf 'good\0' >data/rows`)
	c.muster(exit.OK, "compose up -d")
	writeLiveData(t, volumes)
	c.muster(exit.OK, "compose down")
	c.sh("mv data backup")
	c.muster(exit.Conflict, "up", "./data was deleted")
	c.muster(exit.OK, "compose up -d --keep-data ./data", "not warning")
	c.muster(exit.OK, "compose down")

	c.sh("mv backup data")

	c.muster(exit.Conflict, "up", "./data was replaced")
}

func TestUp_AsksNothingAboutADirectoryThatThisCheckoutHasNotReplaced(t *testing.T) {
	c, volumes := newClusterWithVolumes(t)
	c.enter("shop", mountsData)
	c.sh(`git init; git remote add origin git@shop.test:shop; cp -a . ../pipeline
		mkdir data; printf 'good\0' >data/rows; echo a >data/db.conf`)
	c.muster(exit.OK, "compose up -d")
	writeLiveData(t, volumes)
	downAndUp := func(flags string) {
		t.Helper()
		c.muster(exit.OK, "compose -p shop down")
		c.muster(exit.OK, "compose -p shop up -d "+flags)
	}

	c.sh("echo b >data/db.conf")
	downAndUp("")
	c.sh("sleep 0.02; touch data/db.conf")
	downAndUp("")

	t.Chdir("../pipeline") // it never had the directory
	downAndUp("")
	downAndUp("")
}

// A runner empties its workspace and clones into it again. That replaces every tracked file, but restores no backup.
func TestUp_AsksNothingAboutTheTrackedFilesOfANewClone(t *testing.T) {
	c, volumes := newClusterWithVolumes(t)
	c.enter("shop", `services:
  db:
    image: stand-in
    volumes: ["./data:/data", "./settings.ini:/settings.ini"]
    x-muster: {stable_for: 0s, drain_for: 0s}
-- data/db.conf --
a
-- settings.ini --
a
`)
	c.sh("git init; git add .")
	c.muster(exit.OK, "compose up -d")
	writeLiveData(t, volumes)
	check(t, os.WriteFile(filepath.Join(volumes, "shop.bind-settings.ini/files"), []byte("live"), 0o644))
	c.muster(exit.OK, "compose down")

	c.sh("sleep 0.02; mv data settings.ini ..; git checkout .")

	c.muster(exit.OK, "compose up -d", "./data was replaced", "./settings.ini was replaced")
}
