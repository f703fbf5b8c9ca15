package deploy_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
)

// A service that wakes allocates at least its ports and a timer.
func TestManager_ANewPortWakesOnlyItsService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		defer func() { n.stop(); n.host.Close() }()
		var services []*model.ServiceAssignment
		register := func(publishes bool) {
			s := service()
			s.ID, s.Announced = model.ServiceID(fmt.Sprint("svc-", len(services)+1)), true
			if publishes {
				s.Publish = &model.Published{Port: 30000 + len(services), Protocol: model.TCP}
			}
			services = append(services, s)
			n.want(true, services...)
			synctest.Wait()
		}
		const others = 100
		for range others {
			register(false)
		}
		withPort := testing.AllocsPerRun(3, func() { register(true) })
		without := testing.AllocsPerRun(3, func() { register(false) })
		if withPort-without >= others {
			t.Errorf("a registration allocates %.0f times with a port, and %.0f times without", withPort, without)
		}
		if reported := len(n.manager.Reports(machine)); reported != len(services) {
			t.Errorf("%d services are reported, want %d", reported, len(services))
		}
	})
}
