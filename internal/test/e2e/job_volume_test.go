package e2e_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/testproc"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// TestProjectData_AJobWaitsForABackupAndMovesAlong starts a run while a backup has paused a writer of its volume.
func TestProjectData_AJobWaitsForABackupAndMovesAlong(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	site := newBackupSite(t, 2)
	defer site.mountSmallDisk()()
	s := deployWriters(site)
	s.createKey()
	s.mustCLI("job", "create", "shop/count", "--image", "minimal", "--volume", "log:/log:shared", "--volume", "runs:/runs",
		"--", "sh", "-c", "echo >>/runs/all; echo runs: $(wc -l </runs/all); sleep 3")
	says(t, s.mustCLI("job", "run", "shop/count"), "runs: 1")
	says(t, s.mustCLI("job", "create", "blog/read", "--image", "minimal", "--volume", "runs:/runs:ro", "--", "true"),
		"can read the data of job:shop/count")
	s.prints("job:shop/count job:blog/read", "volume", "list")

	s.fillSmallDisk() // so that the upload is in the pause, which is otherwise too short to be met
	if _, err := s.api.BackUpProject(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	groups := testproc.Groups(s.net.id)
	until(t, "a replica is paused", func() bool {
		return slices.ContainsFunc(groups, func(dir string) bool {
			text, _ := os.ReadFile(dir + "/cgroup.events")
			return strings.Contains(string(text), "frozen 1")
		})
	})
	says(t, s.mustCLI("job", "run", "shop/count"), "runs: 2")
	s.prints("BACKUP SUCCEEDED", "volume", "jobs")
	if o, err := s.api.VolumeRecord(t.Context(), "runs"); err != nil || len(o.Backups) != 1 {
		t.Errorf("the record is %+v: %v", o, err)
	}

	s.mustCLI("project", "move", "shop", "--to", s.to.id())
	says(t, s.mustCLI("job", "run", "shop/count"), "runs: 3")
}
