package external_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// An old agent can neither run a gRPC check nor send headers. The server refuses such a check in its instances, and
// names the missing feature.
func TestCheck_NewKindsNeedANewAgent(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, "without-features")                  // like an old agent, it announces no features
	instance := server.Launch(t, fixture.Launch(model.Nano)) // on that node

	for missingFeature, check := range map[string]model.Check{
		model.FeatureCheckGRPC:    {Name: "c", Kind: model.GRPCCheck},
		model.FeatureCheckHeaders: {Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{{Name: "A"}}},
	} {
		input := model.RegisterServiceInput{InstanceID: instance.ID, Name: "api", Port: 80}
		input.Checks = []model.Check{check}

		_, _, err := server.RegisterService(fixture.Ctx, input)

		fixture.WantText(t, err, missingFeature)
	}
}
