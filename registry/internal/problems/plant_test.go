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
	"sync/atomic"
	"testing/fstest"
	"time"

	"github.com/muster-cloud/muster/internal/backup/place"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
	"github.com/muster-cloud/muster/registry/internal/volumes"
)

// faultSwitch turns the fault of one code on or off.
type faultSwitch func(p *healthtest.FaultyCluster, on bool)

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
		"NODE_SILENT": func(p *healthtest.FaultyCluster, on bool) { p.SilenceNodes(on, 1) },
		"BRAKE":       func(p *healthtest.FaultyCluster, on bool) { p.SilenceNodes(on, 2) },
		"APP_UNHEALTHY": func(p *healthtest.FaultyCluster, on bool) {
			healthtest.StartApps(p.AlertCluster, 1, nil)
			p.Acts["a0"] = fixture.When(on, "crash")
		},
		"RELEASE_FAILED": func(p *healthtest.FaultyCluster, on bool) {
			p.Runs(fixture.WebApp(1))
			if p.Acts["bad"] = "crash"; on {
				p.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"bad"}}})
			}
		},
		"ROLLOUT_PAUSED": func(p *healthtest.FaultyCluster, on bool) {
			if !on {
				p.Must(p.ResumeRollout(fixture.Ctx, "web"))
				return
			}
			p.Runs(fixture.WebApp(2))
			p.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "new"}})
			p.Must(p.PauseRollout(fixture.Ctx, "web"))
		},
		"INSTANCE_UNHEALTHY": func(p *healthtest.FaultyCluster, on bool) {
			p.Alter = func(_ *model.Node, m *model.InstanceReportInput) { m.Status = model.Failed }
			keepInstance(p, on)
		},
		"SERVICE_UNHEALTHY": func(p *healthtest.FaultyCluster, on bool) {
			deployService(p, on)
			p.Acts["plain"] = fixture.When(on, "fail")
		},
		"JOB_FAILING": func(p *healthtest.FaultyCluster, on bool) {
			p.Up(fixture.ShopFile("web"))
			p.SetJob(fixture.TidyJob("0 12 * * *"))
			p.Acts["tidy"] = cmp.Or(fixture.When(on, "fail"), "exit 0")
			p.RunJob()
		},
		"FOLLOWING_FAILED": plantFollowingFailed,
		"IMAGE_PULL_FAILED": func(p *healthtest.FaultyCluster, on bool) { // it ends by itself
			attach(p, func(r *registry.Registry) { r.ImageSource, r.Logins = brokenParts{}, r.Store.(registry.Logins) })
			if on {
				_, _, _ = p.PullImage(fixture.Ctx, model.PullImageInput{Reference: "images.test/typo:1"})
			}
		},
	}
}

func updatePlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"VERSION_BROKEN": plantBrokenVersion,
		"MIGRATION_OVERDUE": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				p.Up(fixture.ThreeTiers("migrate", "web"))
				p.Apply(fixture.ThreeTiers("slow", "web2"))
			}
			p.Acts["slow"] = fixture.When(!on, "exit 0")
		},
		"SLOW_START": func(p *healthtest.FaultyCluster, on bool) {
			if p.Acts["web2"] = fixture.When(on, "sick"); on {
				p.Up(p.WithImage(1, fixture.ShopFile("web @data")))
				p.Apply(p.WithImage(2, fixture.ShopFile("web=web2 @data")))
				p.RunFor(5 * time.Minute)
			}
		},
		"SECRET_OUTDATED": func(p *healthtest.FaultyCluster, on bool) {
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

// keepInstance launches i-1 on n1, or terminates it.
func keepInstance(p *healthtest.FaultyCluster, on bool) {
	if on {
		p.Launch(p.T, model.LaunchInstanceInput{Type: model.Small, Image: "minimal", NodeID: new("n1")})
	} else {
		p.Must(p.TerminateInstance(fixture.Ctx, "i-1"))
	}
	p.RunFor(time.Second)
}

func deployService(p *healthtest.FaultyCluster, on bool) {
	if keepInstance(p, on); on {
		in := fixture.Web("i-1")
		in.Command = []string{"plain"}
		in.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
		p.Must(p.DeployService(fixture.Ctx, in))
	}
}

func serverPlants() map[string]faultSwitch {
	servers, flawed := &healthtest.ServerGroup{}, &fixture.Feed{}
	return map[string]faultSwitch{
		"BACKUP_LATE": func(p *healthtest.FaultyCluster, _ bool) {
			attach(p, func(r *registry.Registry) { r.Deps.Backups = brokenParts{on: &p.On} })
		},
		"AUTHORITY_EXPIRING": func(p *healthtest.FaultyCluster, _ bool) {
			attach(p, func(r *registry.Registry) { r.Certificates = brokenParts{on: &p.On} })
		},
		"FILES_DAMAGED": func(p *healthtest.FaultyCluster, _ bool) {
			attach(p, func(r *registry.Registry) { r.Files = brokenParts{on: &p.On} })
			p.CommitChange(func(_ state.View, w *state.Writes) {
				w.Image(&model.Image{Name: "box", Digest: fixture.Digest("1")}, "")
			})
		},
		"DISK_LOW": func(p *healthtest.FaultyCluster, _ bool) {
			attach(p, func(r *registry.Registry) { r.Store = lowDisk{r.Store, &p.On} })
		},
		"DISK_FAILED": func(p *healthtest.FaultyCluster, _ bool) {
			attach(p, func(r *registry.Registry) { r.Store = fullDisk{r.Store, &p.On} })
		},
		"INSECURE": func(p *healthtest.FaultyCluster, on bool) {
			p.Setup.Opts.Insecure = fixture.When(on, "192.0.2.1:9000")
			healthtest.Reopen(p.AlertCluster, p.Setup)
		},
		"RESTORED": func(p *healthtest.FaultyCluster, on bool) {
			c := &model.Condition{Name: model.Restored, Status: cmp.Or(fixture.When(on, model.Holds), model.Clear), Since: time.Now()}
			p.CommitChange(func(_ state.View, w *state.Writes) { w.Condition(c) })
		},
		"EXPIRY_POSTPONED": func(p *healthtest.FaultyCluster, on bool) {
			p.SilenceNodes(on, 1)
			p.Setup.Opts.Probe = func(context.Context) error { return fixture.When(p.On.Load(), io.EOF) }
			attach(p, func(*registry.Registry) {})
		},
		"SERVERS_AT_RISK": func(p *healthtest.FaultyCluster, on bool) {
			attach(p, servers.AttachTo)
			if servers.Away.Store(nil); on {
				servers.LoseServer("s3", "s3.test")
			}
		},
		"FEED_UNREACHABLE": func(p *healthtest.FaultyCluster, on bool) {
			p.FeedSynced()
			p.Tick = fixture.When(on, func() { p.FeedLost("no answer") })
		},
		"FEED_FLAWED": func(p *healthtest.FaultyCluster, on bool) {
			attach(p, func(r *registry.Registry) { r.Feed = flawed })
			flawed.Mu.Lock()
			defer flawed.Mu.Unlock()
			flawed.FoundFlaw = fixture.When(on, "it has too few replicas")
		},
		"ALERTS_UNDELIVERED": func(p *healthtest.FaultyCluster, on bool) {
			p.Other.Refuse(func(inbox.Item) int { return fixture.When(on, http.StatusBadGateway) })
			p.AddTarget(model.AddAlertTargetInput{Name: "ping", URL: p.Other.URL, HeartbeatEvery: new(time.Minute), Replace: true})
		},
	}
}

func nodePlants() map[string]faultSwitch {
	editNode := func(p *healthtest.FaultyCluster, edit func(*model.Node)) {
		p.CommitChange(func(v state.View, w *state.Writes) {
			n := v.LiveNode("n1").Clone()
			edit(n)
			w.Node(n, "")
		})
	}
	all := map[string]faultSwitch{
		"INSTANCES_NOT_ENDING": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				keepInstance(p, true)
				p.Must(p.TerminateInstance(fixture.Ctx, "i-1"))
			}
			p.SilenceNodes(on, 1)
		},
		"CAPACITY_EXCEEDED": func(p *healthtest.FaultyCluster, on bool) {
			keepInstance(p, on)
			editNode(p, func(n *model.Node) { n.MemoryMB = 300 })
		},
		"ADDRESS_UNREACHABLE": func(p *healthtest.FaultyCluster, on bool) {
			keepInstance(p, on)
			editNode(p, func(n *model.Node) { n.Subnet = "10.213.99.0/24" })
		},
		"SERVICE_FLAPPING": func(p *healthtest.FaultyCluster, on bool) {
			deployService(p, on)
			p.Tick = func() { p.Acts["plain"] = fixture.When(p.Acts["plain"] == "", "sick") }
		},
	}
	reported := func(codes string, c model.NodeConditionInput) {
		for code := range strings.FieldsSeq(codes) {
			all[code] = func(p *healthtest.FaultyCluster, on bool) {
				c.Code, c.Message = code, "as the agent says"
				keepInstance(p, on)
				p.Tick = func() {
					conditions := fixture.When(on, []model.NodeConditionInput{c})
					_, err := p.Heartbeat(fixture.Ctx, model.HeartbeatInput{UID: p.Machines[0].UID, Incarnation: 1, Conditions: &conditions})
					fixture.NoError(p.T, err)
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

func failVerification(p *healthtest.FaultyCluster, name string, on bool) {
	p.EditRecord(name, func(o *model.VolumeRecord) {
		o.Verification = &model.Verification{At: time.Now(), Restorable: !on, Reason: "damaged"}
	})
}

func keepCopy(leftBy model.OperationKind) faultSwitch {
	return func(p *healthtest.FaultyCluster, on bool) {
		if !on {
			p.Must(p.RemoveVolume(fixture.Ctx, model.RemoveVolumeInput{Name: "data.kept"}))
			return
		}
		p.EditRecord("data", func(o *model.VolumeRecord) {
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
		"VOLUME_BACKUP_LATE": func(p *healthtest.FaultyCluster, on bool) {
			p.EditRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = fixture.When(on, "no room"), new(time.Now()) })
		},
		"DATA_NOT_BACKED_UP": func(p *healthtest.FaultyCluster, on bool) {
			p.RunFor(time.Second) // two starts of a server must not have the same time
			p.Setup.Opts.Installed = true
			attach(p, func(*registry.Registry) {})
			p.Alter = nil // it does not know the services of a restarted server
			in := fixture.WebApp(1)
			in.Volumes = []model.VolumeMount{{Name: "data", Path: "/data"}}
			in.BackupEvery = fixture.When(!on, new(24*time.Hour))
			if !on {
				p.Must(p.SetVolumeBackupKey(fixture.Ctx, "", false))
			}
			p.Runs(in)
		},
		"VOLUME_BACKUP_UNVERIFIED": func(p *healthtest.FaultyCluster, on bool) { failVerification(p, "data", on) },
		"VOLUME_BACKUP_SLOW": func(p *healthtest.FaultyCluster, on bool) {
			p.EditRecord("data", func(o *model.VolumeRecord) { o.Paused = fixture.When(on, model.DefaultBackupPause) })
		},
		"VOLUME_MISSING": func(p *healthtest.FaultyCluster, on bool) {
			p.CommitChange(func(v state.View, w *state.Writes) {
				n := v.LiveNode("n1").Clone()
				n.Features = append(slices.Clip(n.Features), model.FeatureVolumeIDs)
				w.Node(n, "")
			})
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat("a", 16)}}
			p.RunWithVolumes("data")
			p.Disks.Directories = []model.VolumeDirectory{{Name: "data", ID: "vol-" + strings.Repeat(cmp.Or(fixture.When(on, "b"), "a"), 16)}}
		},
	}
}

func keepHost(p *healthtest.FaultyCluster, on bool, h model.HostInput) {
	in := fixture.WebApp(1)
	in.Hosts, in.RemoveHosts = fixture.When(on, []model.HostInput{h}), fixture.When(!on, []string{h.Host})
	p.MustDeploy(in)
}

// reportOutage lets the ingress of n1 report a cause for a.localhost; "" for none.
func reportOutage(p *healthtest.FaultyCluster, cause string) {
	outages := fixture.When(cause != "", []model.HostOutageInput{{Host: "a.localhost", App: "app-1", Cause: cause}})
	_, err := p.Hosts().Report(fixture.Ctx, model.ReportIngressInput{UID: p.Machines[0].UID, Incarnation: 1, Outages: outages})
	fixture.NoError(p.T, err)
}

func plantOutage(cause string) faultSwitch {
	return func(p *healthtest.FaultyCluster, on bool) {
		keepHost(p, true, model.HostInput{Host: "a.localhost"})
		p.Tick = func() { reportOutage(p, fixture.When(on, cause)) }
	}
}

func hostPlants() map[string]faultSwitch {
	return map[string]faultSwitch{
		"HOST_NOT_SERVED":     plantOutage("frozen"),
		"HOST_IN_MAINTENANCE": plantOutage("maintenance"),
		"NO_INGRESS":          func(p *healthtest.FaultyCluster, on bool) { keepHost(p, on, model.HostInput{Host: "a.localhost"}) },
		"CERTIFICATE_FAILING": func(p *healthtest.FaultyCluster, on bool) { keepHost(p, on, model.HostInput{Host: "shop.example"}) },
		"HOST_BYPASSED": func(p *healthtest.FaultyCluster, on bool) {
			keepHost(p, true, model.HostInput{Host: "a.localhost", AllowFrom: []string{"192.0.2.1"}})
			keepHost(p, on, model.HostInput{Host: "b.localhost"})
		},
		"AUTH_APP_MISSING": func(p *healthtest.FaultyCluster, on bool) {
			keepHost(p, on, model.HostInput{Host: "a.localhost", ForwardAuth: new("http://login:9091/verify")})
		},
	}
}

func backupPlants() map[string]faultSwitch {
	archive, contested, root := &fixture.SlowArchive{}, &fixture.SlowArchive{}, ""
	setUp := func(p *healthtest.FaultyCluster, on bool) {
		archive.Flawed.Store(on)
		attach(p, archive.AttachTo)
		p.Must(p.SetUpBackups(fixture.Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
	}
	return map[string]faultSwitch{
		"BACKUP_PLACE_UNSAFE":      setUp,
		"BACKUPS_OF_OTHER_SERVERS": setUp,
		"BACKUP_PLACE_CONTESTED": func(p *healthtest.FaultyCluster, on bool) {
			contested.RivalAt.Store(fixture.When(on, new(time.Now())))
			attach(p, contested.AttachTo)
			p.Must(p.SetUpBackups(fixture.Ctx, model.SetVolumeBackupTargetInput{Place: "/place"}))
		},
		"BACKUP_PLACE_FAILING": func(p *healthtest.FaultyCluster, on bool) {
			p.EditRecord("data", func(o *model.VolumeRecord) { o.Failure, o.AttemptedAt = fixture.When(on, "away"), new(time.Now()) })
			setPlaceHealth(p, volumes.PlaceHealth{Fault: "away", Backups: []string{"data"}})
		},
		"BACKUP_DAMAGED": func(p *healthtest.FaultyCluster, on bool) {
			p.RunWithVolumes("data")
			setPlaceHealth(p, volumes.PlaceHealth{Damage: fixture.When(on, []volumes.Damage{{Volume: "data", File: "data/config"}})})
		},
		"BACKUPS_OF_REMOVED_VOLUMES": func(p *healthtest.FaultyCluster, on bool) {
			if !on {
				_, _, err := p.PruneBackups(fixture.Ctx, model.PruneBackupsInput{IDs: []string{"first/old"}})
				fixture.NoError(p.T, err)
				return
			}
			dir := p.T.TempDir()
			fixture.NoError(p.T, os.CopyFS(dir, fstest.MapFS{"old/snapshots/0000abcd": {Data: []byte("x")}}))
			info := p.ServerInfo()
			line, _ := json.Marshal(place.Line{ID: place.First, Cluster: info.ClusterUID, Epoch: info.Epoch})
			fixture.NoError(p.T, os.CopyFS(dir, fstest.MapFS{place.Dir(info.Epoch) + "/_line.json": {Data: line}}))
			p.UsePlace(p.T, dir)
			files := p.VolumeTarget.(*fixture.AnyPlace).Files.Load()
			attach(p, func(r *registry.Registry) { r.VolumeTarget.(*fixture.AnyPlace).Files.Store(files) })
			p.CommitChange(func(_ state.View, w *state.Writes) {
				w.VolumeRecord(&model.VolumeRecord{Name: "old", Backups: []model.VolumeBackup{{ID: "0000abcd"}}}, "")
			})
		},
		"SERVER_NOT_BACKED_UP": func(p *healthtest.FaultyCluster, on bool) {
			p.RunWithVolumes("data")
			attach(p, archive.AttachTo)
			p.Alter = nil // it does not know the services of a restarted server
			if !on {
				setUp(p, false)
			}
		},
		"BACKUPS_INHERITED": func(p *healthtest.FaultyCluster, on bool) {
			if !on {
				fixture.NoError(p.T, os.RemoveAll(root+"/data"))
				healthtest.Reopen(p.AlertCluster, p.Setup)
				return
			}
			root = p.T.TempDir()
			p.UsePlace(p.T, root)
			files, info := p.VolumeTarget.(*fixture.AnyPlace).Files.Load(), p.ServerInfo()
			// A real restore would end the watch that the test follows.
			fork := place.Fork{Line: place.First, Backups: map[string][]string{"data": {"0000abcd"}}}
			line, _ := json.Marshal(place.Line{ID: info.Epoch, Cluster: info.ClusterUID, Epoch: info.Epoch, Ancestors: []place.Fork{fork}})
			fixture.NoError(p.T, os.CopyFS(root, fstest.MapFS{
				"data/snapshots/0000abcd":             {Data: []byte("x")},
				place.Dir(info.Epoch) + "/_line.json": {Data: line},
			}))
			attach(p, func(r *registry.Registry) { r.VolumeTarget.(*fixture.AnyPlace).Files.Store(files) })
		},
	}
}

func setPlaceHealth(p *healthtest.FaultyCluster, health volumes.PlaceHealth) {
	p.CommitChange(func(_ state.View, w *state.Writes) {
		volumes.ChangePlaceHealth(w, "", func(_ state.View, h *volumes.PlaceHealth) { *h = health })
	})
}

// stepPlants has a step whose trial run fails.
func stepPlants() map[string]faultSwitch {
	return map[string]faultSwitch{model.StepFailing: func(p *healthtest.FaultyCluster, on bool) {
		p.Tick = func() {
			fixture.Step(fixture.Ctx, p.Registry, "continue a test", fixture.When(on, errors.New("a defect")))
		}
	}}
}

func plantFollowingFailed(p *healthtest.FaultyCluster, on bool) {
	if !on {
		p.ImageSource.(*fixture.MovingTags).Digits.Store(fixture.WebTag, "1")
		p.Must(p.CheckProjectTags(fixture.Ctx, model.CheckProjectTagsInput{Name: "shop"}))
		return
	}
	tags := &fixture.MovingTags{}
	tags.Digits.Store(fixture.WebTag, "1")
	p.Advance(time.Second) // two starts of a server at one instant look like a restore
	attach(p, tags.Attach)
	in := fixture.ShopFile("web")
	in.Apps[0].App.Image = new(fixture.WebTag)
	p.Up(in)
	tags.Digits.Delete(fixture.WebTag)
	p.Must(p.FollowProject(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@every 10s"}))
	p.RunFor(35 * time.Second)
	p.Must(p.FollowProject(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@yearly"}))
}

func plantBrokenVersion(p *healthtest.FaultyCluster, on bool) {
	attach(p, func(r *registry.Registry) {
		r.FetchPage = func(_ context.Context, request model.PageRequest) (model.PageAnswer, error) {
			return fixture.AnswerAsProxy(r, request), nil
		}
	})
	p.Up(fixture.ProxiedFile("good"))
	if on {
		p.Apply(fixture.ProxiedFile("500"))
	}
}

// fullDisk is a store whose disk is full while full is set.
type fullDisk struct {
	registry.Store
	full *atomic.Bool
}

func externalPlants() map[string]faultSwitch {
	hosts, deniesPing := &outside.Hosts{}, &atomic.Bool{}
	return map[string]faultSwitch{
		"SERVER_CUT_OFF": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				p.ReachOutside(hosts, healthtest.Database(1), healthtest.Database(2), healthtest.Database(3))
			}
			hosts.Set(fixture.When(on, outside.Silent), healthtest.HostAt(1), healthtest.HostAt(2))
		},
		"CHECK_WARNING": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				hosts.Answer(healthtest.HostAt(9), "220 ready\r\n")
				p.ReachOutside(hosts, healthtest.WithChecks(healthtest.Database(9), model.Check{Kind: model.TCPCheck, TLS: true}))
				return
			}
			plain := model.UpdateServiceInput{ID: "db", Checks: []model.Check{{Name: "c", Kind: model.TCPCheck}}}
			fixture.NoError(p.T, fixture.ErrOf3(p.UpdateService(fixture.Ctx, plain)))
		},
		"SERVER_CANNOT_PING": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				p.Setup.Opened = healthtest.Pinging(hosts, deniesPing)
				healthtest.Reopen(p.AlertCluster, p.Setup)
				(&healthtest.ExternalSite{Server: p.Server, T: p.T}).AddServices(healthtest.WithChecks(healthtest.Database(8), model.Check{Kind: model.PingCheck}))
				p.RunFor(5 * time.Second)
			}
			deniesPing.Store(on)
		},
		"SERVICE_IN_MAINTENANCE": func(p *healthtest.FaultyCluster, on bool) {
			if on {
				p.ReachOutside(hosts, healthtest.Database(1))
			}
			healthtest.Maintain(p.T, p.Server, model.SetMaintenanceInput{ServiceID: "db", End: !on})
		},
		"CHECK_SECRET_MISSING": func(p *healthtest.FaultyCluster, on bool) {
			fixture.SetSecret(p.T, p.Registry, "token", "one line")
			if on {
				app := fixture.WebApp(1)
				app.Checks = healthtest.SendingSecret()
				p.Runs(app)
				fixture.SetSecret(p.T, p.Registry, "token", "two\nlines")
			}
		},
	}
}
