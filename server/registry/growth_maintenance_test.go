package registry_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// Each step of a maintenance reads a fixed number of rows for each of its services, however many those are.
func TestGrowth_AMaintenanceCostsTheSameForEachService(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const small, large = 100, 400
	all, acknowledge := model.Map{"env": "prod"}, []string{model.WarnFeedNameEmptied}
	steps := []struct {
		name  string
		input func(ids []model.ServiceID) model.SetMaintenanceInput
	}{
		{"a selector begins", func([]model.ServiceID) model.SetMaintenanceInput {
			return model.SetMaintenanceInput{Selector: all, Duration: new(time.Hour), Acknowledge: acknowledge}
		}},
		{"a list begins", func(ids []model.ServiceID) model.SetMaintenanceInput {
			return model.SetMaintenanceInput{ServiceIDs: ids, Duration: new(2 * time.Hour)}
		}},
		{"the selector ends", func([]model.ServiceID) model.SetMaintenanceInput {
			return model.SetMaintenanceInput{Selector: all, End: true}
		}},
		{"the list ends", func(ids []model.ServiceID) model.SetMaintenanceInput {
			return model.SetMaintenanceInput{ServiceIDs: ids, End: true}
		}},
	}
	rowsOfEach := func(size int) (perService []int64) {
		synctest.Test(t, func(t *testing.T) {
			var rows atomic.Int64
			server := openWithChecks(t, t.TempDir(), &rows)
			defer server.Stop()
			var ids []model.ServiceID
			for k := range size {
				input := model.RegisterServiceInput{Name: fmt.Sprint("api", k), Address: "192.0.2.1", Port: 80, Labels: all}
				service, _, err := server.RegisterService(fixture.Ctx, input)
				fixture.NoError(t, err)
				ids = append(ids, service.ID)
			}
			synctest.Sleep(2 * time.Second)
			for _, step := range steps {
				before := rows.Load()
				result, err := server.SetMaintenance(fixture.Ctx, step.input(ids))
				fixture.NoError(t, err)
				fixture.Equal(t, "changed services", size, len(result.Services))
				synctest.Sleep(2 * time.Second)
				perService = append(perService, (rows.Load()-before)/int64(size))
			}
		})
		return perService
	}

	few, many := rowsOfEach(small), rowsOfEach(large)

	for k, step := range steps {
		t.Logf("%s: %d rows for each of %d services, %d for each of %d", step.name, few[k], small, many[k], large)
		if many[k]*2 > few[k]*3 {
			t.Errorf("the rows for each service when %s have grown by more than 1.5 times", step.name)
		}
	}
}

// registerAmongMaintenances returns a function that registers another service beside some services and maintenances.
// Half of those are of single services, and half of selectors. None covers the new service.
func registerAmongMaintenances(t testing.TB, server *fixture.Server, services, maintenances int) (registerNext func()) {
	count := 0
	register := func() *model.Service {
		count++
		labels := model.Map{"env": "prod", "team": "shop", "rack": fmt.Sprint(count)}
		input := model.RegisterServiceInput{Name: fmt.Sprint("api", count), Address: "192.0.2.1", Port: 80, Labels: labels}
		service, _, err := server.RegisterService(fixture.Ctx, input)
		fixture.NoError(t, err)
		return service
	}
	for k := range services {
		input := model.SetMaintenanceInput{ServiceID: register().ID}
		if k%2 == 0 {
			input = model.SetMaintenanceInput{Selector: model.Map{"env": "prod", "rack": fmt.Sprint(count)}}
		}
		if input.Acknowledge = []string{model.WarnFeedNameEmptied}; k < maintenances {
			fixture.NoError(t, fixture.ErrOf(server.SetMaintenance(fixture.Ctx, input)))
		}
	}
	return func() { register() }
}

func TestGrowth_ARegistrationReadsNoForeignMaintenance(t *testing.T) {
	tier.Require(t, tier.Gate)
	t.Parallel()
	const services = 200
	rowsBeside := func(maintenances int) (read int64) {
		synctest.Test(t, func(t *testing.T) {
			var rows atomic.Int64
			server := openWithChecks(t, t.TempDir(), &rows)
			defer server.Stop()
			registerNext := registerAmongMaintenances(t, server, services, maintenances)
			synctest.Sleep(2500 * time.Millisecond)
			before := rows.Load()
			for range 20 {
				registerNext()
			}
			read = rows.Load() - before
		})
		return read
	}

	if none, many := rowsBeside(0), rowsBeside(services); many*10 > none*11 {
		t.Errorf("20 registrations read %d rows beside %d maintenances, and %d beside none", many, services, none)
	}
}

func BenchmarkRegistrationBesideMaintenances(b *testing.B) {
	for _, maintenances := range []int{0, 1000} {
		b.Run(fmt.Sprint(maintenances), func(b *testing.B) {
			server := openWithChecks(b, b.TempDir(), new(atomic.Int64))
			defer server.Stop()
			registerNext := registerAmongMaintenances(b, server, model.MaxExternalServices-1000, maintenances)
			time.Sleep(3 * time.Second) // until the server has judged the health of all that
			for b.Loop() {              // run it with -benchtime 1000x, to stay within the limit
				registerNext()
			}
		})
	}
}
