package apps_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing/fstest"
	"time"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	. "github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// plant turns the fault of one code on or off.
type plant func(p *troubled, on bool)

func plants() map[string]plant {
	all := backupPlants()
	for _, group := range []map[string]plant{
		objectPlants(), updatePlants(), serverPlants(), nodePlants(), dataPlants(), hostPlants(), stepPlants(),
	} {
		maps.Copy(all, group)
	}
	return all
}

func objectPlants() map[string]plant {
	return map[string]plant{
		"NODE_SILENT": func(p *troubled, on bool) { p.silence(on, 1) },
		"BRAKE":       func(p *troubled, on bool) { p.silence(on, 2) },
		"APP_UNHEALTHY": func(p *troubled, on bool) {
			startApps(p.Alerted, 1, nil)
			p.Acts["a0"] = When(on, "crash")
		},
		"RELEASE_FAILED": func(p *troubled, on bool) {
			p.Runs(WebApp(1))
			if p.Acts["bad"] = "crash"; on {
				p.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"bad"}}})
			}
		},
		"ROLLOUT_PAUSED": func(p *troubled, on bool) {
			if !on {
				p.Must(p.ResumeRollout(Ctx, "web"))
				return
			}
			p.Runs(WebApp(2))
			p.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "new"}})
			p.Must(p.PauseRollout(Ctx, "web"))
		},
		"INSTANCE_UNHEALTHY": func(p *troubled, on bool) {
			p.Alter = func(_ *model.Node, m *model.InstanceReportInput) { m.Status = model.Failed }
			p.keepInstance(on)
		},
		"SERVICE_UNHEALTHY": func(p *troubled, on bool) {
			p.deployService(on)
			p.Acts["plain"] = When(on, "fail")
		},
		"JOB_FAILING": func(p *troubled, on bool) {
			p.Up(ShopFile("web"))
			p.SetJob(TidyJob("0 12 * * *"))
			p.Acts["tidy"] = cmp.Or(When(on, "fail"), "exit 0")
			p.RunJob()
		},
		"FOLLOWING_FAILED": plantFollowingFailed,
		"IMAGE_PULL_FAILED": func(p *troubled, on bool) { // it ends by itself
			p.attach(func(r *registry.Registry) { r.ImageSource, r.Logins = brokenParts{}, r.Store.(registry.Logins) })
			if on {
				_, _, _ = p.PullImage(Ctx, model.PullImageInput{Reference: "images.test/typo:1"})
			}
		},
	}
}

func updatePlants() map[string]plant {
	return map[string]plant{
		"MIGRATION_OVERDUE": func(p *troubled, on bool) {
			if on {
				p.Up(ThreeTiers("migrate", "web"))
				p.Apply(ThreeTiers("slow", "web2"))
			}
			p.Acts["slow"] = When(!on, "exit 0")
		},
		"SLOW_START": func(p *troubled, on bool) {
			if p.Acts["web2"] = When(on, "sick"); on {
				p.Up(p.WithImage(1, ShopFile("web @data")))
				p.Apply(p.WithImage(2, ShopFile("web=web2 @data")))
				p.run(5 * time.Minute)
			}
		},
		"SECRET_OUTDATED": func(p *troubled, on bool) {
			if on {
				SetSecret(p.T, p.Registry, "shop/pw", "old")
				p.Up(WithSecret(ShopFile("web")))
			}
			p.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
				for k, r := range m.Services {
					Act(&m.Services[k], When(p.View().Service(r.ID).Replica.Release == 2, "fail"))
				}
			}
			SetSecret(p.T, p.Registry, "shop/pw", "new")
		},
	}
}

// silence makes the first nodes silent, or lets them return.
func (p *troubled) silence(on bool, count int) {
	for _, n := range p.Machines[:count] {
		if p.Silent[n.UID] = on; !on {
			p.Returns(p.T, n)
		}
	}
}

// keepInstance launches i-1 on n1, or terminates it.
func (p *troubled) keepInstance(on bool) {
	if on {
		p.Launch(p.T, model.LaunchInstanceInput{Type: model.Small, Image: "minimal", NodeID: new("n1")})
	} else {
		p.Must(p.TerminateInstance(Ctx, "i-1"))
	}
	p.run(time.Second)
}

func (p *troubled) deployService(on bool) {
	if p.keepInstance(on); on {
		in := Web("i-1")
		in.Command = []string{"plain"}
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
		p.Must(p.DeployService(Ctx, in))
	}
}

func (p *troubled) commit(write func(state.View, *state.Writes)) {
	Commit(p.T, p.Registry, func(v state.View, w *state.Writes) error {
		write(v, w)
		return nil
	})
}

func serverPlants() map[string]plant {
	servers, flawed := &roster{}, &Feed{}
	return map[string]plant{
		"BACKUP_LATE": func(p *troubled, _ bool) {
			p.attach(func(r *registry.Registry) { r.Deps.Backups = brokenParts{on: &p.on} })
		},
		"AUTHORITY_EXPIRING": func(p *troubled, _ bool) {
			p.attach(func(r *registry.Registry) { r.Certificates = brokenParts{on: &p.on} })
		},
		"FILES_DAMAGED": func(p *troubled, _ bool) {
			p.attach(func(r *registry.Registry) { r.Files = brokenParts{on: &p.on} })
			p.commit(func(_ state.View, w *state.Writes) { w.Image(&model.Image{Name: "box", Digest: Digest("1")}, "") })
		},
		"DISK_LOW": func(p *troubled, _ bool) {
			p.attach(func(r *registry.Registry) { r.Store = lowDisk{r.Store, &p.on} })
		},
		"DISK_FAILED": func(p *troubled, _ bool) {
			p.attach(func(r *registry.Registry) { r.Store = fullDisk{r.Store, &p.on} })
		},
		"INSECURE": func(p *troubled, on bool) {
			p.setup.Opts.Insecure = When(on, "192.0.2.1:9000")
			reopen(p.Alerted, p.setup)
		},
		"RESTORED": func(p *troubled, on bool) {
			c := &model.Condition{Name: model.Restored, Status: cmp.Or(When(on, model.Holds), model.Clear), Since: time.Now()}
			p.commit(func(_ state.View, w *state.Writes) { w.Condition(c) })
		},
		"EXPIRY_POSTPONED": func(p *troubled, on bool) {
			p.silence(on, 1)
			p.setup.Opts.Probe = func(context.Context) error { return When(p.on.Load(), io.EOF) }
			p.attach(func(*registry.Registry) {})
		},
		"SERVERS_AT_RISK": func(p *troubled, on bool) {
			p.attach(servers.attachTo)
			if servers.away.Store(nil); on {
				servers.loseServer("s3", "s3.test")
			}
		},
		"FEED_UNREACHABLE": func(p *troubled, on bool) {
			p.FeedSynced()
			p.tick = When(on, func() { p.FeedLost("no answer") })
		},
		"FEED_FLAWED": func(p *troubled, on bool) {
			p.attach(func(r *registry.Registry) { r.Feed = flawed })
			flawed.Mu.Lock()
			defer flawed.Mu.Unlock()
			flawed.FoundFlaw = When(on, "it has too few replicas")
		},
		"ALERTS_UNDELIVERED": func(p *troubled, on bool) {
			p.Other.Refuse(func(inbox.Item) int { return When(on, http.StatusBadGateway) })
			p.AddTarget(model.AddAlertTargetInput{Name: "ping", URL: p.Other.URL, HeartbeatEvery: new(time.Minute), Replace: true})
		},
	}
}

func nodePlants() map[string]plant {
	editNode := func(p *troubled, edit func(*model.Node)) {
		p.commit(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n1").Clone()
			edit(n)
			w.Node(n, "")
		})
	}
	all := map[string]plant{
		"INSTANCES_NOT_ENDING": func(p *troubled, on bool) {
			if on {
				p.keepInstance(true)
				p.Must(p.TerminateInstance(Ctx, "i-1"))
			}
			p.silence(on, 1)
		},
		"CAPACITY_EXCEEDED": func(p *troubled, on bool) {
			p.keepInstance(on)
			editNode(p, func(n *model.Node) { n.MemoryMB = 300 })
		},
		"ADDRESS_UNREACHABLE": func(p *troubled, on bool) {
			p.keepInstance(on)
			editNode(p, func(n *model.Node) { n.Subnet = "10.213.99.0/24" })
		},
		"SERVICE_FLAPPING": func(p *troubled, on bool) {
			p.deployService(on)
			p.tick = func() { p.Acts["plain"] = When(p.Acts["plain"] == "", "sick") }
		},
	}
	reported := func(codes string, c model.NodeConditionInput) {
		for code := range strings.FieldsSeq(codes) {
			all[code] = func(p *troubled, on bool) {
				c.Code, c.Message = code, "as the agent says"
				p.keepInstance(on)
				p.tick = func() {
					conditions := When(on, []model.NodeConditionInput{c})
					_, err := p.Heartbeat(Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &conditions})
					WantCode(p.T, err, "")
				}
			}
		}
	}
	reported(`CANNOT_LAUNCH NETWORK_NOT_REPAIRED PATH_MISSING PATH_NOT_ENCRYPTED FORWARDING_DROPPED DIRECTORY_NOT_APPLIED
		NAME_SERVICE_FAILED DISK_FULL DISK_READ_ONLY SERVICES_RESTRICTED`, model.NodeConditionInput{})
	reported("OUT_OF_MEMORY RECORD_DAMAGED FILES_WITHHELD MOUNT_FULL SLOW_BOOT", model.NodeConditionInput{Object: "i-1"})
	reported("SIMULATED INGRESS_PORT_IN_USE INGRESS_FAILED RESOLVER_SILENT", model.NodeConditionInput{Notice: true})
	reported("DNS_FLOOD PORT_UNREACHABLE UNITS_FAILED", model.NodeConditionInput{Object: "i-1", Notice: true})
	return all
}

// runWithVolumes runs web on n1, with backups.
func (p *troubled) runWithVolumes(names ...string) {
	if p.Seen(Ctx).App("web") != nil {
		return
	}
	p.Must(p.SetVolumeBackupKey(Ctx, "", false))
	in := WebApp(1)
	in.NodeID, in.BackupEvery = new("n1"), new(24*time.Hour)
	for _, name := range names {
		in.Volumes = append(in.Volumes, model.VolumeMount{Name: name, Path: "/" + name})
	}
	p.Runs(in)
	p.run(2 * time.Minute)
}

func (p *troubled) editRecord(name string, edit func(*model.VolumeRecord)) {
	p.runWithVolumes(name)
	p.commit(func(v state.View, w *state.Writes) {
		o := v.VolumeRecord(name).Clone()
		edit(o)
		w.VolumeRecord(o, "")
	})
}

func (p *troubled) failVerification(name string, on bool) {
	p.editRecord(name, func(o *model.VolumeRecord) {
		o.Verification = &model.Verification{At: time.Now(), Restorable: !on, Reason: "damaged"}
	})
}

func dataPlants() map[string]plant {
	return map[string]plant{
		"VOLUME_BACKUP_LATE": func(p *troubled, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = When(on, "no room"), new(time.Now()) })
		},
		"DATA_NOT_BACKED_UP": func(p *troubled, on bool) {
			p.run(time.Second) // two starts of a server must not have the same time
			p.setup.Opts.Installed = true
			p.attach(func(*registry.Registry) {})
			p.Alter = nil // it does not know the services of a restarted server
			in := WebApp(1)
			in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
			in.BackupEvery = When(!on, new(24*time.Hour))
			if !on {
				p.Must(p.SetVolumeBackupKey(Ctx, "", false))
			}
			p.Runs(in)
		},
		"VOLUME_BACKUP_UNVERIFIED": func(p *troubled, on bool) { p.failVerification("data", on) },
		"VOLUME_BACKUP_SLOW": func(p *troubled, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Paused = When(on, model.DefaultBackupPause) })
		},
		"VOLUME_MISSING": func(p *troubled, on bool) {
			p.commit(func(v state.View, w *state.Writes) {
				n := v.LiveNode("n1").Clone()
				n.Features = append(slices.Clip(n.Features), model.FeatureVolumeIDs)
				w.Node(n, "")
			})
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat("a", 16)}}
			p.runWithVolumes("data")
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat(cmp.Or(When(on, "b"), "a"), 16)}}
		},
	}
}

func (p *troubled) keepHost(on bool, h model.HostInput) {
	in := WebApp(1)
	in.Hosts, in.RemoveHosts = When(on, []model.HostInput{h}), When(!on, []string{h.Host})
	p.MustDeploy(in)
}

// reportOutage lets the ingress of n1 report a cause for a.localhost; "" for none.
func (p *troubled) reportOutage(cause string) {
	outages := When(cause != "", []model.HostOutageInput{{Host: "a.localhost", App: "app-1", Cause: cause}})
	_, err := p.Hosts().Report(Ctx, model.ReportIngressInput{UID: p.Machines[0].UID, Incarnation: 1, Outages: outages})
	WantCode(p.T, err, "")
}

func plantOutage(cause string) plant {
	return func(p *troubled, on bool) {
		p.keepHost(true, model.HostInput{Host: "a.localhost"})
		p.tick = func() { p.reportOutage(When(on, cause)) }
	}
}

func hostPlants() map[string]plant {
	return map[string]plant{
		"HOST_NOT_SERVED":     plantOutage("frozen"),
		"HOST_IN_MAINTENANCE": plantOutage("maintenance"),
		"NO_INGRESS":          func(p *troubled, on bool) { p.keepHost(on, model.HostInput{Host: "a.localhost"}) },
		"CERTIFICATE_FAILING": func(p *troubled, on bool) { p.keepHost(on, model.HostInput{Host: "shop.example"}) },
		"AUTH_APP_MISSING": func(p *troubled, on bool) {
			p.keepHost(on, model.HostInput{Host: "a.localhost", ForwardAuth: new("http://login:9091/verify")})
		},
	}
}

func backupPlants() map[string]plant {
	archive, contested, root := &SlowArchive{}, &SlowArchive{}, ""
	setUp := func(p *troubled, on bool) {
		archive.Flawed.Store(on)
		p.attach(archive.AttachTo)
		p.Must(p.SetUpBackups(Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
	}
	return map[string]plant{
		"BACKUP_PLACE_UNSAFE":      setUp,
		"BACKUPS_OF_OTHER_SERVERS": setUp,
		"BACKUP_PLACE_CONTESTED": func(p *troubled, on bool) {
			contested.RivalAt.Store(When(on, new(time.Now())))
			p.attach(contested.AttachTo)
			p.Must(p.SetUpBackups(Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
		},
		"BACKUP_PLACE_FAILING": func(p *troubled, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = When(on, "away"), new(time.Now()) })
			p.setPlaceHealth(volumes.PlaceHealth{Fault: "away", Backups: []string{"data"}})
		},
		"BACKUP_DAMAGED": func(p *troubled, on bool) {
			p.runWithVolumes("data")
			p.setPlaceHealth(volumes.PlaceHealth{Damage: When(on, []volumes.Damage{{Volume: "data", File: "data/config"}})})
		},
		"BACKUPS_OF_REMOVED_VOLUMES": func(p *troubled, on bool) {
			if !on {
				_, _, err := p.PruneBackups(Ctx, model.PruneBackupsInput{IDs: []string{"first/old"}})
				WantCode(p.T, err, "")
				return
			}
			dir := p.T.TempDir()
			WantCode(p.T, os.CopyFS(dir, fstest.MapFS{"old/snapshots/0000abcd": {Data: []byte("x")}}), "")
			info := p.ServerInfo()
			line, _ := json.Marshal(place.Line{ID: place.First, Cluster: info.ClusterUID, Epoch: info.Epoch})
			WantCode(p.T, os.CopyFS(dir, fstest.MapFS{place.Dir(info.Epoch) + "/_line.json": {Data: line}}), "")
			p.UsePlace(p.T, dir)
			files := p.VolumeTarget.(*AnyPlace).Files.Load()
			p.attach(func(r *registry.Registry) { r.VolumeTarget.(*AnyPlace).Files.Store(files) })
			p.commit(func(_ state.View, w *state.Writes) {
				w.VolumeRecord(&model.VolumeRecord{Name: "old", Backups: []model.VolumeBackup{{ID: "0000abcd"}}}, "")
			})
		},
		"SERVER_NOT_BACKED_UP": func(p *troubled, on bool) {
			p.runWithVolumes("data")
			p.attach(archive.AttachTo)
			p.Alter = nil // it does not know the services of a restarted server
			if !on {
				setUp(p, false)
			}
		},
		"BACKUPS_INHERITED": func(p *troubled, on bool) {
			if !on {
				WantCode(p.T, os.RemoveAll(root+"/data"), "")
				reopen(p.Alerted, p.setup)
				return
			}
			root = p.T.TempDir()
			p.UsePlace(p.T, root)
			files, info := p.VolumeTarget.(*AnyPlace).Files.Load(), p.ServerInfo()
			// A real restore would end the watch that the test follows.
			fork := place.Fork{Line: place.First, Backups: map[string][]string{"data": {"0000abcd"}}}
			line, _ := json.Marshal(place.Line{ID: info.Epoch, Cluster: info.ClusterUID, Epoch: info.Epoch, Ancestors: []place.Fork{fork}})
			WantCode(p.T, os.CopyFS(root, fstest.MapFS{
				"data/snapshots/0000abcd":             {Data: []byte("x")},
				place.Dir(info.Epoch) + "/_line.json": {Data: line},
			}), "")
			p.attach(func(r *registry.Registry) { r.VolumeTarget.(*AnyPlace).Files.Store(files) })
		},
	}
}

func (p *troubled) setPlaceHealth(health volumes.PlaceHealth) {
	p.commit(func(_ state.View, w *state.Writes) {
		volumes.ChangePlaceHealth(w, "", func(_ state.View, h *volumes.PlaceHealth) { *h = health })
	})
}

// stepPlants has a step whose trial run fails.
func stepPlants() map[string]plant {
	return map[string]plant{model.StepFailing: func(p *troubled, on bool) {
		p.tick = func() { Step(Ctx, p.Registry, "continue a test", When(on, errors.New("a defect"))) }
	}}
}

func plantFollowingFailed(p *troubled, on bool) {
	if !on {
		p.ImageSource.(*MovingTags).Digits.Store(WebTag, "1")
		p.Must(p.CheckProjectTags(Ctx, model.CheckProjectTagsInput{Name: "shop"}))
		return
	}
	tags := &MovingTags{}
	tags.Digits.Store(WebTag, "1")
	p.Pass(time.Second) // two starts of a server at one instant look like a restore
	p.attach(tags.Attach)
	in := ShopFile("web")
	in.Apps[0].App.Image = new(WebTag)
	p.Up(in)
	tags.Digits.Delete(WebTag)
	p.Must(p.FollowProject(Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@every 10s"}))
	p.run(35 * time.Second)
	p.Must(p.FollowProject(Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@yearly"}))
}
