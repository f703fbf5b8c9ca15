package registry_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
)

func warningsOfProject(plan *model.ProjectPlan) (text string) {
	all := plan.Warnings
	for _, a := range plan.Apps {
		if a.Plan != nil {
			all = append(all, a.Plan.Warnings...)
		}
	}
	for _, w := range all {
		text += w.Message
	}
	return text
}

func TestApplyProject_ARenamedAppNeedsPruningForItsPort(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096, 4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("web 8002"))
		renamed := shopFile("site 8002")
		s.refuses(renamed, model.Conflict, "port 8002: run muster compose up --remove-orphans or muster up --prune")
		renamed.Apps[0].App.NodeID = new("n1")
		s.refuses(renamed, model.NoCapacity, "--prune frees the room and the ports of shop/web")
		renamed.Prune = true
		s.up(renamed)
	})
}

func TestApplyProject_ABrokenUpdateFallsBackEarly(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("db", "web", "proxy web:HEALTHY"))
		s.pass(22 * time.Second) // db is ready for 30 s only at the last restart
		s.acts["web2"] = "crash often"
		s.apply(shopFile("db", "web=web2", "proxy=proxy2 web:HEALTHY"))
		s.pass(15 * time.Second)
		s.running("db n1, proxy n1, web n1")

		s.apply(shopFile("db=db2", "web=web2", "proxy web:HEALTHY")) // now it may be waiting for db
		s.pass(20 * time.Second)
		s.running("db2 n1, proxy n1, web2 n1")
	})
}

func TestRemoveProject_RemembersPinnedHostsAndSchedules(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		served := func() []model.HostInput { return hosts.InputsOf(s.View(), s.View().AppAt("shop/web").ID) }
		hash := "$2a$04$" + strings.Repeat("a", 53)
		in := shopFile("web 8080")
		in.Apps[0].App.Hosts = []model.HostInput{{Host: "shop.internal", Logins: []string{"ann:" + hash}, Pinned: new(true)}}
		in.Apps[0].App.BackupKeep = new(3)
		s.up(in)
		want := served()
		in = shopFile("web 8080")
		for _, given := range [][]model.HostInput{{{Host: "shop.internal"}}, nil} {
			s.down(false, model.ProjectRemoved)
			s.restartServer()
			in.Apps[0].App.Hosts = given
			s.up(in)
			same(t, "the hosts", want, served())
			same(t, "the backups to keep", 3, s.View().AppAt("shop/web").Backup.Policy().Keep)
		}
		s.down(false, model.ProjectRemoved)
		in.Apps[0].App.RemoveHosts = []string{"shop.internal"}
		s.up(in)
		same(t, "the hosts", 0, len(served()))
		changes, err := s.History.ChangesAfter(ctx, 0, 10_000)
		wantCode(t, err, "")
		for _, c := range changes {
			same(t, "a hash in the change log", false, strings.Contains(c.Object, hash))
		}
	})
}

func TestApplyProject_JudgesBackupsAndOwnsRestoredVolumes(t *testing.T) {
	t.Parallel()
	inShop(t, nil, func(t *testing.T, s *shop) {
		s.addDataNode(t, 4096)
		_, _, err := s.SetVolumeBackupKey(ctx, "", false)
		wantCode(t, err, "")
		in := shopFile("db @shop.rows", "migrate @shop.media", "web @shop.media migrate:COMPLETED")
		same(t, "without schedules", "", warningsOfProject(s.up(in)))
		in.Apps[0].App.BackupEvery = new(time.Hour)
		same(t, "with one schedule", "no backups are scheduled for shop.media, so that data is lost with its machine",
			warningsOfProject(s.up(in)))
		in.Apps[2].App.BackupEvery = new(time.Hour)
		s.up(in)
		s.pass(10 * time.Second)
		_, _, err = s.BackUpVolume(ctx, "shop.rows")
		wantCode(t, err, "")
		s.pass(10 * time.Second)
		s.down(false, model.ProjectRemoved)
		same(t, "after a removal", "", warningsOfProject(s.up(in)))

		s.down(true, "")
		_, _, err = s.RestoreVolume(ctx, model.RestoreVolumeInput{Name: "shop.rows"})
		wantCode(t, err, "")
		s.pass(10 * time.Second)
		s.up(in)
		same(t, "the restored volume", model.LeftVolume{Name: "shop.rows", Deleted: true}, s.down(true, "").Volumes[1])
	})
}

func TestApplyProject_AFailedReleaseKeepsItsCause(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("web"))
		s.acts["web2"] = "crash"
		s.apply(shopFile("web=web2"))
		s.pass(10 * time.Second)
		s.acts["web2"] = "restart"
		s.pass(10 * time.Second)
		failed := s.View().Release(s.Seen(ctx).App("shop/web").ID, 2)
		same(t, "the reason", "web-1 on n1: it ended with status 1", failed.StatusReason)
	})
}

func TestWhyApp_AdvisesNoRollbackToAnAbandonedRelease(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		lastRemedy := func(sick string) string {
			s.acts[sick] = "sick"
			s.pass(5 * time.Second)
			remedies := s.WhyApp(ctx, s.Seen(ctx).App("shop/web")).Remedies
			return remedies[len(remedies)-1].Title
		}
		s.up(shopFile("web"))
		s.up(shopFile("web=web2"))
		same(t, "before the rollback", "Roll back to release 1", lastRemedy("web2"))
		_, err := s.RollbackApp(ctx, model.RollbackAppInput{ID: "shop/web"})
		wantCode(t, err, "")
		s.pass(20 * time.Second)
		same(t, "after it", "Restart shop/web", lastRemedy("web"))
	})
}
