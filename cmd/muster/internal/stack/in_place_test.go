package stack_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

const withData = `services:
  db:
    image: minimal
    command: serve
    volumes: ["./data:/data", "./export:/export", "cache:/cache"]
    x-muster: {stable_for: 0s, drain_for: 0s}
volumes: {cache: {}}
-- data/rows --
1
`

func TestUp_InPlace(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", withData)
	c.muster(exit.OK, "up --plan", "muster up --in-place")
	c.muster(exit.OK, "up --in-place --plan", "./data is the live data", "no backup", "copies or automatic updates")
	if _, err := os.Stat("export"); err == nil {
		t.Error("the plan has created a directory")
	}
	c.muster(exit.OK, "up --in-place"+wait)
	c.sh("test -d export")
	c.muster(exit.OK, "up", "no changes", "./data is the live data")
	c.muster(exit.OK, "volume list", "not bind-")
	c.until(func() bool {
		_, said := c.try("why shop")
		return strings.Contains(said, "in place, which get no backup")
	})
	c.muster(exit.Conflict, "up --rehearse", "a rehearsal would write to ./data")
	c.muster(exit.Conflict, "project follow shop --schedule @daily", "cannot be rehearsed")

	c.sh("mv data away")
	c.muster(exit.Conflict, "up", "./data was mounted in place, and no longer exists")
	c.muster(exit.Failure, "compose restart", "./data was mounted in place, and no longer exists")
	c.sh("test ! -e data; mv away data; cp -a ../shop ../clone")
	t.Chdir("../clone")
	c.muster(exit.Conflict, "up -p shop --yes", "needs --acknowledge DIRECTORY_RENAMED", "not stopping")
	c.muster(exit.Conflict, "up -p shop --yes --in-place=false", "needs --acknowledge DIRECTORY_RENAMED", "not stopping")
	t.Chdir("../shop")

	c.muster(exit.Usage, "up db --in-place=false", "without names of services")
	c.sh("truncate -s 16G data/large")
	c.muster(exit.Usage, "up --in-place=false", "stopping db", "started db again")
	c.sh("rm data/large")
	c.muster(exit.OK, "up --in-place=false"+wait, "./data is not the live data", "not left behind")
	c.muster(exit.OK, "up --verbose", "no changes", "./data is not the live data")
	c.muster(exit.Conflict, "project rollback shop", "no longer the live data")
	c.muster(exit.Conflict, "up --in-place", "muster volume export shop.bind-data /")
	c.muster(exit.OK, "down")
	c.muster(exit.OK, "volume remove shop.bind-data")
	c.muster(exit.OK, "volume remove shop.bind-export")
	c.muster(exit.OK, "up --in-place"+wait, "./data is the live data")
}

func TestUp_InPlaceStaysOnItsData(t *testing.T) {
	c := newCluster(t, 2)
	c.enter("shop", strings.Replace(withData, `, "cache:/cache"`, "", 1))
	c.muster(exit.OK, "up --in-place"+wait)
	c.muster(exit.Conflict, "up -p two --in-place --yes", "VOLUME_SHARED", "as shop/db", "not PATH_IN_USE")
	c.muster(exit.Conflict, "up -p two --yes", "needs --acknowledge PATH_IN_USE", "project shop writes to ./data")
	c.muster(exit.OK, "up -p two --in-place --acknowledge VOLUME_SHARED")
	c.muster(exit.OK, "up -p two", "no changes")
	c.muster(exit.OK, "down -p two")

	c.muster(exit.OK, "compose down -v")
	c.muster(exit.OK, "up"+wait, "./data is the live data")

	c.sh("cp -a ../shop ../moved")
	t.Chdir("../moved")
	c.muster(exit.OK, "up -p shop --yes --acknowledge DIRECTORY_RENAMED,VOLUME_LEFT_BEHIND"+wait)
	c.muster(exit.Conflict, "project rollback shop", "shop/data on n", "no longer the live data")

	home := "n0"
	if !strings.Contains(c.muster(exit.OK, "app show shop/db"), " n0") {
		home = "n1"
	}
	c.muster(exit.OK, "node remove --force "+home) // the other has the same hostname
	c.muster(exit.Conflict, "up -p shop --yes", "needs --acknowledge DIRECTORY_RENAMED", "is at "+home+":")
}

func TestUp_InPlaceRefuses(t *testing.T) {
	c := newCluster(t, 0)
	c.enter("shop", withData)
	c.muster(exit.Conflict, "up --in-place", "only on a node")

	c = newCluster(t, 1)
	rows, err := os.Open("data/rows")
	check(t, err)
	defer rows.Close()
	other := exec.CommandContext(t.Context(), "sleep", "600")
	other.Stdin = rows
	check(t, other.Start())
	t.Cleanup(func() { _ = other.Wait() })
	c.muster(exit.Conflict, "up --in-place --yes", "needs --acknowledge PATH_IN_USE", "sleep (process", "data/rows open")
	c.muster(exit.OK, "up --in-place --acknowledge PATH_IN_USE")

	lines := strings.Fields(c.muster(exit.OK, "key create ci --project shop"))
	c.env["MUSTER_KEY"] = lines[len(lines)-1]
	if code, said := c.try("up"); code == exit.OK || !strings.Contains(said, "the key of a project cannot mount") {
		t.Errorf("it ended with %d and %q", code, said)
	}
}

func TestCompose_AServiceWithoutReplicasHoldsNoVolume(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", withData)
	c.muster(exit.OK, "compose up -d")
	c.muster(exit.OK, "compose stop")
	c.muster(exit.Conflict, "volume rm shop.cache")
	c.muster(exit.OK, "compose rm -f")
	c.muster(exit.OK, "volume rm shop.cache")
	c.write("compose.yaml", strings.Replace(withData[:strings.Index(withData, "--")], "db:", "renamed:", 1))
	c.muster(exit.OK, "compose up -d", "not two writers", "not destroys a database")
}

func TestApplyProject_RefusesTheCopyOfAnOlderClientWhileThePathIsWritten(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", withData)
	c.muster(exit.OK, "up --in-place"+wait)
	api, err := client.New(client.Options{URL: c.env["MUSTER_SERVER"], Key: c.env["MUSTER_KEY"]})
	check(t, err)
	db := model.DeployAppInput{Name: "db"}
	db.Image, db.Command = new("minimal"), []string{"serve"}
	db.Volumes = []model.VolumeMount{{Name: "shop.bind-data", Path: "/data"}}
	in := model.ApplyProjectInput{
		Name:     "shop",
		TakeOver: true,
		Apps:     []model.ProjectAppInput{{App: db}},
		Binds:    []model.Bind{{Source: "./data", Kind: model.BindVolume, Volume: "shop.bind-data"}},
	}
	if _, err := api.ApplyProject(t.Context(), in); err == nil || !strings.Contains(err.Error(), "db still writes") {
		t.Fatalf("got %v, want a refusal", err)
	}
	c.muster(exit.OK, "compose stop")
	in.Acknowledge = []string{model.WarnVolumeLeftBehind}
	_, err = api.ApplyProject(t.Context(), in)
	check(t, err)
}
