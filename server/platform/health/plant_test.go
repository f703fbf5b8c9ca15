package health_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// A fault causes the problem of one code in a new cluster of three nodes. It returns the function that repairs the
// cluster. The server may restart in between.
type fault func(t *testing.T, cluster *testCluster) (repair func())

// faultsByCode returns the fault of each problem code.
func faultsByCode() map[string]fault {
	all := map[string]fault{}
	for _, group := range []map[string]fault{
		objectFaults(), updateFaults(), serverFaults(), feedAndAlertFaults(), nodeFaults(), agentFaults(),
		volumeFaults(), domainFaults(), backupFaults(), externalServiceFaults(),
	} {
		maps.Copy(all, group)
	}
	return all
}

// causeProblem turns on the fault of a code, and returns the function that turns it off.
func causeProblem(t *testing.T, cluster *testCluster, code string) (repair func()) {
	t.Helper()
	turnOn := faultsByCode()[code]
	if turnOn == nil {
		t.Fatalf("%s has no fault in faultsByCode", code)
	}
	return turnOn(t, cluster)
}

func objectFaults() map[string]fault {
	return map[string]fault{
		"NODE_SILENT": func(t *testing.T, cluster *testCluster) func() {
			cluster.silenceAgents("n1")
			return func() { cluster.resumeAgents(t, "n1") }
		},
		"BRAKE": func(t *testing.T, cluster *testCluster) func() {
			cluster.silenceAgents("n1", "n2")
			return func() { cluster.resumeAgents(t, "n1", "n2") }
		},
		"APP_UNHEALTHY": func(t *testing.T, cluster *testCluster) func() {
			runAppWithDefaults(t, cluster, "worker")
			cluster.simulateCommand("worker", crashes)
			return func() { cluster.simulateCommand("worker", runsHealthy) }
		},
		"INSTANCE_UNHEALTHY": func(t *testing.T, cluster *testCluster) func() {
			cluster.editReports(func(report *model.InstanceReportInput) { report.Status = model.Failed })
			launchFirstInstance(t, cluster)
			return func() { terminateFirstInstance(t, cluster) }
		},
		"QUEUE_BLOCKED": func(t *testing.T, cluster *testCluster) func() {
			job := model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Ephemeral: true, Queue: true}
			job.NodeSelector = model.Map{"zone": "none"}
			cluster.Launch(t, job)
			return func() { terminateFirstInstance(t, cluster) }
		},
		"SERVICE_UNHEALTHY": func(t *testing.T, cluster *testCluster) func() {
			deployServiceOnFirstInstance(t, cluster, "plain")
			cluster.simulateCommand("plain", exitsWithError)
			return func() { terminateFirstInstance(t, cluster) }
		},
		"JOB_FAILING": func(t *testing.T, cluster *testCluster) func() {
			cluster.deployAndWait(t, shopProject(appSpec{Name: "web"}))
			cluster.SetJob(fixture.TidyJob("0 12 * * *"))
			cluster.simulateCommand("tidy", exitsWithError)
			cluster.RunJob()
			return func() {
				cluster.simulateCommand("tidy", exitsSuccessfully)
				cluster.RunJob()
			}
		},
		"IMAGE_PULL_FAILED": func(_ *testing.T, cluster *testCluster) func() {
			cluster.restartServerWith(func(r *registry.Registry) {
				r.ImageSource, r.Logins = emptyImageRegistry{}, r.Store.(base.Logins)
			})
			_, _, _ = cluster.Catalog.PullImage(fixture.Ctx, model.PullImageInput{Reference: "images.test/typo:1"})
			return func() {} // the problem ends by itself
		},
	}
}

// runAppWithDefaults runs an app whose only setting is its command, which is its name.
func runAppWithDefaults(t *testing.T, cluster *testCluster, name string) {
	t.Helper()
	_, err := cluster.Apps.DeployApp(fixture.Ctx,
		model.DeployAppInput{Name: name, AppSettings: model.AppSettings{Command: []string{name}}})
	fixture.NoError(t, err)
	cluster.Wait(40 * time.Second)
}

// launchFirstInstance launches i-1 on n1.
func launchFirstInstance(t *testing.T, cluster *testCluster) {
	t.Helper()
	cluster.Launch(t, model.LaunchInstanceInput{Type: model.Small, Image: "minimal", NodeID: new("n1")})
	cluster.RunFor(time.Second)
}

func terminateFirstInstance(t *testing.T, cluster *testCluster) {
	t.Helper()
	_, _, err := cluster.Fleet.TerminateInstance(fixture.Ctx, "i-1")
	fixture.NoError(t, err)
}

// deployServiceOnFirstInstance launches i-1 on n1, and deploys svc-1 there, which is published in the feed.
func deployServiceOnFirstInstance(t *testing.T, cluster *testCluster, command string) {
	t.Helper()
	launchFirstInstance(t, cluster)
	service := fixture.Web("i-1")
	service.Command = []string{command}
	service.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	cluster.Must(cluster.Services.DeployService(fixture.Ctx, service))
}

func updateFaults() map[string]fault {
	return map[string]fault{
		"RELEASE_FAILED": func(_ *testing.T, cluster *testCluster) func() {
			cluster.Runs(webApp())
			cluster.simulateCommand("bad", crashes)
			cluster.MustDeploy(model.DeployAppInput{AppSettings: model.AppSettings{Command: []string{"bad"}}})
			return func() { cluster.Runs(webApp()) }
		},
		"ROLLOUT_PAUSED": func(_ *testing.T, cluster *testCluster) func() {
			app := webApp()
			app.Replicas = new(2)
			cluster.Runs(app)
			cluster.MustDeploy(model.DeployAppInput{Env: model.Map{"A": "new"}})
			cluster.Must(cluster.Apps.PauseRollout(fixture.Ctx, "web"))
			return func() { cluster.Must(cluster.Apps.ResumeRollout(fixture.Ctx, "web")) }
		},
		"VERSION_BROKEN": func(t *testing.T, cluster *testCluster) func() {
			cluster.restartServerWith(func(r *registry.Registry) {
				r.FetchPage = func(_ context.Context, request model.PageRequest) (model.PageAnswer, error) {
					return fixture.AnswerAsProxy(r, request), nil
				}
			})
			cluster.deployAndWait(t, proxiedShopAnswering(http.StatusOK))
			cluster.startUpdate(t, proxiedShopAnswering(http.StatusInternalServerError))
			return func() { cluster.deployAndWait(t, proxiedShopAnswering(http.StatusOK)) }
		},
		"MIGRATION_OVERDUE": func(t *testing.T, cluster *testCluster) func() {
			cluster.deployAndWait(t, fixture.ThreeTiers("migrate", "web"))
			cluster.startUpdate(t, fixture.ThreeTiers("slow-migration", "web2"))
			return func() { cluster.simulateCommand("slow-migration", exitsSuccessfully) }
		},
		"SLOW_START": func(t *testing.T, cluster *testCluster) func() {
			const oldImage, newImage = 1, 2
			cluster.simulateCommand("slow", runsUnhealthy)
			cluster.deployAndWait(t, cluster.WithImage(oldImage, shopProject(appSpec{Name: "web", Volume: "data"})))
			cluster.startUpdate(t, cluster.WithImage(newImage,
				shopProject(appSpec{Name: "web", Command: "slow", Volume: "data"})))
			cluster.RunFor(5 * time.Minute)
			return func() { cluster.simulateCommand("slow", runsHealthy) }
		},
		"SECRET_OUTDATED": func(t *testing.T, cluster *testCluster) func() {
			fixture.SetSecret(t, cluster.Registry, "shop/pw", "old")
			cluster.deployAndWait(t, fixture.WithSecret(shopProject(appSpec{Name: "web"})))
			cluster.editReports(func(report *model.InstanceReportInput) {
				for index, service := range report.Services {
					const firstWithNewSecret = 2
					if cluster.View().Service(service.ID).Replica.Release == firstWithNewSecret {
						applyBehaviour(&report.Services[index], exitsWithError)
					}
				}
			})
			fixture.SetSecret(t, cluster.Registry, "shop/pw", "new")
			return func() { fixture.SetSecret(t, cluster.Registry, "shop/pw", "new") } // starts a third release
		},
		"FOLLOWING_FAILED": followATagThatIsGone,
	}
}

func followATagThatIsGone(t *testing.T, cluster *testCluster) (repair func()) {
	images := &fixture.MovingTags{}
	images.Digits.Store(fixture.WebTag, "1")
	cluster.Advance(time.Second) // two starts of a server at one instant look like a restore
	cluster.restartServerWith(images.Attach)
	project := shopProject(appSpec{Name: "web"})
	project.Apps[0].App.Image = new(fixture.WebTag)
	cluster.deployAndWait(t, project)
	images.Digits.Delete(fixture.WebTag)
	cluster.Must(cluster.Following.Follow(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@every 10s"}))
	cluster.RunFor(35 * time.Second)
	cluster.Must(cluster.Following.Follow(fixture.Ctx, model.FollowProjectInput{Name: "shop", Schedule: "@yearly"}))
	return func() {
		images.Digits.Store(fixture.WebTag, "1")
		cluster.Must(cluster.Following.Check(fixture.Ctx, model.CheckProjectTagsInput{Name: "shop"}))
	}
}

// proxiedShopAnswering returns a project whose domain leads to a proxy in front of the app web. The command of web is
// the HTTP status with which fixture.AnswerAsProxy answers.
func proxiedShopAnswering(status int) model.ApplyProjectInput {
	return fixture.ProxiedFile(strconv.Itoa(status))
}

func serverFaults() map[string]fault {
	// failPart restarts the server with a part that fails until the repair.
	failPart := func(replace func(r *registry.Registry, fails *atomic.Bool)) fault {
		return func(_ *testing.T, cluster *testCluster) func() {
			fails := newSetFlag()
			cluster.restartServerWith(func(r *registry.Registry) { replace(r, fails) })
			return func() { fails.Store(false) }
		}
	}
	return map[string]fault{
		"BACKUP_LATE": failPart(func(r *registry.Registry, fails *atomic.Bool) {
			r.Core.Backups = lateBackups{isLate: fails}
		}),
		"BACKUPS_NOT_ENCRYPTED": failPart(func(r *registry.Registry, fails *atomic.Bool) {
			r.Core.Backups = plainBackups{SlowArchive: &fixture.SlowArchive{}, isPlain: fails}
		}),
		"AUTHORITY_EXPIRING": failPart(func(r *registry.Registry, fails *atomic.Bool) {
			r.Certificates = expiringAuthority{expires: fails}
		}),
		"DISK_LOW": failPart(func(r *registry.Registry, fails *atomic.Bool) {
			r.Store = storeOnLowDisk{Store: r.Store, isLow: fails}
		}),
		"DISK_FAILED": failPart(func(r *registry.Registry, fails *atomic.Bool) {
			r.Store = storeOnFailingDisk{Store: r.Store, fails: fails}
		}),
		"FILES_DAMAGED": func(_ *testing.T, cluster *testCluster) func() {
			isLost := newSetFlag()
			cluster.restartServerWith(func(r *registry.Registry) { r.Files = imageFiles{isLost: isLost.Load} })
			storeImage(cluster, model.Image{Name: "box", Digest: lostDigest()})
			return func() { isLost.Store(false) }
		},
		"FORWARDING_NOT_CHOSEN": func(_ *testing.T, cluster *testCluster) func() {
			cluster.editNode("n1", func(node *model.Node) { // an upgrade
				node.Features = append(slices.Clip(node.Features), model.FeatureForwarding)
			})
			return func() {
				cluster.Must(cluster.Traffic.SetForwarding(fixture.Ctx, model.SetForwardingInput{Mode: new(model.ForwardAll)}))
			}
		},
		"UNCONFINED": func(t *testing.T, cluster *testCluster) func() {
			cluster.Runs(webApp())
			fixture.NoError(t, fixture.UseFirstDefaults(fixture.Ctx, cluster.Registry, "web"))
			cluster.Runs(model.DeployAppInput{Env: model.Map{"A": "with the older defaults"}})
			return func() { cluster.Runs(model.DeployAppInput{Runtime: model.Runtime{UserNamespace: new(false)}}) }
		},
		"INSECURE": func(_ *testing.T, cluster *testCluster) func() {
			cluster.Setup.Opts.Insecure = "192.0.2.1:9000"
			cluster.restartServer()
			return func() {
				cluster.Setup.Opts.Insecure = ""
				cluster.restartServer()
			}
		},
		"RESTORED": func(_ *testing.T, cluster *testCluster) func() {
			setCondition := func(status model.ConditionStatus) {
				condition := &model.Condition{Name: model.Restored, Status: status, Since: time.Now()}
				cluster.CommitChange(func(_ state.View, w *state.Writes) { w.Condition(condition) })
			}
			setCondition(model.Holds)
			return func() { setCondition(model.Clear) }
		},
		"EXPIRY_POSTPONED": func(t *testing.T, cluster *testCluster) func() {
			isOwnPortDown := newSetFlag()
			cluster.silenceAgents("n1")
			cluster.Setup.Opts.Probe = func(context.Context) error {
				if isOwnPortDown.Load() {
					return io.EOF
				}
				return nil
			}
			cluster.restartServer()
			return func() {
				isOwnPortDown.Store(false)
				cluster.resumeAgents(t, "n1")
			}
		},
		"SERVERS_AT_RISK": func(_ *testing.T, cluster *testCluster) func() {
			servers := &healthtest.ServerGroup{}
			cluster.restartServerWith(servers.AttachTo)
			servers.LoseServer("s3", "s3.test")
			return func() { servers.Away.Store(nil) }
		},
		model.StepFailing: func(_ *testing.T, cluster *testCluster) func() {
			outcome := errors.New("a defect")
			cluster.repeated["a step"] = func() {
				fixture.Step(fixture.Ctx, cluster.Registry, "continue a test", outcome)
			}
			return func() { outcome = nil }
		},
	}
}

// storeImage writes an image straight to the state.
func storeImage(cluster *testCluster, image model.Image) {
	cluster.CommitChange(func(_ state.View, w *state.Writes) { w.Image(&image, "") })
}

func feedAndAlertFaults() map[string]fault {
	return map[string]fault{
		"FEED_UNREACHABLE": func(_ *testing.T, cluster *testCluster) func() {
			cluster.Discovery.FeedSynced()
			cluster.repeated["loss of the feed"] = func() { cluster.Discovery.FeedLost("no answer") }
			return func() {
				delete(cluster.repeated, "loss of the feed")
				cluster.Discovery.FeedSynced()
			}
		},
		"FEED_FLAWED": func(_ *testing.T, cluster *testCluster) func() {
			feed := &fixture.Feed{}
			setFlaw := func(flaw string) {
				feed.Mu.Lock()
				defer feed.Mu.Unlock()
				feed.FoundFlaw = flaw
			}
			cluster.restartServerWith(func(r *registry.Registry) { r.Feed = feed })
			setFlaw("it has too few replicas")
			return func() { setFlaw("") }
		},
		"ALERTS_UNDELIVERED": func(_ *testing.T, cluster *testCluster) func() {
			receiver := cluster.Other
			target := model.AddAlertTargetInput{
				Name:           "ping",
				URL:            receiver.URL,
				HeartbeatEvery: new(time.Minute),
				Replace:        true,
			}
			receiver.Refuse(func(inbox.Item) int { return http.StatusBadGateway })
			cluster.AddTarget(target)
			return func() {
				const accept = 0
				receiver.Refuse(func(inbox.Item) int { return accept })
				cluster.AddTarget(target)
			}
		},
	}
}

func nodeFaults() map[string]fault {
	return map[string]fault{
		"INSTANCES_NOT_ENDING": func(t *testing.T, cluster *testCluster) func() {
			launchFirstInstance(t, cluster)
			terminateFirstInstance(t, cluster)
			cluster.silenceAgents("n1")
			return func() { cluster.resumeAgents(t, "n1") }
		},
		"CAPACITY_EXCEEDED": func(t *testing.T, cluster *testCluster) func() {
			launchFirstInstance(t, cluster) // reserves 512 MiB
			cluster.editNode("n1", func(node *model.Node) { node.MemoryMB = 300 })
			return func() { terminateFirstInstance(t, cluster) }
		},
		"ADDRESS_UNREACHABLE": func(t *testing.T, cluster *testCluster) func() {
			launchFirstInstance(t, cluster)
			cluster.editNode("n1", func(node *model.Node) { node.Subnet = "10.213.99.0/24" })
			return func() { terminateFirstInstance(t, cluster) }
		},
		"SERVICE_FLAPPING": func(t *testing.T, cluster *testCluster) func() {
			deployServiceOnFirstInstance(t, cluster, "plain")
			next, afterNext := runsUnhealthy, runsHealthy
			cluster.repeated["flapping"] = func() {
				cluster.simulateCommand("plain", next)
				next, afterNext = afterNext, next
			}
			return func() { terminateFirstInstance(t, cluster) }
		},
	}
}

// agentFaults returns the faults that an agent reports as conditions of its node.
func agentFaults() map[string]fault {
	faults := map[string]fault{}
	for _, group := range []struct {
		condition model.NodeConditionInput // without its code and message
		codes     []string
	}{
		{
			condition: model.NodeConditionInput{},
			codes: []string{
				"CANNOT_LAUNCH", "NETWORK_NOT_REPAIRED", "PATH_MISSING", "PATH_NOT_ENCRYPTED", "FORWARDING_DROPPED",
				"DIRECTORY_NOT_APPLIED", "NAME_SERVICE_FAILED", "DISK_FULL", "DISK_READ_ONLY", "SERVICES_RESTRICTED",
				"LAUNCHES_FAILING",
			},
		},
		{
			condition: model.NodeConditionInput{Object: "i-1"},
			codes: []string{
				"OUT_OF_MEMORY", "OUT_OF_PROCESSES", "RECORD_DAMAGED", "FILES_WITHHELD", "MOUNT_FULL", "SLOW_BOOT",
				"MOUNT_HIDDEN", "DATA_NOT_KEPT",
			},
		},
		{
			condition: model.NodeConditionInput{Notice: true},
			codes:     []string{"SIMULATED", "INGRESS_PORT_IN_USE", "INGRESS_FAILED", "RESOLVER_SILENT"},
		},
		{
			condition: model.NodeConditionInput{Object: "i-1", Notice: true},
			codes:     []string{"DNS_FLOOD", "PORT_UNREACHABLE", "UNITS_FAILED", "LINK_RENAMED"},
		},
	} {
		for _, code := range group.codes {
			condition := group.condition
			condition.Code, condition.Message = code, "as the agent says"
			faults[code] = func(t *testing.T, cluster *testCluster) func() {
				launchFirstInstance(t, cluster)
				cluster.keepReportingConditions(t, "n1", condition)
				return func() {
					terminateFirstInstance(t, cluster)
					cluster.keepReportingConditions(t, "n1")
				}
			}
		}
	}
	return faults
}

func domainFaults() map[string]fault {
	reportOutage := func(cause routing.Cause) fault {
		return func(t *testing.T, cluster *testCluster) func() {
			cluster.deployWebApp(t, model.HostInput{Host: "a.localhost"})
			cluster.keepReportingOutage(t, "a.localhost", cause)
			return func() { cluster.keepReportingNoOutage(t) }
		}
	}
	// addDomains deploys domains one after another. The last one is the fault.
	addDomains := func(domains ...model.HostInput) fault {
		return func(t *testing.T, cluster *testCluster) func() {
			for _, domain := range domains {
				app := webApp()
				app.Hosts, app.Acknowledge = []model.HostInput{domain}, []string{model.WarnPathOpened}
				cluster.MustDeploy(app)
			}
			return func() {
				app := webApp()
				app.RemoveHosts = []string{domains[len(domains)-1].Host}
				cluster.MustDeploy(app)
			}
		}
	}
	return map[string]fault{
		"HOST_NOT_SERVED":     reportOutage(routing.Frozen),
		"HOST_IN_MAINTENANCE": reportOutage(routing.Maintenance),
		"NO_INGRESS":          addDomains(model.HostInput{Host: "a.localhost"}),
		"CERTIFICATE_FAILING": addDomains(model.HostInput{Host: "shop.example"}),
		"HOST_BYPASSED": addDomains(
			model.HostInput{Host: "a.localhost", AllowFrom: []string{"192.0.2.1"}},
			model.HostInput{Host: "b.localhost"}),
		"AUTH_APP_MISSING": addDomains(model.HostInput{
			Host:        "a.localhost",
			ForwardAuth: new("http://login:9091/verify"),
		}),
	}
}

func externalServiceFaults() map[string]fault {
	const first, second, third = "198.51.100.1", "198.51.100.2", "198.51.100.3"
	return map[string]fault{
		"SERVER_CUT_OFF": func(_ *testing.T, cluster *testCluster) func() {
			hosts := &outside.Hosts{}
			cluster.ReachOutside(hosts,
				serviceWithTCPCheck("db", first), serviceWithTCPCheck("db", second), serviceWithTCPCheck("db", third))
			hosts.Set(outside.Silent, first, second)
			return func() { hosts.Set(outside.Accepts, first, second) }
		},
		"CHECK_WARNING": func(_ *testing.T, cluster *testCluster) func() {
			hosts, db := &outside.Hosts{}, serviceWithTCPCheck("db", first)
			hosts.Answer(first, "220 ready\r\n") // which is not TLS
			db.Checks = []model.Check{{Name: "c", Kind: model.TCPCheck, TLS: true}}
			cluster.ReachOutside(hosts, db)
			return func() {
				withoutTLS := []model.Check{{Name: "c", Kind: model.TCPCheck}}
				cluster.Must(cluster.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: withoutTLS}))
			}
		},
		"SERVER_CANNOT_PING": func(_ *testing.T, cluster *testCluster) func() {
			isDenied, db := &atomic.Bool{}, serviceWithTCPCheck("db", first)
			cluster.restartServerWith(healthtest.Pinging(&outside.Hosts{}, isDenied))
			db.Checks = []model.Check{{Name: "c", Kind: model.PingCheck}}
			cluster.Must(cluster.RegisterService(fixture.Ctx, db))
			cluster.RunFor(5 * time.Second)
			isDenied.Store(true)
			return func() { isDenied.Store(false) }
		},
		"SERVER_OUT_OF_FILES": func(_ *testing.T, cluster *testCluster) func() {
			hosts := &outside.Hosts{}
			cluster.ReachOutside(hosts, serviceWithTCPCheck("db", first))
			hosts.Set(outside.OutOfFiles, first)
			return func() { hosts.Set(outside.Accepts, first) }
		},
		"SERVICE_IN_MAINTENANCE": func(t *testing.T, cluster *testCluster) func() {
			addExternalService(t, cluster, "db")
			healthtest.Maintain(t, cluster.Server, model.SetMaintenanceInput{ServiceID: "db"})
			return func() {
				healthtest.Maintain(t, cluster.Server, model.SetMaintenanceInput{ServiceID: "db", End: true})
			}
		},
		"CHECK_SECRET_MISSING": func(t *testing.T, cluster *testCluster) func() {
			fixture.SetSecret(t, cluster.Registry, "token", "one line")
			app := webApp()
			app.Checks = healthtest.SendingSecret()
			cluster.Runs(app)
			fixture.SetSecret(t, cluster.Registry, "token", "two\nlines") // which no header can carry
			return func() { fixture.SetSecret(t, cluster.Registry, "token", "one line") }
		},
	}
}
