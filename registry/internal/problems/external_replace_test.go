package problems_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

func onlyDB() *model.KeyScope { return &model.KeyScope{Services: []string{"db"}} }

func inRole(role string) model.RegisterServiceInput {
	in := inCluster("main", lease(1))
	in.Replace = true
	in.RegisterWhenStable[0].Annotations = model.Map{"role": role}
	return in
}

func TestReplace_AppliesTheSettingsAndKeepsTheResults(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		own := s.key("own", model.Registrar, onlyDB())
		s.registerAs(own, inRole("primary"), "")
		s.renewAs(own, "db", "")
		replica := inRole("replica")
		replica.RemoveAfter = 0
		service := s.registerAs(own, replica, "")
		fixture.Equal(t, "the service", "svc-1 HEALTHY 0s", fmt.Sprint(service.ID, " ", service.Health, " ", service.RemoveAfter))
		fixture.Equal(t, "the role", "replica", fixture.Entries(t, s.Server, "db")[0].Annotations["role"])
		fixture.Equal(t, "the revision after a repetition", service.Revision, s.registerAs(own, replica, "").Revision)
		replica.IfMissing = true
		s.registerAs(own, replica, model.Invalid)
	})
}

func TestReplace_TakesOverOnlyFromARevokedRegistrar(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		old, next := s.key("old", model.Registrar, onlyDB()), s.key("next", model.Registrar, onlyDB())
		narrow := s.key("narrow", model.Registrar, &model.KeyScope{Services: []string{"db"}, Clusters: []string{"test"}})
		s.registerAs(old, inRole("primary"), "")
		s.renewAs(old, "db", "")
		s.registerAs(next, inRole("primary"), model.Forbidden)
		fixture.WantCode(t, fixture.ErrOf3(s.RevokeAccessKey(fixture.Ctx, "old")), "")
		s.registerAs(narrow, inCluster("test", inRole("primary")), model.Forbidden)
		s.registerAs(next, inRole("primary"), "")
		s.wantFeed(5*time.Second, "")
		s.renewAs(next, "svc-1", "")
		s.wantFeed(0, "1")

		operators := inRole("primary")
		operators.Port++
		s.add(operators)
		s.registerAs(next, operators, model.Forbidden)
	})
}

func TestMaintenance_OfARegistrar(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		own, other := s.key("own", model.Registrar, onlyDB()), s.key("other", model.Registrar, onlyDB())
		set := func(caller context.Context, in model.SetMaintenanceInput, want model.Code) {
			t.Helper()
			fixture.WantCode(t, fixture.ErrOf(s.SetMaintenance(caller, in)), want)
		}
		s.registerAs(own, inRole("a"), "")
		s.renewAs(own, "db", "")
		day := model.SetMaintenanceInput{ServiceID: "svc-1", Duration: new(24 * time.Hour)}
		set(other, day, model.Forbidden)
		set(own, model.SetMaintenanceInput{ServiceID: "db"}, model.Forbidden)
		set(own, model.SetMaintenanceInput{ServiceID: "db", Duration: new(25 * time.Hour)}, model.Forbidden)
		set(own, model.SetMaintenanceInput{NodeID: "a", End: true}, model.Forbidden)
		set(own, day, "")
		s.wantFeed(0, "")
		s.registerAs(own, inRole("a"), "")
		s.wantFeed(0, "1")
		set(fixture.Ctx, day, "")
		set(own, model.SetMaintenanceInput{ServiceID: "db", End: true}, model.Forbidden)
		s.registerAs(own, inRole("b"), "")
		s.wantFeed(time.Second, "")
	})
}

func TestExternal_ALookupShowsTheCallersOwnWrite(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		unchecked := database(1)
		unchecked.Checks = nil
		s.add(unchecked, lease(3))
		s.wantFeed(0, "1")
		s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "svc-1", Address: new(hostAt(2))}, "")
		s.wantFeed(0, "2")
		fixture.WantCode(t, fixture.ErrOf3(s.RemoveService(fixture.Ctx, "svc-1")), "")
		s.wantFeed(0, "")
		s.renewAs(fixture.Ctx, "db", "")
		s.wantFeed(0, "3")
		began := time.Now()
		s.renewAs(fixture.Ctx, "db", "")
		fixture.Equal(t, "the wait of a renewal", 0, time.Since(began))
	})
}

func TestExternal_OnlyAnHTTPCheckOfItsOwnPortRenamesItsEntry(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		s.add(database(1))
		for _, step := range []struct {
			check model.Check
			want  string
		}{
			{model.Check{Name: "up", Kind: model.HTTPCheck, Port: 8008}, "tcp"},
			{model.Check{Name: "up", Kind: model.HTTPCheck, Port: 5432}, "http"},
			{model.Check{Name: "up", Kind: model.TCPCheck}, "http"},
		} {
			s.updateAs(fixture.Ctx, model.UpdateServiceInput{ID: "db", Checks: []model.Check{step.check}}, "")
			fixture.Equal(t, "protocol", step.want, s.Service("svc-1").RegisterWhenStable[0].Protocol)
		}
	})
}

func TestExternal_LimitOfAllAnnotations(t *testing.T) {
	withExternals(t, func(t *testing.T, s *externalSite) {
		annotations := model.Map{}
		for k := range 32 { // each counts as 1 KiB
			annotations[fmt.Sprint("k", 10+k)] = strings.Repeat("x", 989)
		}
		large := func(host, entries int) model.RegisterServiceInput {
			in := lease(host)
			in.Replace = true
			for k := range entries {
				entry := model.RegistrationSpec{Cluster: fmt.Sprint("c", k), Protocol: "tcp", Annotations: annotations}
				in.RegisterWhenStable = append(in.RegisterWhenStable, entry)
			}
			return in
		}
		for host := range 128 {
			s.add(large(host+1, 8))
		}
		manual := model.RegisterInput{Cluster: "main", Protocol: "tcp", Service: "x", Address: hostAt(1), Annotations: annotations}
		s.registerAs(fixture.Ctx, large(200, 1), model.Limit)
		fixture.WantCode(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)), model.Limit)
		s.add(large(200, 0), large(1, 8), large(1, 7))
		fixture.WantCode(t, fixture.ErrOf3(s.Register(fixture.Ctx, manual)), "")
		s.restartAfter(time.Second)
		s.registerAs(fixture.Ctx, large(1, 8), model.Limit)
	})
}
