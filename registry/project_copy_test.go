package registry_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// copiedFile has a port, a host, a job, secrets and a variable, and a volume with a name of its own.
func copiedFile(project, web string) model.ApplyProjectInput {
	in := untested(shopFile("web="+web+" migrate:COMPLETED 8080 @media", "migrate db:HEALTHY", "db @"+project+".data"))
	in.Name = project
	in.Apps[2].App.Volumes[0].Path = "/data"
	app := &in.Apps[0].App
	app.Env = model.Map{"URL": "u:{{muster.env:PW}}@db"}
	app.Hosts = []model.HostInput{{Host: "shop.internal"}}
	app.Runtime.NamedSecrets = []model.NamedSecret{{Name: "token"}, {Name: "main/mail"}}
	in.Jobs = []model.JobInput{tidyJob("0 4 * * *")}
	in.Jobs[0].App = "web"
	return in
}

// inCopiedShop runs copiedFile, whose data was "saved" at its last backup.
func inCopiedShop(t *testing.T, test func(*testing.T, *shop)) {
	inShop(t, []int{8192}, func(t *testing.T, s *shop) {
		s.must(s.SetVolumeBackupKey(ctx, "", false))
		wantCode(t, s.setVariables(model.Map{"PW": "one"}), "")
		for _, name := range []string{"shop/token", "mail"} {
			_, err := s.SetSecret(ctx, model.SetSecretInput{Name: name, Value: []byte(name)})
			wantCode(t, err, "")
		}
		s.up(copiedFile("shop", "web"))
		s.backUpRows("saved")
		s.starts = nil
		test(t, s)
	})
}

func (s *shop) backUpRows(data string) {
	s.t.Helper()
	s.disks.volumes[s.nodes[0].UID]["shop.data"] = data
	_, err := s.Backups().BackUpProject(ctx, "shop")
	wantCode(s.t, err, "")
	s.pass(5 * time.Second)
	s.disks.volumes[s.nodes[0].UID]["shop.data"] = "live"
}

func (s *shop) orderTry(in model.CopyProjectInput) *model.CopyPlan {
	s.t.Helper()
	in.Name, in.As = "shop", "try"
	plan, _, err := s.Versions().Copy(ctx, in)
	wantCode(s.t, err, "")
	return plan
}

// stateOfTry returns the status of the copy, or that of its apps once it has started.
func (s *shop) stateOfTry() string {
	switch o := state.CopyNamed(s.View(), "try"); {
	case o == nil:
		return "gone"
	case o.Status != model.CopyStarted:
		return fmt.Sprint(o.Status, " ", o.StatusReason)
	}
	applied := s.Projects().Get(ctx, "try").Applied
	return fmt.Sprint(applied.Status, " ", applied.StatusReason)
}

func (s *shop) awaitTry(want string) {
	s.t.Helper()
	for range 120 {
		s.pass(time.Second)
		if strings.HasPrefix(s.stateOfTry(), want) {
			return
		}
	}
	s.t.Fatalf("the copy is %s; want %s", s.stateOfTry(), want)
}

func (s *shop) removeTry() {
	s.t.Helper()
	s.must(s.Versions().Remove(ctx, model.RemoveProjectInput{Name: "try"}))
}

// hasOnlyTheOriginal waits for the end of the copy.
func (s *shop) hasOnlyTheOriginal() {
	s.t.Helper()
	s.awaitTry("gone")
	s.pass(10 * time.Second)
	same(s.t, "the volumes", []string{"n1 media: empty", "n1 shop.data: live"}, s.allVolumes())
	s.running("db n1, web n1")
	for o := range s.View().Objects() {
		if o.ID == "setting:former-copies/shop" { // lets its keys read the end of the copy
			continue
		}
		if o.Kind != model.KindAddress && o.Kind != model.KindProblem && o.Kind != model.KindCertificate { // as for any app
			s.has(o.ID+" "+o.Body, "!:try", "!/try", `!"try`)
		}
	}
	for o := range s.View().VolumeRecords() {
		s.has(o.Name, "!try")
	}
}

func TestCopy_RunsOnTheBackupUntilItExpires(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		plan := s.orderTry(model.CopyProjectInput{Lifetime: new(5 * time.Minute)})
		s.has(plan.Dropped, "ports of web", "host shop.internal", "job tidy")
		s.awaitTry("RUNNING")
		s.has(s.starts, "db", "web", "!migrate")
		s.has(s.allVolumes(), "try.data: saved", "shop.data: live", "try.media-x")
		same(t, "the variables", []string{"", "", "u:one@db", "u:one@db"}, s.assignedURLs())
		wantCode(t, backups.EnableDaily(ctx, s.Backups()), "")
		s.writesNothing()
		same(t, "the backups of the copy", 0, len(s.disks.backups["try.data"]))

		same(t, "the same file", "db KEEP, migrate KEEP, web KEEP", actionsOf(s.apply(copiedFile("try", "web"))))
		next := copiedFile("try", "web2")
		next.Apps = append(next.Apps, shopFile("cache @added").Apps...)
		s.has(s.apply(next).Warnings, model.WarnCopyDropped)
		s.awaitTry("RUNNING")
		s.running("cache n1, db n1, db n1, web n1, web2 n1")
		s.must(s.Versions().Rollback(ctx, model.RollbackProjectInput{Name: "try"}))
		s.awaitTry("RUNNING")
		s.pass(2 * time.Minute)
		s.hasOnlyTheOriginal()
	})
}

func TestCopy_HasTheVersionOfItsBackup(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		then := time.Now()
		wantCode(t, s.setVariables(model.Map{"PW": "two"}), "")
		s.up(copiedFile("shop", "web2"))
		s.backUpRows("later")
		same(t, "the version", 1, s.orderTry(model.CopyProjectInput{At: &then, Without: []string{"media"}}).Copy.Version)
		s.awaitTry("RUNNING")
		s.running("db n1, db n1, web n1, web2 n1")
		s.has(s.allVolumes(), "try.data: saved")
		same(t, "the variables", []string{"", "", "u:one@db", "u:two@db"}, s.assignedURLs())

		for k := range model.KeptVersions {
			s.apply(copiedFile("shop", fmt.Sprint("next", k)))
		}
		plan, err := s.Versions().PlanCopy(ctx, model.CopyProjectInput{Name: "shop", As: "old", At: &then})
		wantCode(t, err, "")
		s.has(plan.Warnings, "is not retained, so the copy runs version 2")
	})
}

func TestCopy_RefusesWhatReachesBeyondIt(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		s.orderTry(model.CopyProjectInput{})
		early := shopFile("web")
		early.Name = "try"
		s.refuses(early, model.Conflict, "RESTORING")
		s.awaitTry("RUNNING")
		s.must(s.CreateVolume(ctx, model.CreateVolumeInput{Name: "try.mine"}))
		type input = model.DeployAppInput
		deploy := func(edit func(*input)) error {
			in := input{Project: "try", Name: "web"}
			edit(&in)
			_, err := s.DeployApp(ctx, in)
			return err
		}
		mounts := func(name string) []model.VolumeMount {
			return []model.VolumeMount{{Name: name, Path: "/a", ReadOnly: true, Shared: true}}
		}
		failure := func(_ any, _ int64, err error) error { return err }
		job, oneOff := tidyJob("0 4 * * *"), shopFile("web").Apps[0].App
		job.App, job.Name, oneOff.Volumes = "try/web", "other", mounts("shop.data")
		for want, err := range map[string]error{
			"publishes no ports": deploy(func(in *input) { in.Publish = &model.Published{Protocol: model.TCP} }),
			"discovery feed": deploy(func(in *input) {
				in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "shop", Protocol: "tcp"}}
			}),
			"has media":         deploy(func(in *input) { in.Volumes = mounts("media") }),
			"has try.mine":      deploy(func(in *input) { in.Volumes = mounts("try.mine") }),
			"shop/web cannot":   deploy(func(in *input) { in.Project, in.Volumes = "shop", mounts("try.data") }),
			"host path /srv of": deploy(func(in *input) { in.Volumes = []model.VolumeMount{{HostPath: "/srv", Path: "/a"}} }),
			"sockets": deploy(func(in *input) {
				in.Volumes = []model.VolumeMount{{HostPath: "/srv/mysql", Path: "/a", ReadOnly: true}}
			}),
			"the device":         deploy(func(in *input) { in.Runtime.Devices = []string{"/dev/fuse"} }),
			"its own secrets":    deploy(func(in *input) { in.Runtime.NamedSecrets = []model.NamedSecret{{Name: "shop/token"}} }),
			"needs a login":      deploy(func(in *input) { in.Hosts = []model.HostInput{{Host: "try.internal"}} }),
			"no alerts":          deploy(func(in *input) { in.Alerts = new(true) }),
			"without a schedule": deploy(func(in *input) { in.BackupEvery = new(time.Hour) }),
			"has shop.data":      failure(s.LaunchOneOffWith(ctx, "try/web", &oneOff)),
			"on a schedule":      failure(s.Jobs().Create(ctx, job, false)),
			"volume export":      failure(s.BackUpVolume(ctx, "try.data")),
			"stays isolated":     failure(s.Projects().Open(ctx, "try")),
			"muster forward":     failure(s.Projects().Allow(ctx, model.AllowProjectInput{Name: "try", Add: []string{"shop"}})),
		} {
			s.has(err, "as a copy of shop", want)
		}
		wantCode(t, deploy(func(in *input) {
			in.Hosts = []model.HostInput{{Host: "try.internal", Logins: []string{"ann:a long password"}}}
		}), "")
		wantCode(t, deploy(func(in *input) { in.Name, in.Command, in.Port = "admin", []string{"admin"}, new(80) }), "")
		s.must(s.LaunchOneOff(ctx, "try/web"))
		s.pass(5 * time.Second)
		s.must(s.RemoveVolume(ctx, model.RemoveVolumeInput{Name: "try.mine"}))
		s.removeTry()
		s.hasOnlyTheOriginal()
	})
}

func TestCopy_NamesBadInputFirst(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		type input = model.CopyProjectInput
		refuses := func(want string, in input) {
			t.Helper()
			_, _, err := s.Versions().Copy(ctx, in)
			s.has(err, want)
			same(t, "a copy exists", false, state.HasCopies(s.View()))
		}
		s.must(s.CreateVolume(ctx, model.CreateVolumeInput{Name: "old.data"}))
		refuses("no project none", input{Name: "none", As: "try"})
		refuses("in use by a project", input{Name: "shop", As: "shop"})
		refuses("in use by volumes", input{Name: "shop", As: "old"})
		refuses("has no volume", input{Name: "shop", As: "try", Without: []string{"typo"}})
		refuses("no backup from that time", input{Name: "shop", As: "try", At: new(time.Now().Add(-time.Hour))})

		n := s.nodes[0]
		usage := &model.UsageInput{Hardware: &model.Hardware{DiskMB: 10000, DiskUsedMB: 9200}}
		_, err := s.Heartbeat(ctx, model.HeartbeatInput{UID: n.UID, Incarnation: n.Incarnation, Usage: usage})
		wantCode(t, err, "")
		refuses("its disk has 800 MiB free", input{Name: "shop", As: "try"})

		blog := shopFile("web 3000M", "db @blog.data")
		blog.Name, blog.Apps[0].App.Surge = "blog", new(1)
		s.apply(blog)
		s.pass(10 * time.Second)
		refuses("run muster project backup blog", input{Name: "blog", As: "try"})
		refuses("cannot spare 3000 MiB", input{Name: "blog", As: "try", Without: []string{"data"}})
	})
}

func TestCopy_LeavesNothingAfterALossAtAnyStep(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		limp := func() {
			s.restartServer()
			time.Sleep(2 * time.Second)
			s.reportAll()
			time.Sleep(2 * time.Second)
		}
		for steps, ran := 0, false; !ran; steps++ {
			if steps > 12 {
				t.Fatal("the copy never runs")
			}
			s.orderTry(model.CopyProjectInput{})
			for range steps {
				limp()
			}
			ran = strings.HasPrefix(s.stateOfTry(), "RUNNING")
			s.removeTry()
			for range steps {
				limp()
			}
			s.hasOnlyTheOriginal()
		}
		s.starts = nil
		s.orderTry(model.CopyProjectInput{})
		s.lose(0)
		clear(s.silent)
		s.awaitTry("FAILED its restore on n1 has failed")
		s.started("")
		s.removeTry()
		s.hasOnlyTheOriginal()
	})
}

func TestCopy_ThatIsBrokenIsOnlyANotice(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		s.orderTry(model.CopyProjectInput{})
		s.awaitTry("RUNNING")
		s.acts["broken"] = "fail"
		s.apply(copiedFile("try", "broken"))
		s.awaitTry("FAILED")
		own := slices.DeleteFunc(s.Problems(ctx, 0), func(p *model.Problem) bool { return p.Project != "try" })
		if len(own) != 1 || !own[0].Notice {
			t.Errorf("the problems of the copy are %+v", own)
		}
		s.has(s.explain("try"), "status 3")
	})
}

func TestCopy_OfAppsThatWereDeployedOneByOne(t *testing.T) {
	t.Parallel()
	withData(t, func(t *testing.T, f *farm) {
		s := &shop{farm: f, t: t}
		s.must(s.Versions().Copy(ctx, model.CopyProjectInput{Name: model.DefaultProject, As: "try"}))
		s.awaitTry("RUNNING")
		s.has(s.allVolumes(), "n1 data: newer", model.ProjectVolumeName("try", "/data")+": saved")
	})
}

func TestCopy_IsCoveredByTheKeyOfItsProject(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		own, other, in := s.systemKeyOf("shop"), s.systemKeyOf("blog"), model.CopyProjectInput{Name: "shop", As: "try"}
		_, _, err := s.Versions().Copy(own, in)
		s.has(err, "use the secret main/mail")

		file := func(project, web string) model.ApplyProjectInput {
			in := copiedFile(project, web)
			in.Apps[0].App.Runtime.NamedSecrets = in.Apps[0].App.Runtime.NamedSecrets[:1]
			return in
		}
		s.up(file("shop", "web"))
		s.backUpRows("saved")
		_, _, err = s.Versions().Copy(other, in)
		wantCode(t, err, model.Forbidden)
		s.must(s.Versions().Copy(own, in))
		s.awaitTry("RUNNING")
		same(t, "the other key sees it", false, s.Projects().Get(other, "try") != nil)
		same(t, "its own key sees it", true, s.Projects().Get(own, "try") != nil)
		_, _, err = s.Versions().Remove(other, model.RemoveProjectInput{Name: "try"})
		wantCode(t, err, model.Forbidden)
		s.must(s.Versions().Apply(own, file("try", "web2")))
		s.must(s.Versions().Remove(own, model.RemoveProjectInput{Name: "try"}))
		s.hasOnlyTheOriginal()
		wantCode(t, s.CheckOwnName(own, model.KindProject, "try"), model.Forbidden)
	})
}

func (s *shop) systemKeyOf(project string) context.Context {
	scope := model.KeyScope{Project: project, Grants: []string{"system-images"}}
	_, text, _, err := s.CreateAccessKey(ctx, model.CreateAccessKeyInput{Name: project, Role: model.Deployer, Scope: &scope})
	wantCode(s.t, err, "")
	p, err := s.Authenticate(text, "")
	wantCode(s.t, err, "")
	return model.WithPrincipal(ctx, p)
}
