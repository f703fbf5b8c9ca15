package services_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// With IfMissing, a repeated request returns the existing service. It never returns a deployed service (which muster
// runs) for a registration (of a program that runs by itself), or an operator's service to a node.
func TestIfMissing_ReturnsOnlyAServiceOfTheSameKindAndOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{Feed: &fixture.Feed{}})
		node := joinNodeWithGrants(t, server, "feed=prod/cache") // its key may publish cache in the cluster prod
		instance := launchRunningInstance(t, node)

		deployment := webServiceIn(instance)
		deployment.IfMissing = true
		web := deployService(t, server, deployment)
		fixture.Equal(t, "id after a second deployment", web.ID, deployService(t, server, deployment).ID)

		registration := publishedCacheIn(instance)
		registration.IfMissing = true
		cache := registerAndPublishAsAgent(t, node, registration)
		fixture.Equal(t, "id after a second registration", cache.ID, registerAndPublishAsAgent(t, node, registration).ID)

		// Another kind: web was deployed, and not registered.
		registration.Name, registration.Port = "web", 81
		// fixture.Ctx is the context of an operator.
		_, _, err := server.RegisterService(fixture.Ctx, registration)
		fixture.WantCode(t, err, model.AlreadyExists)

		// Another owner: an operator registers first, and then the node.
		registration.Name = "of-an-operator"
		_, _, err = server.RegisterService(fixture.Ctx, registration)
		fixture.NoError(t, err)
		_, _, err = server.RegisterService(node.asAgent(), registration)
		fixture.WantCode(t, err, model.Forbidden)
	})
}
