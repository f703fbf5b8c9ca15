package external_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/internal/test/healthtest"
)

func inRole(role string) model.RegisterServiceInput {
	in := healthtest.InCluster("main", healthtest.Lease(1))
	in.Replace = true
	in.RegisterWhenStable[0].Annotations = model.Map{"role": role}
	return in
}

func TestReplace_AppliesTheSettingsAndKeepsTheResults(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		own := s.NewCaller("own", model.Registrar, healthtest.OnlyDB())
		s.RegisterAs(own, inRole("primary"), "")
		s.RenewAs(own, "db", "")
		replica := inRole("replica")
		replica.RemoveAfter = 0
		service := s.RegisterAs(own, replica, "")
		fixture.Equal(t, "the service", "svc-1 HEALTHY 0s", fmt.Sprint(service.ID, " ", service.Health, " ", service.RemoveAfter))
		fixture.Equal(t, "the role", "replica", fixture.Entries(t, s.Server, "db")[0].Annotations["role"])
		fixture.Equal(t, "the revision after a repetition", service.Revision, s.RegisterAs(own, replica, "").Revision)
		replica.IfMissing = true
		s.RegisterAs(own, replica, model.Invalid)
	})
}

func TestReplace_TakesOverOnlyFromARevokedRegistrar(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		old, next := s.NewCaller("old", model.Registrar, healthtest.OnlyDB()), s.NewCaller("next", model.Registrar, healthtest.OnlyDB())
		narrow := s.NewCaller("narrow", model.Registrar, &model.KeyScope{Services: []string{"db"}, Clusters: []string{"test"}})
		s.RegisterAs(old, inRole("primary"), "")
		s.RenewAs(old, "db", "")
		s.RegisterAs(next, inRole("primary"), model.Forbidden)
		fixture.NoError(t, fixture.ErrOf3(s.RevokeAccessKey(fixture.Ctx, "old")))
		s.RegisterAs(narrow, healthtest.InCluster("test", inRole("primary")), model.Forbidden)
		s.RegisterAs(next, inRole("primary"), "")
		s.WantEmptyFeed(5 * time.Second)
		s.RenewAs(next, "svc-1", "")
		s.WantFeed(0, healthtest.Fresh(1))

		operators := inRole("primary")
		operators.Port++
		s.AddServices(operators)
		s.RegisterAs(next, operators, model.Forbidden)
	})
}

func TestMaintenance_OfARegistrar(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		own, other := s.NewCaller("own", model.Registrar, healthtest.OnlyDB()), s.NewCaller("other", model.Registrar, healthtest.OnlyDB())
		set := func(caller context.Context, in model.SetMaintenanceInput, want model.Code) {
			t.Helper()
			fixture.WantCode(t, fixture.ErrOf(s.SetMaintenance(caller, in)), want)
		}
		s.RegisterAs(own, inRole("a"), "")
		s.RenewAs(own, "db", "")
		day := model.SetMaintenanceInput{ServiceID: "svc-1", Duration: new(24 * time.Hour)}
		set(other, day, model.Forbidden)
		set(own, model.SetMaintenanceInput{ServiceID: "db"}, model.Forbidden)
		set(own, model.SetMaintenanceInput{ServiceID: "db", Duration: new(25 * time.Hour)}, model.Forbidden)
		set(own, model.SetMaintenanceInput{NodeID: "a", End: true}, model.Forbidden)
		set(own, day, "")
		s.WantEmptyFeed(0)
		s.RegisterAs(own, inRole("a"), "")
		s.WantFeed(0, healthtest.Fresh(1))
		set(fixture.Ctx, day, "")
		set(own, model.SetMaintenanceInput{ServiceID: "db", End: true}, model.Forbidden)
		s.RegisterAs(own, inRole("b"), "")
		s.WantEmptyFeed(time.Second)
	})
}

func TestMaintenance_OfANodeEndsForAServiceThatLeavesIt(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		onNode := healthtest.Database(1)
		onNode.NodeID = string(s.Join(t, "n1", 1, 1024).ID)
		s.AddServices(onNode)
		healthtest.Maintain(t, s.Server, model.SetMaintenanceInput{NodeID: onNode.NodeID})
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Address: new(healthtest.HostAt(2))}, "")
		s.WantEmptyFeed(time.Second)
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", NodeID: new("")}, "")
		s.WantFeed(time.Second, healthtest.Fresh(2))
	})
}

func TestExternal_ALookupShowsTheCallersOwnWrite(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		unchecked := healthtest.Database(1)
		unchecked.Checks = nil
		s.AddServices(unchecked, healthtest.Lease(3))
		s.WantFeed(0, healthtest.Fresh(1))
		s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", Address: new(healthtest.HostAt(2))}, "")
		s.WantFeed(0, healthtest.Fresh(2))
		fixture.NoError(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "svc-1")))
		s.WantEmptyFeed(0)
		s.RenewAs(fixture.Ctx, "db", "")
		s.WantFeed(0, healthtest.Fresh(3))
		began := time.Now()
		s.RenewAs(fixture.Ctx, "db", "")
		fixture.Equal(t, "the wait of a renewal", 0, time.Since(began))
	})
}

func TestExternal_OnlyAnHTTPCheckOfItsOwnPortRenamesItsEntry(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		s.AddServices(healthtest.Database(1))
		for _, step := range []struct {
			check model.Check
			want  string
		}{
			{model.Check{Name: "up", Kind: model.HTTPCheck, Port: 8008}, "tcp"},
			{model.Check{Name: "up", Kind: model.HTTPCheck, Port: 5432}, "http"},
			{model.Check{Name: "up", Kind: model.TCPCheck}, "http"},
		} {
			s.UpdateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: []model.Check{step.check}}, "")
			fixture.Equal(t, "protocol", step.want, s.Service("svc-1").RegisterWhenStable[0].Protocol)
		}
	})
}

func TestExternal_LimitOfAllAnnotations(t *testing.T) {
	healthtest.WithExternals(t, func(t *testing.T, s *healthtest.ExternalSite) {
		annotations := model.Map{}
		for k := range 32 { // each counts as 1 KiB
			annotations[fmt.Sprint("k", 10+k)] = strings.Repeat("x", 989)
		}
		large := func(host, entries int) model.RegisterServiceInput {
			in := healthtest.Lease(host)
			in.Replace = true
			for k := range entries {
				entry := model.RegistrationSpec{Cluster: fmt.Sprint("c", k), Protocol: "tcp", Annotations: annotations}
				in.RegisterWhenStable = append(in.RegisterWhenStable, entry)
			}
			return in
		}
		for host := range 128 {
			s.AddServices(large(host+1, 8))
		}
		manual := model.RegisterInput{Cluster: "main", Protocol: "tcp", Service: "x", Address: healthtest.HostAt(1), Annotations: annotations}
		s.RegisterAs(fixture.Ctx, large(200, 1), model.Limit)
		fixture.WantCode(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)), model.Limit)
		s.AddServices(large(200, 0), large(1, 8), large(1, 7))
		fixture.NoError(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)))
		s.RestartAfter(time.Second)
		s.RegisterAs(fixture.Ctx, large(1, 8), model.Limit)
	})
}
