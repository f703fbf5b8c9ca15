package services_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A selector can empty thousands of names. Up to 20 are a risk each. More are a single risk, whose name is the bare code
// and whose message has their number, so that the refusal stays small.
func TestSelector_ManyEmptiedNamesAreOneRisk(t *testing.T) {
	t.Parallel()
	const listed = 20
	server := openServerForSettings(t)
	shop := model.Map{"team": "shop"}
	register := func(number int) {
		input := model.RegisterServiceInput{Name: fmt.Sprint("db", number), Address: "127.0.0.1", Port: 80, Labels: shop}
		fixture.NoError(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, input)))
	}
	refusals := func() []error {
		return []error{
			fixture.ErrOf(server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{Selector: shop})),
			fixture.ErrOf(server.RemoveServices(fixture.Ctx, model.RemoveServicesInput{Selector: shop})),
		}
	}
	for number := range listed {
		register(number)
	}
	for _, err := range refusals() {
		fixture.Equal(t, "risks of 20 names", listed, len(model.RisksOf(err)))
	}

	register(listed)

	for _, err := range refusals() {
		risks := model.RisksOf(err)
		if len(risks) != 1 || risks[0].Risk != model.WarnFeedNameEmptied {
			t.Fatalf("error = %v, want the bare code as its only risk", err)
		}
		fixture.WantText(t, err, "21 names would have no entry left")
	}
	accepted := model.RemoveServicesInput{Selector: shop, Acknowledge: []string{model.WarnFeedNameEmptied}}
	fixture.NoError(t, fixture.ErrOf(server.RemoveServices(fixture.Ctx, accepted)))
}
