package registry_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// dataApp returns an app that reserves 1000 MiB, and mounts volumes.
func dataApp(name string, volumes ...string) model.ProjectAppInput {
	in := webApp(1)
	in.Name, in.MemLimitMB, in.MemReservationMB = name, new(1000), new(1000)
	for _, volume := range volumes {
		in.Volumes = append(in.Volumes, model.VolumeMount{Name: volume, Path: "/" + volume})
	}
	return model.ProjectAppInput{App: in}
}

// withShopData applies db, and web and worker that are linked by media, on n1. The other nodes have this memory.
func withShopData(t *testing.T, memory []int, test func(*testing.T, *farm)) {
	inFarm(t, nil, func(t *testing.T, f *farm) {
		f.addDataNode(t, 8192)
		_, _, err := f.SetVolumeBackupKey(ctx, "", false)
		wantCode(t, err, "")
		f.applyDataApps(t, dataApp("db", "rows"), dataApp("web", "media"), dataApp("worker", "media", "queue"))
		f.fillShop("saved")
		for _, mb := range memory {
			f.addDataNode(t, mb)
		}
		test(t, f)
	})
}

func (f *farm) addDataNode(t *testing.T, memory int) {
	in := nodeInput(fmt.Sprint("n", len(f.nodes)+1), 64, memory)
	in.Features = append(model.Features(), model.FeatureRestic, model.FeatureProjectData, model.FeatureNames,
		model.FeatureFilter)
	out, err := f.RegisterNode(ctx, in)
	wantCode(t, err, "")
	f.nodes = append(f.nodes, out.Node)
}

func (f *farm) applyDataApps(t *testing.T, apps ...model.ProjectAppInput) {
	_, _, err := f.Versions().Apply(ctx, model.ApplyProjectInput{Name: "shop", Source: "here", Apps: apps})
	wantCode(t, err, "")
	f.pass(10 * time.Second)
}

func (f *farm) fillShop(text string) {
	for _, name := range []string{"media", "queue", "rows"} {
		f.disks.volumes[f.nodes[0].UID][name] = text
	}
}

// backUpShop returns the tasks of a backup of the project.
func (f *farm) backUpShop(t *testing.T) (tasks []string) {
	_, err := f.Backups().BackUpProject(ctx, "shop")
	wantCode(t, err, "")
	wanted, err := f.Assignments(ctx, f.nodes[0].UID, f.nodes[0].Incarnation)
	wantCode(t, err, "")
	for _, task := range wanted.VolumeTasks {
		text := fmt.Sprintf("%d volumes, pause %s, keep %d", len(task.Volumes), task.Policy.Pause, task.Policy.Keep)
		for _, hook := range task.Hooks {
			text += fmt.Sprint(", ", f.View().Service(hook.Service).Name, hook.Before, hook.After)
		}
		tasks = append(tasks, text)
	}
	f.pass(3 * time.Second)
	return tasks
}

// shopPlaces returns the nodes of the project's serving replicas, and the volumes except for those on n1.
func (f *farm) shopPlaces() string {
	var all []string
	for a := range f.View().Apps() {
		for _, s := range f.ReplicasOf(a) {
			if s.Desired == model.WantRunning && s.Replica.Serving {
				all = append(all, fmt.Sprint(f.nodeOf(s).ID, " ", a.Name))
			}
		}
	}
	all = append(all, slices.DeleteFunc(f.allVolumes(), func(o string) bool { return o < "n2" })...)
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func (f *farm) recoverShop(t *testing.T, in model.RecoverProjectInput, want model.Code) {
	t.Helper()
	in.Name = "shop"
	_, err := f.Backups().RecoverProject(ctx, in)
	wantCode(t, err, want)
	f.pass(10 * time.Second)
}

func TestBackUpProject_FollowsTheSettingsOfAllApps(t *testing.T) {
	t.Parallel()
	withShopData(t, nil, func(t *testing.T, f *farm) {
		set := func(app string, s model.BackupSettings) {
			_, err := f.DeployApp(ctx, model.DeployAppInput{Project: "shop", Name: app, BackupSettings: s})
			wantCode(t, err, "")
		}
		set("db", model.BackupSettings{BackupKeep: new(50), BackupPause: new(time.Minute), BeforeBackup: []string{"dump"}})
		set("web", model.BackupSettings{BackupKeep: new(2), BackupPause: new(time.Hour), AfterBackup: []string{"tidy"}})
		same(t, "the tasks", []string{"3 volumes, pause 1m0s, keep 50, db-1[dump] [], web-1[] [tidy]"}, f.backUpShop(t))
		set("db", model.BackupSettings{BackupPause: new(time.Duration)})
		same(t, "the tasks", []string{
			"1 volumes, pause 0s, keep 50, db-1[dump] []", "2 volumes, pause 1h0m0s, keep 2, web-1[] [tidy]",
		}, f.backUpShop(t))
		_, err := f.Backups().BackUpProject(ctx, "blog")
		wantCode(t, err, model.NotFound)
	})
}

func TestRecoverProject_KeepsGroupsTogether(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		memory []int
		code   model.Code
		want   string
	}{
		"on one node":    {[]int{2500, 3500}, "", "n3 db, n3 media: saved, n3 queue: saved, n3 rows: saved, n3 web, n3 worker"},
		"group by group": {[]int{2500, 1500}, "", "n2 media: saved, n2 queue: saved, n2 web, n2 worker, n3 db, n3 rows: saved"},
		"or not at all":  {[]int{1500, 1500, 1500}, model.NoCapacity, "n1 db, n1 web, n1 worker"},
	} {
		t.Run(name, func(t *testing.T) {
			withShopData(t, c.memory, func(t *testing.T, f *farm) {
				f.backUpShop(t)
				f.fillShop("newer")
				f.recoverShop(t, model.RecoverProjectInput{}, model.Conflict)
				f.lose(0)
				f.recoverShop(t, model.RecoverProjectInput{}, c.code)
				same(t, "the places", c.want, f.shopPlaces())
			})
		})
	}
}

func TestRecoverProject_ChoosesOneMoment(t *testing.T) {
	t.Parallel()
	withShopData(t, []int{4096}, func(t *testing.T, f *farm) {
		f.backUpShop(t)
		f.backUpShop(t)
		f.lose(0)
		f.recoverShop(t, model.RecoverProjectInput{Backup: "ffffffff"}, model.NotFound)
		in := model.RecoverProjectInput{Name: "shop", Backup: f.disks.backups["rows"][1].ID}
		out, err := f.Backups().RecoverProject(ctx, in)
		wantCode(t, err, "")
		same(t, "the number of volumes", 3, len(out.Jobs[0].Volumes))
		for _, o := range out.Jobs[0].Volumes {
			same(t, o.Name, f.disks.backups[o.Name][1].ID, o.Backup)
		}
	})
}

func TestRecoverApp_IncludesItsGroup(t *testing.T) {
	t.Parallel()
	withShopData(t, []int{4096}, func(t *testing.T, f *farm) {
		_, _, err := f.BackUpVolume(ctx, "media")
		wantCode(t, err, "")
		f.pass(3 * time.Second)
		f.lose(0)
		f.recoverShop(t, model.RecoverProjectInput{}, model.Conflict) // rows has no backup
		_, err = f.RecoverApp(ctx, model.RecoverAppInput{ID: "shop/web"})
		wantCode(t, err, "")
		f.pass(10 * time.Second)
		same(t, "the places", "n1 db, n2 media: saved, n2 queue: saved, n2 web, n2 worker", f.shopPlaces())
		for _, name := range []string{"shop", "shop/db"} {
			why, _ := f.Why(ctx, name, false)
			same(t, "the remedy", "muster project recover shop --allow-empty", why.Remedies[len(why.Remedies)-1].Command)
		}
		done, err := f.Backups().RecoverProject(ctx, model.RecoverProjectInput{Name: "shop", AllowEmpty: true})
		wantCode(t, err, "")
		same(t, "the warning", "the volume rows has no backup, and starts empty", done.Warnings[len(done.Warnings)-1].Message)
		f.pass(10 * time.Second)
		same(t, "the places", "n2 db, n2 media: saved, n2 queue: saved, n2 rows: empty, n2 web, n2 worker", f.shopPlaces())
	})
}

func TestMoveProject_ChecksPortsAndFollowsDependencies(t *testing.T) {
	t.Parallel()
	inFarm(t, nil, func(t *testing.T, f *farm) {
		f.addDataNode(t, 8192)
		db, web := dataApp("db"), dataApp("web")
		db.App.StableFor = new(2 * time.Second)
		web.App.Publish = &model.Published{Port: 8000, Protocol: model.TCP}
		web.DependsOn = []model.Dependency{{App: "db", Condition: model.DependencyHealthy}}
		f.applyDataApps(t, db, web)
		f.addDataNode(t, 4096)
		f.runs(web.App) // in the project main
		f.addDataNode(t, 4096)
		_, _, err := f.Backups().MoveProject(ctx, model.MoveProjectInput{Name: "shop", To: "n2"})
		if model.CodeOf(err) != model.NoCapacity || !strings.Contains(err.Error(), "8000") {
			t.Fatalf("got %v", err)
		}
		_, since, err := f.Backups().MoveProject(ctx, model.MoveProjectInput{Name: "shop", To: "n3"})
		wantCode(t, err, "")
		f.pass(20 * time.Second)
		same(t, "the move", model.MoveSucceeded, f.Backups().ProjectMove(ctx, "shop").Status)
		same(t, "the places", "n2 web, n3 db, n3 web", f.shopPlaces())
		changes, err := f.History.ChangesAfter(ctx, since, 1000)
		wantCode(t, err, "")
		var steps []string
		for _, c := range changes {
			if c.Service != nil && c.Status != c.PreviousStatus && c.PreviousStatus != "" {
				steps = append(steps, c.Service.Name+" "+c.Status)
			}
		}
		same(t, "the steps", "web-1 REMOVING, web-1 REMOVED, db-1 REMOVING, db-1 REMOVED, "+
			"db-1 DEPLOYING, db-1 RUNNING, web-1 DEPLOYING, web-1 RUNNING", strings.Join(steps, ", "))
	})
}

func TestVerifyVolumeBackup_RunsNoOneShot(t *testing.T) {
	t.Parallel()
	withShopData(t, nil, func(t *testing.T, f *farm) {
		f.alter = func(_ *model.Node, m *model.InstanceReportInput) {
			for k, s := range m.Services {
				if name := f.View().Service(s.ID).Name; name == "db-1" || name == "web-1" {
					m.Services[k] = model.ServiceReportInput{
						ID: s.ID, Generation: s.Generation, Status: model.ServiceStopped, Health: model.HealthUnknown,
						ExitCode: new(0),
					}
				}
			}
		}
		f.pass(5 * time.Second)
		f.backUpShop(t)
		for name, want := range map[string]model.AppID{"media": f.View().AppAt("shop/worker").ID, "rows": ""} {
			j, _, err := f.VerifyVolumeBackup(ctx, name)
			wantCode(t, err, "")
			same(t, "the app that checks "+name, want, j.AppID)
		}
	})
}
