package registry_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

// TestService_AssignedPortRests has a retention of removed objects that is shorter than the rest.
func TestService_AssignedPortRests(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *host, *model.Service){
		"removed": removeService,
		"terminated with its instance": func(t *testing.T, h *host, _ *model.Service) {
			if _, _, err := h.TerminateInstance(ctx, h.instance.ID); err != nil {
				t.Fatal(err)
			}
			h.sequence++
			h.report(t, h.node, h.sequence, nil)
			wantStatus(t, h.world, h.instance.ID, model.Terminated)
			h.instance = h.launch(t, launch(model.Nano))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := setup{dir: t.TempDir(), opts: registry.Options{AddressRest: 20 * time.Second, TerminatedTTL: time.Second}}
			synctest.Test(t, func(t *testing.T) {
				h := newHost(t, s)
				end(t, h, exposed(t, h, 0, 30000))
				time.Sleep(19 * time.Second)
				h.stop()
				h.world = open(t, s)
				h.returns(t, h.node)
				exposed(t, h, 0, 30001)
				time.Sleep(time.Second)
				exposed(t, h, 0, 30000)
			})
		})
	}
}

func TestService_PortByNumberIsFreeAtOnce(t *testing.T) {
	t.Parallel()
	h := newHost(t, setup{})
	removeService(t, h, exposed(t, h, 30000, 30000))
	removeService(t, h, exposed(t, h, 0, 30000)) // a port that was requested by number does not rest
	exposed(t, h, 30000, 30000)                  // a port that rests can be requested by number
}

// exposed deploys a service that asks for a node port, and checks which port it gets.
func exposed(t *testing.T, h *host, asked, want int) *model.Service {
	t.Helper()
	s := h.deploy(t, func(in *model.DeployServiceInput) {
		in.Name, in.Port, in.Publish = fmt.Sprint("web", want), want, &model.Published{Port: asked, Protocol: model.TCP}
	})
	if s.Publish.Port != want {
		t.Fatalf("%s has port %d, want %d", s.ID, s.Publish.Port, want)
	}
	return s
}

func removeService(t *testing.T, h *host, s *model.Service) {
	t.Helper()
	if _, _, err := h.RemoveService(ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.tell(t, model.Running)
	wantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
}
