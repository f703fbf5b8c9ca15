package services_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// TestService_AssignedPortRests has a retention of removed objects that is shorter than the rest.
func TestService_AssignedPortRests(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *fixture.Host, *model.Service){
		"removed": removeService,
		"terminated with its instance": func(t *testing.T, h *fixture.Host, _ *model.Service) {
			if _, _, err := h.TerminateInstance(fixture.Ctx, h.TheInstance.ID); err != nil {
				t.Fatal(err)
			}
			h.Sequence++
			h.Report(t, h.TheNode, h.Sequence, nil)
			fixture.WantStatus(t, h.Server, h.TheInstance.ID, model.Terminated)
			h.TheInstance = h.Launch(t, fixture.Launch(model.Nano))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := fixture.Setup{Dir: t.TempDir(), Opts: registry.Options{AddressRest: 20 * time.Second, TerminatedTTL: time.Second}}
			synctest.Test(t, func(t *testing.T) {
				h := fixture.NewHost(t, s)
				end(t, h, exposed(t, h, 0, 30000))
				time.Sleep(19 * time.Second)
				h.Stop()
				h.Server = fixture.Open(t, s)
				h.Returns(t, h.TheNode)
				exposed(t, h, 0, 30001)
				time.Sleep(time.Second)
				exposed(t, h, 0, 30000)
			})
		})
	}
}

func TestService_PortByNumberIsFreeAtOnce(t *testing.T) {
	t.Parallel()
	h := fixture.NewHost(t, fixture.Setup{})
	removeService(t, h, exposed(t, h, 30000, 30000))
	removeService(t, h, exposed(t, h, 0, 30000)) // a port that was requested by number does not rest
	exposed(t, h, 30000, 30000)                  // a port that rests can be requested by number
}

// exposed deploys a service that asks for a node port, and checks which port it gets.
func exposed(t *testing.T, h *fixture.Host, asked, want int) *model.Service {
	t.Helper()
	s := h.Deploy(t, func(in *model.DeployServiceInput) {
		in.Name, in.Port, in.Publish = fmt.Sprint("web", want), want, &model.Published{Port: asked, Protocol: model.TCP}
	})
	if s.Publish.Port != want {
		t.Fatalf("%s has port %d, want %d", s.ID, s.Publish.Port, want)
	}
	return s
}

func removeService(t *testing.T, h *fixture.Host, s *model.Service) {
	t.Helper()
	if _, _, err := h.RemoveService(fixture.Ctx, s.ID); err != nil {
		t.Fatal(err)
	}
	h.ReportStatus(t, model.Running)
	fixture.WantService(t, h, s.ID, model.ServiceRemoved, model.HealthUnknown)
}
