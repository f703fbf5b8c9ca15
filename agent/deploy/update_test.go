package deploy_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

func TestManager_AppliesAnUpdateOfARegisteredService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		ttl := func(name string) model.Check {
			return model.Check{Name: name, Kind: model.TTLCheck, Interval: time.Minute}.WithDefaults()
		}
		pass := func(name string) {
			synctest.Wait()
			if err := n.manager.ReportCheck(model.CheckRequest{Service: "svc-1", Check: name, Status: model.CheckOK}); err != nil {
				t.Fatal(err)
			}
		}
		s := *service()
		s.Announced, s.Checks, s.Publish = true, []model.Check{ttl("old")}, &model.Published{Port: 8080, Protocol: model.TCP}
		n.want(true, new(s))
		pass("old")
		n.wantSaid(30*time.Second, model.ServiceRunning, model.HealthOK)
		published := len(n.ports.published())

		s.Checks = []model.Check{ttl("new"), ttl("old")}
		n.want(true, new(s))
		if r := n.wantSaid(5*time.Second, model.ServiceRunning, model.HealthOK); len(r.Checks) != 1 {
			t.Errorf("while the new check has time for its first result, the report has %v", r.Checks)
		}
		n.wantSaid(10*time.Second, model.ServiceRunning, model.HealthUnknown)
		pass("new")
		n.wantSaid(14*time.Second, model.ServiceRunning, model.HealthOK)
		n.wantSaid(2*time.Second, model.ServiceRunning, model.HealthBad) // a minute after the report of the old one
		if more := len(n.ports.published()) - published; more != 0 {
			t.Errorf("the unchanged port was published %d more times", more)
		}

		s.Checks, s.Publish = nil, nil
		n.want(true, new(s))
		if r := n.wantSaid(time.Second, model.ServiceRunning, model.HealthOK); len(r.Checks)+len(n.ports.last()) > 0 {
			t.Errorf("the checks %v and the ports %v are left", r.Checks, n.ports.last())
		}

		n.host.Program("passes", func(*drivertest.Process) int { return 0 })
		s.Checks = []model.Check{{Name: "slow", Kind: model.ExecCheck, Command: []string{"passes"}, PassAfter: 3}}
		n.want(true, new(s))
		for range 100 {
			n.wantSaid(time.Second, model.ServiceRunning, model.HealthOK)
		}
	})
}

func TestManager_BeginsOnlyRegisteredServicesInABootThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		registered, deployed := service(), service()
		registered.Announced, registered.Publish = true, &model.Published{Port: 2222, Protocol: model.TCP}
		deployed.ID = "svc-2"
		services := []*model.ServiceAssignment{registered, deployed}
		n.manager.Want([]deploy.Machine{{Name: machine, Addr: "10.213.0.2", BootHangs: true, Services: services}})
		n.settled(time.Second)
		if ports := n.ports.last(); len(ports) != 1 || n.running() != 0 {
			t.Errorf("the ports are %v, and %d processes run", ports, n.running())
		}
	})
}

func TestManager_ReportsAHealthThatMatchesTheChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		s := service()
		s.Announced = true
		s.Checks = []model.Check{model.Check{Name: "alive", Kind: model.TTLCheck, Interval: time.Minute}.WithDefaults()}
		n.want(true, s)
		n.wantSaid(3*time.Minute, model.ServiceRunning, model.HealthBad) // its TTL has expired
		healthOf := map[model.CheckStatus]model.ServiceHealth{
			model.CheckOK:       model.HealthOK,
			model.CheckCritical: model.HealthBad,
		}
		for _, status := range slices.Repeat([]model.CheckStatus{model.CheckOK, model.CheckCritical}, 20) {
			if err := n.manager.ReportCheck(model.CheckRequest{Service: s.ID, Check: "alive", Status: status}); err != nil {
				t.Fatal(err)
			}
			early := n.lastReport() // usually before the manager has judged the new status
			if got := early.Checks[0].Status; early.Health != healthOf[got] {
				t.Fatalf("the check is %s, but the health is %s", got, early.Health)
			}
			if got := n.wantSaid(time.Second, model.ServiceRunning, healthOf[status]).Checks[0].Status; got != status {
				t.Fatalf("the check is %s, want %s", got, status)
			}
		}
	})
}
