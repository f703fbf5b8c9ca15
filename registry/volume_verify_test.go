package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// withTestedShop applies a project whose web and api, outside of the original, need a db with the saved rows. An app
// named mailer never runs there.
func withTestedShop(t *testing.T, lines []string, test func(*testing.T, *shop)) {
	inShop(t, nil, func(t *testing.T, s *shop) {
		s.addDataNode(t, 8192)
		s.must(s.SetVolumeBackupKey(ctx, "", false))
		s.up(shopFile(lines...))
		disk, usual := s.disks.volumes[s.nodes[0].UID], s.alter
		disk["rows"] = "saved"
		hasRows := func(project string) bool {
			for i := range s.View().Instances() {
				if i.AppPath == project+"/db" && !i.Isolated && disk[i.Volumes[0].Name] == "saved" {
					return true
				}
			}
			return false
		}
		s.alter = func(n *model.Node, m *model.InstanceReportInput) {
			usual(n, m)
			i := s.View().AnyInstance(m.ID)
			project, app, _ := strings.Cut(i.AppPath, "/")
			broken := app == "mailer" || (app == "web" || app == "api") && (i.Isolated || !hasRows(project))
			if broken && (project != "shop" || i.Isolated) && len(m.Services) > 0 {
				act(&m.Services[0], "fail")
			}
		}
		test(t, s)
		s.pass(time.Minute)
		s.hasNoTestLeft()
	})
}

func (s *shop) hasNoTestLeft() {
	s.t.Helper()
	names := s.allVolumes()
	for o := range s.View().Objects() {
		names = append(names, o.ID)
	}
	for o := range s.View().VolumeRecords() {
		names = append(names, o.Name)
	}
	for a := range s.View().Apps() {
		names = append(names, a.Project)
	}
	left := slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(name, "-job-") })
	same(s.t, "what is left", "", strings.Join(left, " "))
}

func (s *shop) verifyBackup(volume string) *model.VolumeJob {
	s.t.Helper()
	j, _, err := s.VerifyVolumeBackup(ctx, volume)
	wantCode(s.t, err, "")
	s.pass(50 * time.Second)
	return s.View().VolumeJob(j.ID)
}

// verified checks the beginning of "RESTORABLE CHECKED REASON".
func (s *shop) verified(volume, want string) {
	s.t.Helper()
	test := core.ValueOrZero(s.View().VolumeRecord(volume).Verification)
	if got := fmt.Sprintln(test.Restorable, test.Checked, test.Reason); !strings.HasPrefix(got, want) {
		s.t.Errorf("the result for %s is %q, want %q", volume, got, want)
	}
}

func TestVerify_RunsAnAppWithItsDatabase(t *testing.T) {
	t.Parallel()
	lines := []string{"db @rows", "migrate db:HEALTHY", "web @media migrate:COMPLETED", "mailer @spool"}
	withTestedShop(t, lines, func(t *testing.T, s *shop) {
		s.starts = nil
		wantCode(t, backups.EnableDaily(ctx, s.Backups()), "")
		s.pass(2 * time.Minute)
		s.verified("rows", "true true")
		s.verified("media", "true true")
		s.verified("spool", "true false the app has never passed its checks in isolation: mailer")
		same(t, "the starts", []string{"db", "mailer", "web"}, slices.Sorted(slices.Values(s.starts)))
		s.hasProblems()

		s.must(s.CordonNode(ctx, "n1", ""))
		s.verifyBackup("media")
		s.verified("media", "true false there is no room")
	})
}

func TestVerify_FailsWithAnAppWithoutVolumes(t *testing.T) {
	t.Parallel()
	withTestedShop(t, []string{"db @rows", "api db:HEALTHY", "files @media"}, func(t *testing.T, s *shop) {
		s.backUpShop(t)
		s.verifyBackup("rows")
		good := s.View().VolumeRecord("rows").Verified
		s.disks.volumes[s.nodes[0].UID]["rows"] = "without a table"
		s.must(s.BackUpVolume(ctx, "rows"))
		s.restartServer()
		s.verifyBackup("media")
		s.verified("rows", "false false the app does not run with the restored data: api")
		same(t, "the backup that is retained", good, s.View().VolumeRecord("rows").Verified)

		s.setBackups(t, "db", model.BackupSettings{VerifyEvery: new(time.Duration)})
		j := s.verifyBackup("media")
		same(t, "a test without the rows", "SUCCEEDED 1", fmt.Sprint(j.Status, " ", len(j.Volumes)))
	})
}

func TestVerify_TestsAppsAloneWithoutRoomForAll(t *testing.T) {
	t.Parallel()
	withTestedShop(t, []string{"db @rows 1500M", "web @media db:HEALTHY 1500M"}, func(t *testing.T, s *shop) {
		s.backUpShop(t)
		s.verifyBackup("rows")
		s.verified("media", "true true")
		other := shopFile("big 3000M")
		other.Name, other.Source = "other", "/src/other"
		s.apply(other)
		s.pass(10 * time.Second)
		same(t, "the volumes of the test", 1, len(s.verifyBackup("rows").Volumes))
		s.verified("rows", "true true")
		s.verifyBackup("media")
		s.verified("media", "true false the app has never passed its checks without a network")
	})
}

func TestVerify_StartsNoAppWithAHostPath(t *testing.T) {
	t.Parallel()
	withTestedShop(t, []string{"db @rows"}, func(t *testing.T, s *shop) {
		registry.Commit(t, s.Registry, func(v state.View, w *state.Writes) error {
			n := v.NodeByUID(s.nodes[0].UID).Clone()
			n.HostPaths = []string{"/srv"}
			w.Node(n, "")
			return nil
		})
		s.up(shopFile("db @rows /srv/sockets"))
		s.backUpShop(t)
		s.starts = nil
		s.verifyBackup("rows")
		s.verified("rows", "true false an app with a device or a host path")
		same(t, "the apps that have started", 0, len(s.starts))
	})
}

func TestVerify_ItsCopyIsUnlistedAndRemoved(t *testing.T) {
	t.Parallel()
	for end, want := range map[string]string{"restart": "true true", "cancel": "false false cancelled", "down": "true false"} {
		t.Run(end, func(t *testing.T) {
			withTestedShop(t, []string{"db @rows", "web @media db:HEALTHY"}, func(t *testing.T, s *shop) {
				s.backUpShop(t)
				before := s.listed()
				usual := s.alter
				s.alter = func(_ *model.Node, m *model.InstanceReportInput) {
					if state.RunsTestRestore(s.View(), m.ID) {
						m.Status, m.Services = model.Provisioning, nil
					}
				}
				j, _, err := s.VerifyVolumeBackup(ctx, "rows")
				wantCode(t, err, "")
				s.pass(15 * time.Second)
				all := slices.Collect(s.View().Apps())
				same(t, "the apps", 4, len(all))
				same(t, "the lists", before, s.listed())
				s.hasProblems()
				switch end {
				case "restart":
					s.restartServer()
				case "cancel":
					s.must(s.CancelVolumeJob(ctx, j.ID))
				case "down":
					s.must(s.Versions().Remove(ctx, model.RemoveProjectInput{Name: all[3].Project}))
					time.Sleep(3 * time.Second) // a copy that is gone before the job looks is made again
				}
				s.alter = usual
				s.pass(30 * time.Second)
				s.verified("media", want)
			})
		})
	}
}

// listed returns the lengths of the lists, and the summary of the console.
func (s *shop) listed() string {
	seen, page := s.Seen(ctx), model.PageInput{}
	apps, _ := seen.Apps(nil, page)
	instances, _ := seen.Instances(nil, page)
	services, _ := seen.Services(nil, page)
	volumes, _ := seen.Volumes(nil, page)
	records, _ := seen.VolumeRecords(page)
	projects, _ := s.Projects().List(ctx, page)
	return fmt.Sprintln(apps.Count(), instances.Count(), services.Count(), volumes.Count(), records.Count(),
		projects.TotalCount, s.WhyCluster(ctx).Summary)
}

func TestVerify_RestoresTheVolumesOfImages(t *testing.T) {
	t.Parallel()
	withTestedShop(t, []string{"files @rows"}, func(t *testing.T, s *shop) {
		s.putOCI(t, "app", "a", s.nodes[0].Architecture())
		in := shopFile("files @rows", "db", "api db:HEALTHY", "shard")
		in.Apps[1].App.Image = new("app")
		in.Apps[3].App.Image, in.Apps[3].App.Replicas = new("app"), new(2)
		s.up(in)
		s.disks.volumes[s.nodes[0].UID]["shop.db-1-data"] = "saved"
		s.backUpShop(t)
		for volume, want := range map[string]int{"shop.db-1-data": 2, "shop.shard-2-data": 1} {
			j := s.verifyBackup(volume)
			same(t, "the volumes and the remark", fmt.Sprint(want), fmt.Sprint(len(j.Volumes), j.StatusReason))
			s.verified(volume, "true true")
		}
	})
}
