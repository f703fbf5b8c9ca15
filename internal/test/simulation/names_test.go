package simulation_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
)

// detectionTime covers a check's interval and timeout, and the hold of a service that flaps.
const detectionTime = 25 * time.Second

// TestNames shares two names among five hosts, an app and a service in an instance. It crashes, cuts off, flaps and
// withdraws some of them, and compares each reader of the feed with those facts while the fault lasts.
func TestNames(t *testing.T) {
	for _, seed := range seeds(load.Size(6, 200)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			var c *cluster
			synctest.Test(t, func(t *testing.T) {
				c = newCluster(t, uint64(seed), flagged[bool](flagLog))
				world := &namesWorld{cluster: c, random: newRandom(c.seed, "names"), isDown: map[string]bool{}}
				world.play()
			})
			c.reportFaults(t)
		})
	}
}

type backendKind int

const (
	dialledHost backendKind = iota
	reportingHost
	appBackend
	instanceBackend
)

// backend has what is true of one member of a name. None of it comes from the server.
type backend struct {
	name, address string
	kind          backendKind

	serves, reachesServer atomic.Bool
	isRemoved             atomic.Bool
	isWithdrawn           bool
	isSilent              bool // it has worked until it lost contact
	isSuperseded          bool
}

func (b *backend) works() bool  { return b.serves.Load() && b.reachesServer.Load() && !b.isWithdrawn }
func (b *backend) isHost() bool { return b.kind == dialledHost || b.kind == reportingHost }

func (b *backend) id() model.ServiceID {
	if b.kind == instanceBackend {
		return "inner"
	}
	return model.ServiceID(b.name + "@" + b.address)
}

func (b *backend) entries() []model.RegistrationSpec {
	return []model.RegistrationSpec{{Cluster: "main", Protocol: "http", Service: b.name, Address: b.address}}
}

type namesWorld struct {
	*cluster
	random   *random
	backends []*backend
	isDown   map[string]bool // the names whose last working member has failed
}

func (w *namesWorld) server() *serverRun { return w.serverRun.Load() }

func (w *namesWorld) play() {
	var cancel context.CancelFunc
	w.ctx, cancel = context.WithCancel(context.Background())
	w.start()
	dialled := []int{5, 3, 0}[w.seed%3]
	for k, name := range []string{"web", "api", "web", "api", "web"} {
		kind := dialledHost
		if k >= dialled {
			kind = reportingHost
		}
		w.addHost(w.newBackend(name, kind))
	}
	if dialled > 0 && w.seed%2 == 0 {
		w.addInsiders()
	}
	pass(time.Minute)
	w.verifyNames()
	for step := 0; step < 14 && len(w.failed()) == 0; step++ {
		w.playStep()
	}
	cancel()
	w.tasks.Wait()
	w.stop()
	for _, node := range w.nodes {
		node.host.Close()
	}
}

func (w *namesWorld) newBackend(name string, kind backendKind) *backend {
	added := &backend{name: name, kind: kind, address: fmt.Sprint("198.51.100.", len(w.backends)+1)}
	added.serves.Store(true)
	added.reachesServer.Store(true)
	w.backends = append(w.backends, added)
	return added
}

func (w *namesWorld) addHost(host *backend) {
	must(w.register(w.server(), host))
	if host.kind == dialledHost {
		return
	}
	w.background(func() {
		for sleep(w.ctx, 4999*time.Millisecond) { // never at the instant of a step
			server := w.server()
			if server == nil || !host.serves.Load() || !host.reachesServer.Load() || host.isRemoved.Load() {
				continue
			}
			_ = w.register(server, host) // the next round repeats both
			report := model.ReportCheckInput{ServiceID: host.id(), Check: "up", Status: model.CheckOK}
			_, _ = server.ReportCheck(server.ctx, report)
		}
	})
}

func (w *namesWorld) register(server *serverRun, host *backend) error {
	input := model.RegisterServiceInput{
		Name:               host.name,
		Address:            host.address,
		Port:               80,
		Checks:             []model.Check{{Name: "up", Kind: model.TCPCheck}},
		RegisterWhenStable: host.entries(),
		IfMissing:          true,
	}
	if host.kind == reportingHost {
		input.Checks = []model.Check{{Name: "up", Kind: model.TTLCheck, Interval: 15 * time.Second}}
		input.RemoveAfter = 80 * time.Second
	}
	_, _, err := server.RegisterService(server.ctx, input)
	return err
}

// addInsiders adds an app to the name web, and a service in an instance to api.
func (w *namesWorld) addInsiders() {
	app, inner := w.newBackend("web", appBackend), w.newBackend("api", instanceBackend)
	node := w.newNode(1)
	node.joins, node.cpus, node.memory = 0, 8, 4096
	node.host.OnLaunch(nil)
	node.host.Program("probe", func(*drivertest.Process) int {
		if inner.serves.Load() {
			return 0
		}
		return 2
	})
	w.nodes = append(w.nodes, node)
	w.background(node.supervise)
	pass(5 * time.Second)
	_, err := w.server().Apps.DeployApp(w.ctx, model.DeployAppInput{Name: "site", AppSettings: model.AppSettings{
		Type:               new(model.Nano),
		Command:            []string{"idle"},
		Port:               new(80),
		Checks:             []model.Check{{Name: "up", Kind: model.ExecCheck, Command: []string{"exit", "0", ""}}},
		StableFor:          new(time.Second),
		RegisterWhenStable: app.entries(),
	}})
	must(err)
	instance, _, err := w.server().Fleet.LaunchInstance(w.ctx, model.LaunchInstanceInput{Type: model.Nano, Image: "minimal", Command: []string{"idle"}})
	must(err)
	_, _, err = w.server().RegisterService(w.ctx, model.RegisterServiceInput{
		InstanceID:         instance.ID,
		Name:               string(inner.id()),
		Port:               80,
		Checks:             []model.Check{{Name: "up", Kind: model.ExecCheck, Command: []string{"probe"}}},
		RegisterWhenStable: inner.entries(),
	})
	must(err)
}

func (w *namesWorld) playStep() {
	chosen := some(w.random, w.backends, w.random.within(1, len(w.backends)))
	act := pick(w.random, []string{"crash", "power off", "cut off", "repair", "repair", "flap", "withdraw", "wait", "restart", "isolate"})
	w.note("step: %s %v", act, addressesOf(chosen))
	switch act {
	case "crash":
		w.fail(chosen, false, true)
	case "power off":
		w.fail(chosen, false, false)
	case "cut off":
		w.fail(chosen, true, false)
	case "repair":
		w.repair(chosen)
	case "flap":
		for range 4 {
			w.fail(chosen, false, true)
			pass(detectionTime)
			w.repair(chosen)
			pass(detectionTime)
		}
	case "withdraw":
		w.withdraw(chosen)
	case "wait":
		pass(7 * time.Minute)
	case "restart":
		w.kill()
		w.start()
	case "isolate":
		w.isolateServer()
	}
	pass(detectionTime)
	w.verifyNames()
}

func (w *namesWorld) setFacts(member *backend, serves, reachesServer bool) {
	member.serves.Store(serves)
	member.reachesServer.Store(reachesServer)
	switch {
	case !reachesServer:
		w.externalHosts.Set(outside.Silent, member.address)
	case !serves:
		w.externalHosts.Set(outside.Refuses, member.address)
	default:
		w.externalHosts.Set(outside.Accepts, member.address)
	}
}

func (w *namesWorld) fail(chosen []*backend, serves, reachesServer bool) {
	for _, member := range chosen {
		canFailSo := member.isHost() || (member.kind == instanceBackend && reachesServer)
		if !canFailSo || member.isWithdrawn {
			continue
		}
		hasWorked := member.works()
		answers := reachesServer && member.kind != reportingHost
		member.isSilent = !answers && (hasWorked || member.isSilent)
		w.setFacts(member, serves, reachesServer)
		if hasWorked && len(w.members(member.name, (*backend).works)) == 0 {
			w.isDown[member.name] = true
		}
	}
}

func (w *namesWorld) repair(chosen []*backend) {
	for _, member := range chosen {
		if member.works() {
			continue
		}
		for _, other := range w.members(member.name, func(other *backend) bool { return other.isSilent }) {
			other.isSuperseded = other.isSuperseded || (member.isHost() && !member.isWithdrawn)
		}
		member.isSilent, member.isSuperseded = false, false
		w.setFacts(member, true, true)
		w.isDown[member.name] = false
		if member.isWithdrawn {
			w.setWithdrawn(member, false)
		}
	}
}

func (w *namesWorld) withdraw(chosen []*backend) {
	for _, member := range chosen {
		if member.works() {
			w.setWithdrawn(member, true)
		}
	}
}

func (w *namesWorld) setWithdrawn(member *backend, isWithdrawn bool) {
	member.isWithdrawn = isWithdrawn
	var err error
	switch {
	case member.kind == appBackend:
		scale := model.ScaleAppInput{ID: "site", Replicas: 1}
		if isWithdrawn {
			scale.Replicas = 0
		}
		_, err = w.server().Apps.ScaleApp(w.ctx, scale)
	case member.isRemoved.Swap(false):
		err = w.register(w.server(), member)
	case isWithdrawn && member.isHost() && w.random.chance(0.5):
		member.isRemoved.Store(true)
		_, _, err = w.server().RemoveService(w.ctx, member.id())
	default:
		_, err = w.server().SetMaintenance(w.ctx, model.SetMaintenanceInput{ServiceID: member.id(), End: !isWithdrawn})
	}
	must(err)
}

// isolateServer cuts all hosts off while they work. No name may become empty, also across a restart and the recovery.
func (w *namesWorld) isolateServer() {
	w.repair(w.backends)
	pass(time.Minute)
	w.fail(w.backends, true, false)
	pass(detectionTime)
	w.verifyFilledFor(10 * time.Second)
	w.kill()
	w.start()
	w.verifyFilledFor(time.Minute)
	if lucky := w.backends[:1]; lucky[0].kind == dialledHost && w.random.chance(0.5) { // a few checks get through
		w.repair(lucky)
		w.verifyFilledFor(detectionTime)
		w.fail(lucky, true, false)
		w.verifyFilledFor(detectionTime)
	}
	if w.random.chance(0.5) {
		w.repair(w.backends)
		w.verifyFilledFor(detectionTime)
	}
}

func (w *namesWorld) members(name string, keep func(*backend) bool) []*backend {
	return slices.DeleteFunc(slices.Clone(w.backends), func(member *backend) bool { return member.name != name || !keep(member) })
}

func addressesOf(members []*backend) (addresses []string) {
	for _, member := range members {
		addresses = append(addresses, member.address)
	}
	return addresses
}
