package agent_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// The offline plan leaves out registered services that the agent only checks. A boot without the server still starts
// every instance and deployed service and forwards every port. The other checks begin when the server answers.
func TestOffline_StartsEverythingButTheChecksOfRegisteredServices(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.deploy.Ports = &published{}
		withDeployed, withRegistered, idle := w.launchOffline(), w.launchOffline(), w.launchOffline()
		w.cloud.service(withDeployed, model.WantRunning)
		w.cloud.instances[idle].Idle = true
		a := w.start()
		passes := model.Check{Name: "up", Kind: model.ExecCheck, Command: []string{"exit", "0", "up"}}.WithDefaults()
		w.register(a, withDeployed, passes)
		w.register(a, withRegistered, passes)
		w.register(a, idle, passes)
		w.cloud.with(func() {
			w.cloud.revision++
			instance := w.cloud.instances[withRegistered]
			instance.since = w.cloud.revision
			instance.Services = append(instance.Services, &model.ServiceAssignment{
				ID:         "svc-99",
				Generation: 1,
				Desired:    model.WantRunning,
				Announced:  true,
				Port:       22,
				Publish:    &model.Published{Port: 2222, Protocol: model.TCP},
			})
		})
		pass(time.Minute)

		a.stop()
		portsAfterBoot := &published{}
		w.deploy.Ports = portsAfterBoot
		w.bootAlone(a)
		pass(time.Minute)

		w.wantRunning(withDeployed, withRegistered, idle)
		if machines := w.services(); !slices.Equal(machines, []string{"k3f9-i-1-1"}) {
			t.Errorf("deployed services run in %v, want one in k3f9-i-1-1", machines)
		}
		if counts := portsAfterBoot.now(); len(counts) == 0 || counts[len(counts)-1] != 1 {
			t.Errorf("the numbers of forwarded ports were %v, want 1 in the end", counts)
		}

		serverReturned := time.Now()
		w.cloud.with(func() { w.cloud.fail = nil })
		pass(time.Minute)

		checked := 0
		for _, id := range []model.InstanceID{withDeployed, withRegistered, idle} {
			for _, service := range w.cloud.seen(id).Services {
				if service.Health != model.HealthOK {
					t.Errorf("health of %s = %s, want %s", service.ID, service.Health, model.HealthOK)
				}
				if len(service.Checks) == 1 && service.Checks[0].At.After(serverReturned) {
					checked++
				}
			}
		}
		if checked != 3 {
			t.Errorf("%d registered services were checked after the server returned, want 3", checked)
		}
	})
}

// A newly registered service is reported to the server, but offline.json is not written again.
func TestOffline_ARegistrationDoesNotRewriteThePlan(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.launchOffline()
		a := w.start()
		pass(15 * time.Second)
		file := filepath.Join(w.dir, "offline.json")
		before, err := os.Stat(file)
		if err != nil {
			t.Fatal(err)
		}

		w.register(a, id)
		pass(15 * time.Second)

		if reported := len(w.cloud.seen(id).Services); reported != 1 {
			t.Fatalf("%d services are reported, want 1", reported)
		}
		if after, err := os.Stat(file); err != nil || !os.SameFile(before, after) {
			t.Errorf("the plan was replaced (error %v), want the same file", err)
		}
	})
}
