package discovery_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/watch"
)

func withRole(role string) model.RegistrationFilter {
	return model.RegistrationFilter{Annotations: &model.Map{"role": role}}
}

// registerRole registers a database whose priority is the number of its host.
func registerRole(t *testing.T, server *fixture.Server, host int, role string) model.Registration {
	input := model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db"}
	input.Address, input.Priority = fmt.Sprint("192.0.2.", host), &host
	if role != "" {
		input.Annotations = model.Map{"role": role, "zone": "a"}
	}
	fixture.NoError(t, fixture.ErrOf3(server.Register(fixture.Ctx, input)))
	return input.Registration()
}

func TestRegistrations_FilterAnnotationsAfterDuplicatesAndBeforePriorities(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		outdated := registerRole(t, server, 1, "primary")
		fixture.NoError(t, server.TakeForeign(fixture.Ctx, []registry.Foreign{{Subject: "s", Entry: &outdated}}))
		registerRole(t, server, 1, "standby")
		registerRole(t, server, 2, "primary")
		found, err := server.Registrations(withRole("primary"), true)
		fixture.NoError(t, err)
		if len(found.Entries) != 1 || found.Entries[0].Address != "192.0.2.2" {
			t.Errorf("entries = %v, want only 192.0.2.2", found.Entries)
		}
	})
}

func TestWatchRegistrations_DeliversADemotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		setup := fixture.Setup{Dir: t.TempDir()}
		server := fixture.Open(t, setup)
		follow := func(request watch.Request) <-chan *model.Event {
			events, err := server.WatchRegistrations(fixture.UntilEnd(t), withRole("primary"), request)
			fixture.NoError(t, err)
			return events
		}
		registerRole(t, server, 1, "primary")
		registerRole(t, server, 2, "")
		since := model.Cursor{Epoch: server.View().Meta().Epoch, Position: server.View().Head()}
		live := follow(watch.Request{Initial: true})
		fixture.Equal(t, "the present state", []string{"192.0.2.1"}, receiveEntries(live))

		registerRole(t, server, 1, "standby")
		registerRole(t, server, 1, "spare")
		registerRole(t, server, 2, "primary")
		registerRole(t, server, 2, "")
		want := []string{"192.0.2.1 left", "192.0.2.2", "192.0.2.2 left"}
		fixture.Equal(t, "the changes", want, receiveEntries(live))
		server.Stop()
		server = fixture.Open(t, setup)
		fixture.Equal(t, "the changes after a restart", want, receiveEntries(follow(watch.Request{Since: &since})))
	})
}

func receiveEntries(events <-chan *model.Event) (received []string) {
	for {
		synctest.Wait()
		select {
		case event := <-events:
			if event.Kind == model.KindRegistration {
				received = append(received, event.Entry.Address+fixture.When(event.Left, " left"))
			}
		default:
			return received
		}
	}
}
