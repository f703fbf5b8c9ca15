package problems_test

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
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// faultSwitch turns the fault of one code on or off.
type faultSwitch func(p *faultyCluster, on bool)

func plants() map[string]faultSwitch {
	all := backupPlants()
	for _, group := range []map[string]faultSwitch{
		objectPlants(), updatePlants(), serverPlants(), nodePlants(), dataPlants(), hostPlants(), stepPlants(),
		externalPlants(),
	} {
		maps.Copy(all, group)
	}
	return all
}

func objectPlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"NODE_SILENT": func(p *faultyCluster, on bool) { p.silence(on, 1) },
		"BRAKE":       func(p *faultyCluster, on bool) { p.silence(on, 2) },
		"APP_UNHEALTHY": func(p *faultyCluster, on bool) {
			startApps(p.AlertCluster, 1, nil)
			p.Acts["a0"] = fixture.When(on, "crash")
		},
		"RELEASE_FAILED": func(p *faultyCluster, on bool) {
			p.Runs(fixture.WebApp(1))
			if p.Acts["bad"] = "crash"; on {
				p.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"bad"}}})
			}
		},
		"ROLLOUT_PAUSED": func(p *faultyCluster, on bool) {
			if !on {
				p.Must(p.ResumeRollout(fixture.Ctx, "web"))
				return
			}
			p.Runs(fixture.WebApp(2))
			p.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "new"}})
			p.Must(p.PauseRollout(fixture.Ctx, "web"))
		},
		"INSTANCE_UNHEALTHY": func(p *faultyCluster, on bool) {
			p.Alter = func(_ *model.Node, m *model.InstanceReportInput) { m.Status = model.Failed }
			p.keepInstance(on)
		},
		"SERVICE_UNHEALTHY": func(p *faultyCluster, on bool) {
			p.deployService(on)
			p.Acts["plain"] = fixture.When(on, "fail")
		},
		"JOB_FAILING": func(p *faultyCluster, on bool) {
			p.Up(fixture.ShopFile("web"))
			p.SetJob(fixture.TidyJob("0 12 * * *"))
			p.Acts["tidy"] = cmp.Or(fixture.When(on, "fail"), "exit 0")
			p.RunJob()
		},
		"FOLLOWING_FAILED": plantFollowingFailed,
		"IMAGE_PULL_FAILED": func(p *faultyCluster, on bool) { // it ends by itself
			p.attach(func(r *registry.Registry) { r.ImageSource, r.Logins = brokenParts{}, r.Store.(registry.Logins) })
			if on {
				_, _, _ = p.PullImage(fixture.Ctx, model.PullImageInput{Reference: "images.test/typo:1"})
			}
		},
	}
}

func updatePlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"VERSION_BROKEN": plantBrokenVersion,
		"MIGRATION_OVERDUE": func(p *faultyCluster, on bool) {
			if on {
				p.Up(fixture.ThreeTiers("migrate", "web"))
				p.Apply(fixture.ThreeTiers("slow", "web2"))
			}
			p.Acts["slow"] = fixture.When(!on, "exit 0")
		},
		"SLOW_START": func(p *faultyCluster, on bool) {
			if p.Acts["web2"] = fixture.When(on, "sick"); on {
				p.Up(p.WithImage(1, fixture.ShopFile("web @data")))
				p.Apply(p.WithImage(2, fixture.ShopFile("web=web2 @data")))
				p.run(5 * time.Minute)
			}
		},
		"SECRET_OUTDATED": func(p *faultyCluster, on bool) {
			if on {
				fixture.SetSecret(p.T, p.Registry, "shop/pw", "old")
				p.Up(fixture.WithSecret(fixture.ShopFile("web")))
			}
			p.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
				for k, r := range m.Services {
					fixture.ApplyBehaviour(&m.Services[k], fixture.When(p.View().Service(r.ID).Replica.Release == 2, "fail"))
				}
			}
			fixture.SetSecret(p.T, p.Registry, "shop/pw", "new")
		},
	}
}

// silence makes the first nodes silent, or lets them return.
func (p *faultyCluster) silence(on bool, count int) {
	for _, n := range p.Machines[:count] {
		if p.Silent[n.UID] = on; !on {
			p.Returns(p.T, n)
		}
	}
}

// keepInstance launches i-1 on n1, or terminates it.
func (p *faultyCluster) keepInstance(on bool) {
	if on {
		p.Launch(p.T, model.LaunchInstanceInput{Type: model.Small, Image: "minimal", NodeID: new("n1")})
	} else {
		p.Must(p.TerminateInstance(fixture.Ctx, "i-1"))
	}
	p.run(time.Second)
}

func (p *faultyCluster) deployService(on bool) {
	if p.keepInstance(on); on {
		in := fixture.Web("i-1")
		in.Command = []string{"plain"}
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
		p.Must(p.DeployService(fixture.Ctx, in))
	}
}

func (p *faultyCluster) commit(write func(state.View, *state.Writes)) {
	fixture.Commit(p.T, p.Registry, func(v state.View, w *state.Writes) error {
		write(v, w)
		return nil
	})
}

func serverPlants() map[string]faultSwitch {
	servers, flawed := &serverGroup{}, &fixture.Feed{}
	return map[string]faultSwitch{
		"BACKUP_LATE": func(p *faultyCluster, _ bool) {
			p.attach(func(r *registry.Registry) { r.Deps.Backups = brokenParts{on: &p.on} })
		},
		"AUTHORITY_EXPIRING": func(p *faultyCluster, _ bool) {
			p.attach(func(r *registry.Registry) { r.Certificates = brokenParts{on: &p.on} })
		},
		"FILES_DAMAGED": func(p *faultyCluster, _ bool) {
			p.attach(func(r *registry.Registry) { r.Files = brokenParts{on: &p.on} })
			p.commit(func(_ state.View, w *state.Writes) {
				w.Image(&model.Image{Name: "box", Digest: fixture.Digest("1")}, "")
			})
		},
		"DISK_LOW": func(p *faultyCluster, _ bool) {
			p.attach(func(r *registry.Registry) { r.Store = lowDisk{r.Store, &p.on} })
		},
		"DISK_FAILED": func(p *faultyCluster, _ bool) {
			p.attach(func(r *registry.Registry) { r.Store = fullDisk{r.Store, &p.on} })
		},
		"INSECURE": func(p *faultyCluster, on bool) {
			p.setup.Opts.Insecure = fixture.When(on, "192.0.2.1:9000")
			reopen(p.AlertCluster, p.setup)
		},
		"RESTORED": func(p *faultyCluster, on bool) {
			c := &model.Condition{Name: model.Restored, Status: cmp.Or(fixture.When(on, model.Holds), model.Clear), Since: time.Now()}
			p.commit(func(_ state.View, w *state.Writes) { w.Condition(c) })
		},
		"EXPIRY_POSTPONED": func(p *faultyCluster, on bool) {
			p.silence(on, 1)
			p.setup.Opts.Probe = func(context.Context) error { return fixture.When(p.on.Load(), io.EOF) }
			p.attach(func(*registry.Registry) {})
		},
		"SERVERS_AT_RISK": func(p *faultyCluster, on bool) {
			p.attach(servers.attachTo)
			if servers.away.Store(nil); on {
				servers.loseServer("s3", "s3.test")
			}
		},
		"FEED_UNREACHABLE": func(p *faultyCluster, on bool) {
			p.FeedSynced()
			p.tick = fixture.When(on, func() { p.FeedLost("no answer") })
		},
		"FEED_FLAWED": func(p *faultyCluster, on bool) {
			p.attach(func(r *registry.Registry) { r.Feed = flawed })
			flawed.Mu.Lock()
			defer flawed.Mu.Unlock()
			flawed.FoundFlaw = fixture.When(on, "it has too few replicas")
		},
		"ALERTS_UNDELIVERED": func(p *faultyCluster, on bool) {
			p.Other.Refuse(func(inbox.Item) int { return fixture.When(on, http.StatusBadGateway) })
			p.AddTarget(model.AddAlertTargetInput{Name: "ping", URL: p.Other.URL, HeartbeatEvery: new(time.Minute), Replace: true})
		},
	}
}

func nodePlants() map[string]faultSwitch {
	editNode := func(p *faultyCluster, edit func(*model.Node)) {
		p.commit(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n1").Clone()
			edit(n)
			w.Node(n, "")
		})
	}
	all := map[string]faultSwitch{
		"INSTANCES_NOT_ENDING": func(p *faultyCluster, on bool) {
			if on {
				p.keepInstance(true)
				p.Must(p.TerminateInstance(fixture.Ctx, "i-1"))
			}
			p.silence(on, 1)
		},
		"CAPACITY_EXCEEDED": func(p *faultyCluster, on bool) {
			p.keepInstance(on)
			editNode(p, func(n *model.Node) { n.MemoryMB = 300 })
		},
		"ADDRESS_UNREACHABLE": func(p *faultyCluster, on bool) {
			p.keepInstance(on)
			editNode(p, func(n *model.Node) { n.Subnet = "10.213.99.0/24" })
		},
		"SERVICE_FLAPPING": func(p *faultyCluster, on bool) {
			p.deployService(on)
			p.tick = func() { p.Acts["plain"] = fixture.When(p.Acts["plain"] == "", "sick") }
		},
	}
	reported := func(codes string, c model.NodeConditionInput) {
		for code := range strings.FieldsSeq(codes) {
			all[code] = func(p *faultyCluster, on bool) {
				c.Code, c.Message = code, "as the agent says"
				p.keepInstance(on)
				p.tick = func() {
					conditions := fixture.When(on, []model.NodeConditionInput{c})
					_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &conditions})
					fixture.WantCode(p.T, err, "")
				}
			}
		}
	}
	reported(`CANNOT_LAUNCH NETWORK_NOT_REPAIRED PATH_MISSING PATH_NOT_ENCRYPTED FORWARDING_DROPPED DIRECTORY_NOT_APPLIED
		NAME_SERVICE_FAILED DISK_FULL DISK_READ_ONLY SERVICES_RESTRICTED`, model.NodeConditionInput{})
	reported("OUT_OF_MEMORY OUT_OF_PROCESSES RECORD_DAMAGED FILES_WITHHELD MOUNT_FULL SLOW_BOOT", model.NodeConditionInput{Object: "i-1"})
	reported("MOUNT_HIDDEN DATA_NOT_KEPT", model.NodeConditionInput{Object: "i-1"})
	reported("SIMULATED INGRESS_PORT_IN_USE INGRESS_FAILED RESOLVER_SILENT", model.NodeConditionInput{Notice: true})
	reported("DNS_FLOOD PORT_UNREACHABLE UNITS_FAILED LINK_RENAMED", model.NodeConditionInput{Object: "i-1", Notice: true})
	return all
}

// runWithVolumes runs web on n1, with backups.
func (p *faultyCluster) runWithVolumes(names ...string) {
	if p.Seen(fixture.Ctx).App("web") != nil {
		return
	}
	p.Must(p.SetVolumeBackupKey(fixture.Ctx, "", false))
	in := fixture.WebApp(1)
	in.NodeID, in.BackupEvery = new("n1"), new(24*time.Hour)
	for _, name := range names {
		in.Volumes = append(in.Volumes, model.VolumeMount{Name: name, Path: "/" + name})
	}
	p.Runs(in)
	p.run(2 * time.Minute)
}

func (p *faultyCluster) editRecord(name string, edit func(*model.VolumeRecord)) {
	p.runWithVolumes(name)
	p.commit(func(v state.View, w *state.Writes) {
		o := v.VolumeRecord(name).Clone()
		edit(o)
		w.VolumeRecord(o, "")
	})
}

func (p *faultyCluster) failVerification(name string, on bool) {
	p.editRecord(name, func(o *model.VolumeRecord) {
		o.Verification = &model.Verification{At: time.Now(), Restorable: !on, Reason: "damaged"}
	})
}

func keepCopy(leftBy model.OperationKind) faultSwitch {
	return func(p *faultyCluster, on bool) {
		if !on {
			p.Must(p.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "data.kept"}))
			return
		}
		p.editRecord("data", func(o *model.VolumeRecord) {
			o.Kept = []model.KeptVolume{{Name: "data.kept", Node: "n1", LeftBy: leftBy}}
		})
		p.Disks.Volumes[p.Machines[0].UID]["data.kept"] = "rows"
	}
}

func dataPlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"NEWER_DATA_KEPT":      keepCopy(model.OperationRecovery),
		"MOVED_COPIES_KEPT":    keepCopy(model.OperationMove),
		"REPLACED_COPIES_KEPT": keepCopy(""),
		"VOLUME_BACKUP_LATE": func(p *faultyCluster, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = fixture.When(on, "no room"), new(time.Now()) })
		},
		"DATA_NOT_BACKED_UP": func(p *faultyCluster, on bool) {
			p.run(time.Second) // two starts of a server must not have the same time
			p.setup.Opts.Installed = true
			p.attach(func(*registry.Registry) {})
			p.Alter = nil // it does not know the services of a restarted server
			in := fixture.WebApp(1)
			in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
			in.BackupEvery = fixture.When(!on, new(24*time.Hour))
			if !on {
				p.Must(p.SetVolumeBackupKey(fixture.Ctx, "", false))
			}
			p.Runs(in)
		},
		"VOLUME_BACKUP_UNVERIFIED": func(p *faultyCluster, on bool) { p.failVerification("data", on) },
		"VOLUME_BACKUP_SLOW": func(p *faultyCluster, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Paused = fixture.When(on, model.DefaultBackupPause) })
		},
		"VOLUME_MISSING": func(p *faultyCluster, on bool) {
			p.commit(func(v state.View, w *state.Writes) {
				n := v.LiveNode("n1").Clone()
				n.Features = append(slices.Clip(n.Features), model.FeatureVolumeIDs)
				w.Node(n, "")
			})
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat("a", 16)}}
			p.runWithVolumes("data")
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat(cmp.Or(fixture.When(on, "b"), "a"), 16)}}
		},
	}
}

func (p *faultyCluster) keepHost(on bool, h model.HostInput) {
	in := fixture.WebApp(1)
	in.Hosts, in.RemoveHosts = fixture.When(on, []model.HostInput{h}), fixture.When(!on, []string{h.Host})
	p.MustDeploy(in)
}

// reportOutage lets the ingress of n1 report a cause for a.localhost; "" for none.
func (p *faultyCluster) reportOutage(cause string) {
	outages := fixture.When(cause != "", []model.HostOutageInput{{Host: "a.localhost", App: "app-1", Cause: cause}})
	_, err := p.Hosts().Report(fixture.Ctx, model.ReportIngressInput{UID: p.Machines[0].UID, Incarnation: 1, Outages: outages})
	fixture.WantCode(p.T, err, "")
}

func plantOutage(cause string) faultSwitch {
	return func(p *faultyCluster, on bool) {
		p.keepHost(true, model.HostInput{Host: "a.localhost"})
		p.tick = func() { p.reportOutage(fixture.When(on, cause)) }
	}
}

func hostPlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"HOST_NOT_SERVED":     plantOutage("frozen"),
		"HOST_IN_MAINTENANCE": plantOutage("maintenance"),
		"NO_INGRESS":          func(p *faultyCluster, on bool) { p.keepHost(on, model.HostInput{Host: "a.localhost"}) },
		"CERTIFICATE_FAILING": func(p *faultyCluster, on bool) { p.keepHost(on, model.HostInput{Host: "shop.example"}) },
		"HOST_BYPASSED": func(p *faultyCluster, on bool) {
			p.keepHost(true, model.HostInput{Host: "a.localhost", AllowFrom: []string{"192.0.2.1"}})
			p.keepHost(on, model.HostInput{Host: "b.localhost"})
		},
		"AUTH_APP_MISSING": func(p *faultyCluster, on bool) {
			p.keepHost(on, model.HostInput{Host: "a.localhost", ForwardAuth: new("http://login:9091/verify")})
		},
	}
}

func backupPlants() map[string]faultSwitch {
	archive, contested, root := &fixture.SlowArchive{}, &fixture.SlowArchive{}, ""
	setUp := func(p *faultyCluster, on bool) {
		archive.Flawed.Store(on)
		p.attach(archive.AttachTo)
		p.Must(p.SetUpBackups(fixture.Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
	}
	return map[string]faultSwitch{
		"BACKUP_PLACE_UNSAFE":      setUp,
		"BACKUPS_OF_OTHER_SERVERS": setUp,
		"BACKUP_PLACE_CONTESTED": func(p *faultyCluster, on bool) {
			contested.RivalAt.Store(fixture.When(on, new(time.Now())))
			p.attach(contested.AttachTo)
			p.Must(p.SetUpBackups(fixture.Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
		},
		"BACKUP_PLACE_FAILING": func(p *faultyCluster, on bool) {
			p.editRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = fixture.When(on, "away"), new(time.Now()) })
			p.setPlaceHealth(volumes.PlaceHealth{Fault: "away", Backups: []string{"data"}})
		},
		"BACKUP_DAMAGED": func(p *faultyCluster, on bool) {
			p.runWithVolumes("data")
			p.setPlaceHealth(volumes.PlaceHealth{Damage: fixture.When(on, []volumes.Damage{{Volume: "data", File: "data/config"}})})
		},
		"BACKUPS_OF_REMOVED_VOLUMES": func(p *faultyCluster, on bool) {
			if !on {
				_, _, err := p.PruneBackups(fixture.Ctx, model.PruneBackupsInput{IDs: []string{"first/old"}})
				fixture.WantCode(p.T, err, "")
				return
			}
			dir := p.T.TempDir()
			fixture.WantCode(p.T, os.CopyFS(dir, fstest.MapFS{"old/snapshots/0000abcd": {Data: []byte("x")}}), "")
			info := p.ServerInfo()
			line, _ := json.Marshal(place.Line{ID: place.First, Cluster: info.ClusterUID, Epoch: info.Epoch})
			fixture.WantCode(p.T, os.CopyFS(dir, fstest.MapFS{place.Dir(info.Epoch) + "/_line.json": {Data: line}}), "")
			p.UsePlace(p.T, dir)
			files := p.VolumeTarget.(*fixture.AnyPlace).Files.Load()
			p.attach(func(r *registry.Registry) { r.VolumeTarget.(*fixture.AnyPlace).Files.Store(files) })
			p.commit(func(_ state.View, w *state.Writes) {
				w.VolumeRecord(&model.VolumeRecord{Name: "old", Backups: []model.VolumeBackup{{ID: "0000abcd"}}}, "")
			})
		},
		"SERVER_NOT_BACKED_UP": func(p *faultyCluster, on bool) {
			p.runWithVolumes("data")
			p.attach(archive.AttachTo)
			p.Alter = nil // it does not know the services of a restarted server
			if !on {
				setUp(p, false)
			}
		},
		"BACKUPS_INHERITED": func(p *faultyCluster, on bool) {
			if !on {
				fixture.WantCode(p.T, os.RemoveAll(root+"/data"), "")
				reopen(p.AlertCluster, p.setup)
				return
			}
			root = p.T.TempDir()
			p.UsePlace(p.T, root)
			files, info := p.VolumeTarget.(*fixture.AnyPlace).Files.Load(), p.ServerInfo()
			// A real restore would end the watch that the test follows.
			fork := place.Fork{Line: place.First, Backups: map[string][]string{"data": {"0000abcd"}}}
			line, _ := json.Marshal(place.Line{ID: info.Epoch, Cluster: info.ClusterUID, Epoch: info.Epoch, Ancestors: []place.Fork{fork}})
			fixture.WantCode(p.T, os.CopyFS(root, fstest.MapFS{
				"data/snapshots/0000abcd":             {Data: []byte("x")},
				place.Dir(info.Epoch) + "/_line.json": {Data: line},
			}), "")
			p.attach(func(r *registry.Registry) { r.VolumeTarget.(*fixture.AnyPlace).Files.Store(files) })
		},
	}
}

func (p *faultyCluster) setPlaceHealth(health volumes.PlaceHealth) {
	p.commit(func(_ state.View, w *state.Writes) {
		volumes.ChangePlaceHealth(w, "", func(_ state.View, h *volumes.PlaceHealth) { *h = health })
	})
}

// stepPlants has a step whose trial run fails.
func stepPlants() map[string]faultSwitch {
	return map[string]faultSwitch{model.StepFailing: func(p *faultyCluster, on bool) {
		p.tick = func() {
			fixture.Step(fixture.Ctx, p.Registry, "continue a test", fixture.When(on, errors.New("a defect")))
		}
	}}
}

func plantFollowingFailed(p *faultyCluster, on bool) {
	if !on {
		p.ImageSource.(*fixture.MovingTags).Digits.Store(fixture.WebTag, "1")
		p.Must(p.CheckProjectTags(fixture.Ctx, model.CheckProjectTagsInput{Name: "shop"}))
		return
	}
	tags := &fixture.MovingTags{}
	tags.Digits.Store(fixture.WebTag, "1")
	p.Advance(time.Second) // two starts of a server at one instant look like a restore
	p.attach(tags.Attach)
	in := fixture.ShopFile("web")
	in.Apps[0].App.Image = new(fixture.WebTag)
	p.Up(in)
	tags.Digits.Delete(fixture.WebTag)
	p.Must(p.FollowProject(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@every 10s"}))
	p.run(35 * time.Second)
	p.Must(p.FollowProject(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@yearly"}))
}

func plantBrokenVersion(p *faultyCluster, on bool) {
	p.attach(func(r *registry.Registry) {
		r.FetchPage = func(_ context.Context, request model.PageRequest) (model.PageAnswer, error) {
			return fixture.AnswerAsProxy(r, request), nil
		}
	})
	p.Up(fixture.ProxiedFile("good"))
	if on {
		p.Apply(fixture.ProxiedFile("500"))
	}
}
