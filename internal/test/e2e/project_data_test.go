package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// moveSite has the project shop on one of two hosts. Each of its apps appends random lines to a file in its volume.
type moveSite struct {
	*backupSite
	from, to *lightNode
}

const appendNumbers = `cd /data; touch log; n=$(wc -l <log)
while :; do n=$((n+1)); echo $n $RANDOM >>log; for f in $HOT; do head -c 1000000 /dev/urandom >$f; done; sleep 0.3; done`

func newMoveSite(t *testing.T, options ...string) *moveSite {
	return deployWriters(newBackupSite(t, 2, options...))
}

// deployWriters starts two apps that append to their volumes on the first host.
func deployWriters(site *backupSite) *moveSite {
	s := &moveSite{backupSite: site}
	s.from, s.to = s.light[0], s.light[1]
	s.mustCLI("node", "cordon", s.to.id())
	for _, name := range []string{"log", "other"} {
		s.mustCLI("deploy", "shop/"+name, "--volume", name+":/data", "--stable-for", "1s", "--drain-for", "1s",
			"--before-backup", "touch /data/dump", "--after-backup", "rm /data/dump", "--wait",
			"--", "sh", "-c", appendNumbers)
	}
	s.mustCLI("node", "uncordon", s.to.id())
	return s
}

func (s *moveSite) move() *model.ProjectMove {
	m, err := s.api.ProjectMove(s.t.Context(), "shop")
	if err != nil {
		s.t.Fatal(err)
	}
	return m
}

// checkMoved checks that only the new host has the volumes, with all that was written on the old one, and swaps them.
func (s *moveSite) checkMoved() {
	for _, o := range s.move().Volumes {
		until(s.t, "the original is set aside", func() bool {
			_, err := os.Stat(filepath.Join(s.from.state, "volumes", o.Name))
			return err != nil
		})
		kept := command(s.t, "cat", filepath.Join(s.from.state, "volumes", o.KeptAs, "log"))
		live := command(s.t, "cat", filepath.Join(s.to.state, "volumes", o.Name, "log"))
		if kept == "" || !strings.HasPrefix(live, kept) || live == kept {
			s.t.Fatalf("%s has %q, and had %q", o.Name, live, kept)
		}
	}
	s.from, s.to = s.to, s.from
}

func TestProjectData_TheFinalCopyIsShort(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s, files := newMoveSite(t), 100
	if isWhole() {
		files = 2000
	}
	const sums = "cd %s/volumes/log; cat $(ls f* | tail -n +21) | cksum"
	hot := command(t, "sh", "-ec", fmt.Sprintf(
		"cd %s/volumes/log; head -c %dMB /dev/urandom | split -b 1MB -d -a 4 - f; ls f* | head -20 | xargs",
		s.from.state, files))
	want := command(t, "sh", "-ec", fmt.Sprintf(sums, s.from.state))
	s.mustCLI("deploy", "shop/log", "--env", "HOT="+strings.TrimSpace(hot), "--wait")
	t.Log(s.mustCLI("project", "move", "shop", "--to", s.to.id(), "--plan"))
	t.Log(s.mustCLI("project", "move", "shop", "--to", s.to.id()))
	if m := s.move(); isWhole() && m.SwitchedAt.Sub(*m.StoppedAt) > 10*time.Second {
		t.Error("the final copy has taken more than 10 s")
	}
	if got := command(t, "sh", "-ec", fmt.Sprintf(sums, s.to.state)); got != want {
		t.Errorf("the files have the checksum %s, want %s", got, want)
	}
	s.checkMoved()
}

func TestProjectData_AMoveSurvivesKills(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newMoveSite(t)
	s.afterClose = func() { killProcess(s.server) }
	victims := map[string]func(){
		"the source": func() { s.from.killed(t) },
		"the target": func() { s.to.killed(t) },
		"the server": func() {
			killProcess(s.server)
			s.server = s.net.command(hostServer, s.serverArgs...)
			s.server.Stdout, s.server.Stderr = s.log, s.log
			if err := s.server.Start(); err != nil {
				t.Fatal(err)
			}
		},
	}
	steps := []model.ProjectMoveStatus{
		model.MoveCopying, model.MoveStopping, model.MoveCopyingRest, model.MoveSwitching, model.MoveStarting,
		model.MoveSucceeded,
	}
	for victim, kill := range victims {
		for k, step := range steps[:len(steps)-1] {
			until(t, "the last move has left no job", func() bool {
				return !strings.Contains(s.mustCLI("volume", "jobs"), "RUNNING")
			})
			m, err := s.api.MoveProject(t.Context(), model.MoveProjectInput{Name: "shop", To: s.to.id()})
			if err != nil {
				t.Fatal(err)
			}
			for began := time.Now(); slices.Contains(steps[:k], m.Status) && time.Since(began) < waitLimit; {
				m = s.move() // without a pause, because some steps take milliseconds
			}
			kill()
			t.Logf("%s was killed for %s in %s", victim, step, m.Status)
			s.mustCLI("project", "move", "shop", "--to", s.to.id())
			s.checkMoved()
		}
	}
}

func TestProjectData_AFullDiskStopsNothing(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newMoveSite(t)
	dir := s.to.state + "/volumes"
	command(t, "mkdir", "-p", dir)
	command(t, "nsenter", "-t", fmt.Sprint(s.to.agent.Process.Pid), "-m", "mount", "-t", "tmpfs", "-o", "size=1m", "none", dir)
	defer command(t, "nsenter", "-t", fmt.Sprint(s.to.agent.Process.Pid), "-m", "umount", "--lazy", dir)
	s.fails("--to", "project", "move", "shop")
	s.fails("is being moved", "project", "move", "shop", "--cancel")
	s.fails("free disk space", "project", "move", "shop", "--to", s.to.id())
	s.prints("stays where it was", "project", "move", "shop", "--cancel")
	why, _ := s.cli("why", "shop/log")
	says(t, why, "free disk space")
	if s.move().StoppingAt != nil {
		t.Error("the apps were stopped")
	}
}

func TestProjectData_BackUpAndRecover(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	s := newMoveSite(t, shortLoss.flags()...)
	s.createKey()
	t.Log(s.prints("writers were paused", "project", "backup", "shop"))
	for _, app := range []model.AppID{"shop/log", "shop/other"} {
		s.in(app, "test ! -e /data/dump")
	}
	s.powerOff(s.from)
	s.becomes("shop/log", model.AppDegraded, "UNHEALTHY")
	t.Log(s.prints("shop/other is RUNNING", "project", "recover", "shop"))
	for _, name := range []string{"log", "other"} {
		command(t, "test", "-e", filepath.Join(s.to.state, "volumes", name, "dump"))
	}
}
